// See successor_watch.h.
#include "compute-node/server/successor_watch.h"

#include "absl/strings/match.h"

namespace sextant::server {

bool SuccessorWatch::Poll(const std::vector<std::string>& addresses) {
  compute::StepDown::Epochs others;
  const rpc::ComputeQuery query = rpc::BriefComputeQuery(compute::StepDown::kPollInterval);
  for (const auto& answer : poller_.PollAll(addresses, query)) {
    const absl::StatusOr<v1::ComputeStatus>& shown = answer.status;
    // A refused connection shows that no process is there. gRPC says so only in its message.
    if (absl::StrContains(shown.status().message(), "Connection refused")) continue;
    // An address may have passed to a node of another database. A withheld status names no volume.
    if (shown.ok() && shown->volume() != 0 && shown->volume() != volume_.value()) continue;
    others[answer.address] = shown.ok() ? std::optional(VolumeEpoch(shown->epoch())) : std::nullopt;
  }
  return rule_.IsDueAfter(others, is_confirmed_->exchange(false));
}

}  // namespace sextant::server
