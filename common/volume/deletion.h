// How the volume of a dropped database leaves the storage nodes. Core.
//
// The deletion is a last membership, newer than any that a writer can make, in which no node has a
// place. Each segment is dropped for it like one that was replaced, and what it leaves behind keeps
// a writer that still runs from creating it again.
#pragma once

#include <cstdint>
#include <limits>

#include "common/base/ids.h"
#include "common/volume/membership.h"

namespace sextant::volume {

inline constexpr MembershipEpoch kDeletionEpoch{std::numeric_limits<uint64_t>::max()};
inline constexpr VolumeEpoch kDeletionClaim{std::numeric_limits<uint64_t>::max()};

// The membership that ends a group whose members are now `last`.
inline Membership DeletionOf(Membership last) {
  last.epoch = kDeletionEpoch;
  for (Member& member : last.members) {
    if (!member.node.empty()) member.node += " (deleted)";
  }
  return last;
}

}  // namespace sextant::volume
