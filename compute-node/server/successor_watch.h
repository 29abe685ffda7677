// SuccessorWatch polls the other compute nodes for a writer that is unfit. It is the driver of
// StepDown (failover/step_down.h). Thread-safety: one thread, which may wait.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "common/rpc/status_poller.h"
#include "compute-node/failover/step_down.h"

namespace sextant::server {

class SuccessorWatch {
 public:
  SuccessorWatch(VolumeId volume, VolumeEpoch epoch, bool may_lead_again)
      : volume_(volume), rule_(epoch, may_lead_again) {}

  // Returns a callback for WhenCurrent. It may run on any thread, and outlive this object.
  auto OnConfirmation() const {
    return [is_confirmed = is_confirmed_](const absl::Status& outcome) {
      if (outcome.ok()) *is_confirmed = true;
    };
  }
  // Polls the nodes once, and returns whether the writer must step down.
  bool Poll(const std::vector<std::string>& addresses);

 private:
  const VolumeId volume_;
  compute::StepDown rule_;
  const std::shared_ptr<std::atomic<bool>> is_confirmed_ = std::make_shared<std::atomic<bool>>();
  rpc::StatusPoller poller_;
};

}  // namespace sextant::server
