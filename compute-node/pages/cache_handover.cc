// See cache_handover.h.
#include "compute-node/pages/cache_handover.h"

#include <algorithm>

#include "common/volume/region_claim.h"

namespace sextant::compute {

bool IsOfThisHistory(const CacheHandover& handover, const Recovery::Options& recovery,
                     const RecoveredVolume& recovered) {
  if (!handover.current_at || handover.volume != recovered.descriptor.volume) return false;
  if (recovery.adoption || recovery.takes_region || !recovery.lost.empty() ||
      recovery.accepts_loss_after)
    return false;
  if (handover.epoch >= recovered.epoch || !volume::IsSameBlock(handover.epoch, recovered.epoch))
    return false;
  const auto annuls_it = [&](const volume::Truncation& cut) {
    return cut.epoch > handover.epoch && cut.vdl < handover.current_at;
  };
  return std::ranges::none_of(recovered.truncations, annuls_it);
}

}  // namespace sextant::compute
