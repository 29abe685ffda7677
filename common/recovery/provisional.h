// Provisional memberships: those of segments that a repair is still filling. Core.
//
// A segment must be created with a membership that names it, but a new, empty copy must not count
// before it is complete. Its membership therefore has turn 0 of the repair's epoch, which no writer
// uses. The survivors hold turn 1 before the copy exists, so they overrule it
// (docs/design/damage.md, "Repair").
#pragma once

#include <cstdint>

#include "common/base/ids.h"
#include "common/volume/membership.h"

namespace sextant::compute {

inline MembershipEpoch ProvisionalEpoch(VolumeEpoch repair) {
  return MembershipEpoch(volume::TakenOver({}, repair).epoch.value() - 1);
}

inline bool IsProvisional(const volume::Membership& membership) {
  const VolumeEpoch maker = volume::MakerOf(membership.epoch);
  return maker > VolumeEpoch() && membership.epoch == ProvisionalEpoch(maker);
}

}  // namespace sextant::compute
