// How far a recovery cuts: as far as any earlier writer may have got. Core.
//
// A writer gives out no LSN above max(VDL, U) + LAL, where U is the upper end of the truncation
// that opened its epoch. LAL is set per writer, so the next one cannot know it from its own flags;
// it reads it off the list. A truncation reaches at least its own writer's LAL beyond all that lay
// behind it, and so the distance is stored with the volume, on a write quorum, before that writer
// gives out its first LSN (docs/design/protocol.md, "Recovery").
#pragma once

#include <cstdint>
#include <vector>

#include "common/volume/descriptor.h"

namespace sextant::volume {

// No writer gets further ahead of VDL, whatever its limit says: so many records take terabytes of
// memory. It keeps a limit that was set too high once from using up the LSNs.
inline constexpr uint64_t kMaxLal = 1ull << 40;

struct Reach {
  Lsn behind;        // LSNs up to here are durable or annulled: a limit counts from there
  uint64_t lal = 0;  // the largest that a writer had, at most kMaxLal; 0: there was none
};
// Where an epoch stands that opens at `vdl`. `earlier`: the whole list that its recovery found.
Reach ReachOf(const std::vector<Truncation>& earlier, Lsn vdl);

// The truncation with which `epoch` opens. `lal`: the limit that its own writer will keep.
Truncation NextTruncation(const std::vector<Truncation>& earlier, VolumeEpoch epoch, Lsn vdl,
                          uint64_t lal);

}  // namespace sextant::volume
