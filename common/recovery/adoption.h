// Which claim a volume opens under where several regions have it: one writes, and the others keep
// its log on segments of their own. Core.
//
// A region that keeps another one's log holds its segments under the claim of the writer over there
// (common/volume/mirror_claim.h). Opening it cuts nothing off: all that the segments were sent was
// durable over there, and comes again. Whether a region writes is said by its segments, on a write
// quorum, and by no flag: the wrong kind of opening is refused, and the error tells the right one.
//
// A region that another one has replaced claims its segments with a mark
// (common/volume/region_claim.h). After that, only a forced promotion opens them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/protocol/redo_messages.h"
#include "common/recovery/discovery.h"
#include "common/volume/descriptor.h"
#include "common/volume/region_claim.h"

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
  // What this node has heard of other regions. A newer claim replaces a region that wrote.
  volume::NewestClaims heard = {};
  std::string region = {};  // the name of this one
  // The VDL that this node has shown. The segments may not have been told of it yet.
  Lsn shown = {};
};

// Of an error by which a volume does not open: what this region is to do with it instead.
enum class RegionDuty { kNone, kMirrors, kWrites, kReplaced };
RegionDuty DutyOf(const absl::Status& error);
absl::Status WithDuty(absl::Status error, RegionDuty duty);

// FAILED_PRECONDITION with the duty kReplaced: the cause, and what the operator can do.
absl::Status ReplacedError(const volume::Replacement& replacement);
// The newer claim that such an error names; {0} for other errors.
VolumeEpoch ReplacedBy(const absl::Status& error);

// The highest LSN up to which two histories are certain to be equal, by their truncation lists.
// Lsn{UINT64_MAX}: the lists are equal.
Lsn LastCommonLsn(const std::vector<volume::Truncation>& one,
                  const std::vector<volume::Truncation>& other);

struct Claimed {
  VolumeEpoch epoch;
  WriterId writer;
  std::vector<volume::Truncation> truncations;
};
// The claim of a mirror, or the mark of a replaced region if the segments have a log that is not
// the beginning of the newest one. Recovery stores a mark and then fails with ReplacedError.
// `refused`: the epoch of this recovery's last attempt. FAILED_PRECONDITION: the segments have a
// newer claim than the other region.
absl::StatusOr<Claimed> Adopt(const Adoption& adoption, const Discovery::Found& found,
                              VolumeEpoch refused = {});

// The epoch with which a writer of this region follows what was found, above `at_least`. `region`:
// empty if there are no others. FAILED_PRECONDITION: the segments keep another region's log or are
// marked as replaced, and `takes_region` is not set.
absl::StatusOr<VolumeEpoch> NextEpoch(const Discovery::Found& found, VolumeEpoch at_least,
                                      bool takes_region,
                                      std::optional<volume::RegionNumber> region = std::nullopt);

}  // namespace sextant::compute
