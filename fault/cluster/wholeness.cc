// FaultCluster: whether the leader serves, and everybody has what there is. See fault_cluster.h.
#include "client/admin/member_health.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "fault/cluster/fault_cluster.h"
#include "local-cluster/local_cluster.h"

namespace sextant::fault {

absl::Status FaultCluster::AwaitServing(absl::Duration timeout) {
  const auto check = [this] {
    const auto serves = admin::IsServing(Find(leader_)->listen, rpc::kStatusTimeout, &poller_);
    return serves.value_or(false) ? absl::OkStatus()
                                  : absl::UnavailableError(Text(leader_, " does not serve"));
  };
  RETURN_IF_ERROR(WithLog(leader_, Await(timeout, absl::Milliseconds(50), check)));
  state_.is_volume_created = true;
  return cli::SaveState(options_.directory, &state_);
}

std::string FaultCluster::WhatIsMissing(bool idle) {
  const auto answer =
      admin::AskComputeNodes({Find(leader_)->listen}, rpc::kStatusTimeout, &poller_)[0];
  if (!answer.ok()) return Text(leader_, ": ", std::string(View(answer.status().message())));
  if (rpc::PhaseOf(*answer) != NodePhase::kOpen) {
    FollowTheLead(ComputeEndpoints());
    return Text(leader_, " is ", answer->phase(), ": ", answer->detail());
  }
  if (is_binlog()) return WhatReplicasLack(*answer, idle);
  return admin::WhatMembersLack(*answer, idle);
}

// Where readers lead by themselves, two may claim the place one after the other: the later counts.
bool FaultCluster::FollowTheLead(const std::vector<std::string>& endpoints,
                                 rpc::StatusPoller* poller) {
  const auto answers = admin::AskEach(endpoints, {rpc::kComputeStatusMethod}, poller);
  if (answers.empty()) return false;
  const absl::StatusOr<v1::ComputeStatus>& writer = answers[admin::FindWriter(answers)].status;
  if (!writer.ok() || !rpc::HasOpenVolume(*writer)) return false;
  leader_ = writer->node();
  return true;
}

std::string FaultCluster::WhatReplicasLack(const v1::ComputeStatus& source, bool idle) const {
  const auto answers = admin::AskComputeNodes(ComputeEndpoints(), rpc::kStatusTimeout, &poller_);
  for (size_t i = 0; i < answers.size(); ++i) {
    const std::string& name = state_.nodes[i].name;
    if (name == leader_) continue;
    if (!answers[i].ok()) return Text(name, ": ", View(answers[i].status().message()));
    const v1::ComputeStatus& status = *answers[i];
    if (rpc::RoleOf(status) != RoleKind::kBinlogReplica ||
        rpc::PhaseOf(status) != NodePhase::kFollowing) {
      return Text(name, " is ", status.role(), ", ", status.phase(), ": ", status.detail());
    }
    const bool has_all = status.epoch() == source.epoch() && status.vdl() == source.head();
    if (!has_all && idle) {
      return Text(name, " shows transaction ", status.vdl(), " of ", source.head(), ", tenure ",
                  status.epoch(), " of ", source.epoch());
    }
  }
  return "";
}

bool FaultCluster::HasCollected() const {
  for (const auto& answer :
       admin::AskStorageNodes(state_.StorageAddresses(), rpc::kStatusTimeout, &poller_)) {
    if (!answer.ok()) continue;
    for (const v1::SegmentStatus& segment : answer->segments()) {
      if (segment.log_start() > 0) return true;
    }
  }
  return false;
}

absl::Status FaultCluster::AwaitWhole(absl::Duration timeout, bool idle) {
  RETURN_IF_ERROR(AwaitServing(timeout));
  return Await(timeout, absl::Milliseconds(50), [&] {
    const std::string missing = WhatIsMissing(idle);
    if (missing.empty()) return absl::OkStatus();
    return absl::UnavailableError(Text("the cluster did not fully recover: ", missing));
  });
}

}  // namespace sextant::fault
