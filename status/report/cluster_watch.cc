// See cluster_watch.h.
#include "status/report/cluster_watch.h"

#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "client/admin/status_client.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"

namespace sextant::report {
namespace {

constexpr absl::Duration kPollInterval = absl::Milliseconds(500);
constexpr absl::Duration kPollTimeout = absl::Seconds(1);

}  // namespace

ClusterWatch::ClusterWatch(const std::vector<std::string>& endpoints, Instant began)
    : writer_(endpoints), began_(began) {
  task_.Start("cluster-watch", [this] {
    Poll();
    return kPollInterval;
  });
}

std::vector<Mark> ClusterWatch::Stop() {
  task_.Stop();
  return marks_.marks();
}

void ClusterWatch::Poll() {
  const double at = absl::ToDoubleSeconds(run::Now() - began_);
  const auto [status, is_late] = writer_.Poll(rpc::BriefComputeQuery(kPollTimeout));
  const v1::ComputeStatus* const writer = status ? &*status : nullptr;
  const bool is_unknown = writer == nullptr && is_late;  // The writer may only be busy.
  marks_.Observe(at, Mark::kUnknown, is_unknown ? "the poll timed out" : "");
  marks_.Observe(at, Mark::kFault, is_unknown ? "" : FaultOf(writer));
  const bool has_collected = writer != nullptr && HasCollected(*writer);
  marks_.Observe(at, Mark::kCollection, has_collected ? "a storage node collects its log" : "");
}

std::string ClusterWatch::FaultOf(const v1::ComputeStatus* writer) {
  if (writer == nullptr) return "no writer answers";
  const uint64_t before = std::exchange(epoch_, writer->epoch());
  if (before != 0 && before != epoch_) return Text(writer->node(), " has become the writer");
  std::set<std::string> away;
  for (const v1::PgProgress& group : writer->pgs()) {
    for (const v1::MemberProgress& member : group.members()) {
      const auto state = rpc::StateOf(member);
      if (state != MemberState::kDown && state != MemberState::kStalled) continue;
      away.insert(Text(member.node(), " is ", member.state()));
    }
  }
  return absl::StrJoin(away, ", ");
}

bool ClusterWatch::HasCollected(const v1::ComputeStatus& writer) {
  std::vector<std::string> addresses;
  for (const v1::StorageEndpoint& node : writer.storage_endpoints()) {
    addresses.push_back(node.address());
  }
  bool has_collected = false;
  for (const auto& node :
       admin::AskStorageNodesOf(VolumeId(writer.volume()), addresses, kPollTimeout, &poller_)) {
    if (!node.ok()) continue;
    uint64_t sum = 0;
    for (const v1::SegmentStatus& segment : node->segments()) sum += segment.log_start();
    uint64_t& known = log_starts_.try_emplace(node->node(), sum).first->second;
    has_collected |= sum > std::exchange(known, sum);
  }
  return has_collected;
}

}  // namespace sextant::report
