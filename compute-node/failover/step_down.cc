// See step_down.h.
#include "compute-node/failover/step_down.h"

#include <algorithm>

namespace sextant::compute {

bool MustStepDown(VolumeEpoch own, const std::vector<std::optional<VolumeEpoch>>& others) {
  return std::ranges::any_of(others, [own](const auto& epoch) { return !epoch || *epoch > own; });
}

}  // namespace sextant::compute
