// What a role of a compute node leaves of its page cache to the next one.
#pragma once

#include <memory>
#include <optional>

#include "common/recovery/recovery.h"
#include "compute-node/pages/page_cache.h"

namespace sextant::compute {

struct CacheHandover {
  std::shared_ptr<PageCache> cache;  // It is null at the start of a node.
  VolumeId volume;
  VolumeEpoch epoch;
  // The VDL of a reader. A writer names none, because its newest versions may be annulled.
  std::optional<Lsn> current_at;
};

// Whether the heads were current at a commit that the recovered volume has. Each is then still
// current, unless the log above that commit changes its page.
bool IsOfThisHistory(const CacheHandover& handover, const Recovery::Options& recovery,
                     const RecoveredVolume& recovered);

}  // namespace sextant::compute
