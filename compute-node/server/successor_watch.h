// SuccessorWatch polls the other compute nodes for a writer that is blocked. It is the driver of
// MustStepDown (failover/failover.h). Thread-safety: one thread, which may wait.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/ids.h"
#include "common/rpc/status_poller.h"

namespace sextant::server {

class SuccessorWatch {
 public:
  // One late answer may only mean a busy machine, or a pause of this process.
  static constexpr int kSilentPolls = 2;

  // A node that would not take over again ignores silence, or the cluster could lose its only
  // writer.
  SuccessorWatch(VolumeId volume, VolumeEpoch epoch, bool may_lead_again)
      : volume_(volume), epoch_(epoch), may_lead_again_(may_lead_again) {}

  // Polls the nodes once, and returns whether the writer must step down.
  bool Poll(const std::vector<std::string>& addresses);

 private:
  std::optional<VolumeEpoch> EpochIn(const rpc::Answer<v1::ComputeStatus>& answer);

  const VolumeId volume_;
  const VolumeEpoch epoch_;
  const bool may_lead_again_;
  std::map<std::string, int> misses_;  // in a row, by address
  rpc::StatusPoller poller_;
};

}  // namespace sextant::server
