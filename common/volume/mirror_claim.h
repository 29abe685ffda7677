// How a region that keeps another region's log claims its own segments. Core.
//
// It claims them under the epoch of the writer over there, for it writes that very log. Its writer
// id is marked, so that nobody opens such a region for writing by mistake: only a promotion does.
// It is the same for all that copy one writer's log: two of them at once write the same bytes, and
// none fences the other.
#pragma once

#include <cstdint>

#include "common/base/ids.h"
#include "common/log/lsn.h"

namespace sextant::volume {

namespace mirror_claim {
inline constexpr uint64_t kMark = uint64_t{0x6d697272} << 32;  // "mirr"
inline constexpr uint64_t kMarkBits = uint64_t{0xffffffff} << 32;
}  // namespace mirror_claim

constexpr WriterId MirrorOf(WriterId writer) {
  return WriterId(mirror_claim::kMark | (writer.value() & ~mirror_claim::kMarkBits));
}
constexpr bool IsMirror(WriterId writer) {
  return (writer.value() & mirror_claim::kMarkBits) == mirror_claim::kMark;
}

// Where a region goes on that copies pages in place of a log. A write quorum of every protection
// group stores it before any segment is told of that VDL: no record here shows the group's tail.
struct CopyGoal {
  Lsn vdl;     // {0}: none
  Lsn pg_lsn;  // last LSN of the protection group at or below it

  bool operator==(const CopyGoal&) const = default;
};

}  // namespace sextant::volume
