// TermFence decides which of a region's mirrors a segment obeys within one volume epoch. Core.
//
// All mirrors of one writer claim the same epoch with the same writer id. A mirror that changes
// members also claims a term, which fences the mirrors before it. A membership that was made under
// a term contains that term in its number, so the promise is stored separately only until such a
// membership arrives. See docs/design/regions.md, "Terms".
#pragma once

#include "absl/status/status.h"
#include "common/base/ids.h"
#include "common/protocol/storage_messages.h"

namespace sextant::storage {

// In all methods `members` is the epoch of the newest membership that the segment has.
class TermFence {
 public:
  TermFence(VolumeEpoch epoch, MirrorTerm pending) : epoch_(epoch), term_(pending) {}

  // The highest term that was promised within `epoch`.
  MirrorTerm Promised(VolumeEpoch epoch, MembershipEpoch members) const;
  // The promise that must be stored because `members` does not imply it; 0: none.
  MirrorTerm Pending(MembershipEpoch members) const;

  // FAILED_PRECONDITION: a higher term was promised, or this one to another claimant.
  absl::Status Check(const protocol::RaiseEpochRequest& request, MembershipEpoch members) const;
  // Records a claim that the segment has accepted. True if it raised the term.
  bool Take(const protocol::RaiseEpochRequest& request, MembershipEpoch members);

 private:
  VolumeEpoch epoch_;
  MirrorTerm term_;
  WriterId claimant_;  // not stored: after a restart the claimant must choose a higher term
};

}  // namespace sextant::storage
