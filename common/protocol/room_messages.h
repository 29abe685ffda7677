// What a writer and a storage node tell each other about the log that is held on a disk. Core.
//
// docs/design/protocol.md, "The log's budget".
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/base/ids.h"
#include "common/log/lsn.h"
#include "common/protocol/reported_room.h"

namespace sextant::protocol {

// In multiples of `kept_bytes`: below these, contents may not grow, holds get only the least
// budget, and the holds of reads are limited.
inline constexpr uint64_t kRoomToGrow = 2, kRoomToHold = 3, kRoomForAllReads = 8;

// The bytes of log that holds may keep on one disk.
struct LogBudget {
  // Collection needs time and room, so a hold ends while as much is spare as it has taken. Ending a
  // very small one would gain nothing.
  static LogBudget For(uint64_t room, uint64_t kept) {
    if (room >= kPlentyOfRoom) return {};
    const uint64_t spare = std::max(room - std::min(room, kRoomToHold * kept), kept / 2);
    return {.for_members = spare,
            .for_reads = room < kRoomForAllReads * kept ? 2 * spare : UINT64_MAX};
  }

  uint64_t for_members = UINT64_MAX;  // They can copy pages instead, so their holds end first.
  uint64_t for_reads = UINT64_MAX;    // All other holders have a read point.
};

// Each volume keeps this much of its newest log on a disk, unless a commit needs the space.
inline constexpr uint64_t ProtectedLogBytes(uint64_t kept) { return kept / 8; }

// The LSNs above which a volume's log is held, by the kind of holder.
struct HoldStarts {
  Lsn work_from = {};    // Snapshots and copies can begin again.
  Lsn final_from = {};   // A consumer, the archive or a branch would lose that log for good.
  Lsn spared_from = {};  // The holds of the archive and of branches end only for commits.
};

struct RoomQuestion {
  uint64_t kept_bytes = 0;  // WriterOptions::room_kept_bytes
  Lsn vdl = {};
  HoldStarts holds = {};
  // The room that waiting work needs on this disk.
  uint64_t wanted_for_commit = 0, wanted_for_copy = 0;
};

// Holds below these LSNs of the volume must end.
struct HoldFloors {
  // These two keep the LogBudget, and apply if a write quorum needs the node.
  Lsn members = {}, reads = {};
  Lsn commit = {};  // It makes room for a commit of any volume.
  // It serves a branch's copy or this disk alone, and passes nothing that is spared.
  Lsn optional = {};

  bool operator==(const HoldFloors&) const = default;
};

struct RoomReport {
  uint64_t log_bytes = 0;          // of all volumes that have a writer
  uint64_t reclaimable_bytes = 0;  // At least so much returns if all of it is collected.
  VolumeId largest_holder = {};
  HoldFloors floors = {};
};

}  // namespace sextant::protocol
