// See successor_watch.h.
#include "compute-node/server/successor_watch.h"

#include "absl/strings/match.h"
#include "compute-node/failover/failover.h"

namespace sextant::server {

bool SuccessorWatch::Poll(const std::vector<std::string>& addresses) {
  std::vector<std::optional<VolumeEpoch>> others;
  for (const auto& answer : poller_.PollAll(addresses, rpc::BriefComputeQuery())) {
    others.push_back(EpochIn(answer));
  }
  return compute::MustStepDown(epoch_, others);
}

std::optional<VolumeEpoch> SuccessorWatch::EpochIn(const rpc::Answer<v1::ComputeStatus>& answer) {
  const absl::StatusOr<v1::ComputeStatus>& shown = answer.status;
  // A refused connection shows that no process is there. gRPC says so only in its message.
  const bool is_absent = absl::StrContains(shown.status().message(), "Connection refused");
  int& misses = misses_[answer.address];
  misses = shown.ok() || is_absent ? 0 : misses + 1;
  if (misses >= kSilentPolls && may_lead_again_) return std::nullopt;
  // An address may have passed to a node of another database. A withheld status names no volume.
  const bool is_peer = shown.ok() && (shown->volume() == 0 || shown->volume() == volume_.value());
  return VolumeEpoch(is_peer ? shown->epoch() : 0);
}

}  // namespace sextant::server
