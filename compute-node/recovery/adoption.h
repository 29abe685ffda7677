// Which claim a volume opens under where several regions have it: one writes, and the others keep
// its log on segments of their own. Core.
//
// A region that keeps another one's log holds its segments under the claim of the writer over there
// (common/volume/mirror_claim.h). Opening it cuts nothing off: all that the segments were sent was
// durable over there, and comes again. Whether a region writes is said by its segments, on a write
// quorum, and by no flag: the wrong kind of opening is refused, and the error tells the right one.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/protocol/redo_messages.h"
#include "common/volume/descriptor.h"
#include "compute-node/recovery/discovery.h"

namespace sextant::compute {

// The volume is opened to keep another region's log.
struct Adoption {
  // Of the writer over there. Empty: the one that the segments are held under already.
  std::optional<protocol::VolumeClaim> claim;
  // The volume goes on at the claim's VDL, whatever the segments hold: they fetch what they lack
  // from the other region's.
  bool begins_there = false;
  // This region wrote until now, and ceases to: the claim is its own writer's, one epoch on.
  bool is_handover = false;
  // The mirror is to change members, and claims a term for that (mirror_terms.h).
  bool wants_term = false;
};

// Of an error by which a volume does not open: what this region is to do with it instead.
enum class RegionDuty { kNone, kMirrors, kWrites };
RegionDuty DutyOf(const absl::Status& error);
absl::Status WithDuty(absl::Status error, RegionDuty duty);

struct Claimed {
  VolumeEpoch epoch;
  WriterId writer;
  std::vector<volume::Truncation> truncations;
};
// FAILED_PRECONDITION: the segments have a log that is not the beginning of the other region's.
absl::StatusOr<Claimed> Adopt(const Adoption& adoption, const Discovery::Found& found);

// The epoch with which a writer of this region follows what was found, above `at_least`.
// FAILED_PRECONDITION: the segments keep another region's log, and `takes_region` is not set.
absl::StatusOr<VolumeEpoch> NextEpoch(const Discovery::Found& found, VolumeEpoch at_least,
                                      bool takes_region);

}  // namespace sextant::compute
