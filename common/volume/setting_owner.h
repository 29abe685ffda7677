// Whether a setting that lies in a volume's pages belongs to that volume. Core.
//
// A retention, a named consumer and the archive's target are each stored with the id of the volume
// for which they were set. A restore, a branch or an import has another id, so they are dormant
// there until they are set again. A region's mirror has the id of its primary.
#pragma once

#include "common/base/ids.h"

namespace sextant::volume {

// Release 0.5.0 stored some settings without an id. They belong to the volume that has them, and
// its writer adds the id.
constexpr bool OwnsSetting(VolumeId volume, VolumeId set_for) {
  return set_for == volume || set_for == VolumeId();
}

// A log with a dormant retention reports this as `held_by`. No cursor can have such a name.
inline constexpr char kDormantRetention[] = "(dormant)";

}  // namespace sextant::volume
