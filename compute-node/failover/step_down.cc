// See step_down.h.
#include "compute-node/failover/step_down.h"

#include <utility>

namespace sextant::compute {

bool StepDown::IsDueAfter(const Epochs& others, bool is_confirmed) {
  std::map<std::string, int> earlier = std::exchange(misses_, {});
  // A read quorum proves that there is no successor, and the writer can then still serve reads.
  if (is_confirmed) return false;
  bool is_due = false;
  for (const auto& [node, epoch] : others) {
    misses_[node] = epoch ? 0 : earlier[node] + 1;
    is_due |= epoch ? *epoch > own_ : may_lead_again_ && misses_[node] >= kSilentPolls;
  }
  return is_due;
}

}  // namespace sextant::compute
