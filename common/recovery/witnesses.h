// Witnesses: the members that prove that no acknowledged commit is missing from a log. Core.
//
// Every commit was on a write quorum. A log therefore has them all if a read quorum of members
// never had more than it (docs/design/damage.md, "Witnesses").
#pragma once

#include <map>

#include "common/log/lsn.h"
#include "common/protocol/storage_messages.h"
#include "common/quorum/quorum.h"

namespace sextant::compute {

// What one member says of its log.
struct Testimony {
  Lsn scl;
  Lsn may_have_had = {};    // counts where it is above `scl`
  bool is_damaged = false;  // otherwise what lies above `scl` is only in doubt
  Lsn known_vdl = {};
  Lsn pg_lsn_at_vdl = {};
  bool is_copy = false;  // its directory was copied, so the original may have had anything
};
using Testimonies = std::map<quorum::Slot, Testimony>;

Testimony TestimonyOf(const protocol::SegmentStatus& status);
// For segments that keep another region's log. That region still has a tail that is in doubt, and
// they are told of VDLs whose records they do not have.
Testimony MirrorTestimonyOf(const protocol::SegmentStatus& status);

// The witnesses for a log that is complete through `held`. `base`: the six members before any
// change that is under way.
quorum::SlotSet WitnessesOf(const Testimonies& members, quorum::SlotSet base, Lsn held);

}  // namespace sextant::compute
