// StepDown decides when an unfit writer gives up its role. Core.
//
// A writer that is cut off never learns of its fence, so it steps down if another node may have
// replaced it. One object lasts as long as the writer is unfit.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "common/base/ids.h"

namespace sextant::compute {

class StepDown {
 public:
  // One late answer may only mean a busy machine, or a pause of this process.
  static constexpr int kSilentPolls = 2;
  static constexpr absl::Duration kPollInterval = absl::Seconds(1);
  // The epoch that each other running compute node shows, or nullopt if it is silent.
  using Epochs = std::map<std::string, std::optional<VolumeEpoch>>;

  // A node that would not take over again ignores silence, or the cluster could lose its only
  // writer.
  StepDown(VolumeEpoch own, bool may_lead_again) : own_(own), may_lead_again_(may_lead_again) {}

  // Takes one poll. `is_confirmed`: a read quorum has confirmed the epoch since the last poll.
  bool IsDueAfter(const Epochs& others, bool is_confirmed);

 private:
  const VolumeEpoch own_;
  const bool may_lead_again_;
  std::map<std::string, int> misses_;  // in a row, by node
};

}  // namespace sextant::compute
