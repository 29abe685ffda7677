// MirrorTerms: whether a mirror's recovery claims a term, and which one. Core.
//
// Mirrors share the claim of the writer that they follow for as long as none of them changes
// members. A mirror needs a term of its own if it was asked to change members, if a change is under
// way, or if a mirror of this region has had a term before. See docs/design/regions.md, "Terms".
#pragma once

#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/base/ids.h"
#include "common/protocol/storage_messages.h"
#include "common/volume/membership.h"

namespace sextant::compute {

class MirrorTerms {
 public:
  // Notes the terms that a segment shows, also in an answer that came too late for discovery.
  void Heard(const protocol::SegmentStatus& status);

  // Chooses the term for a claim of `epoch`. `found`: the memberships, by PG. FAILED_PRECONDITION:
  // the epoch has no term left.
  absl::Status Choose(VolumeEpoch epoch, const std::vector<volume::Membership>& found,
                      bool is_wanted);
  // Judges a member's answer to the claim. `own`: the newest membership of its group that this
  // recovery knows. False: the claim must be chosen again.
  bool Confirms(const protocol::SegmentStatus& status, const volume::Membership& own);

  MirrorTerm term() const { return claimed_.second; }  // 0: the shared claim
  // The term is this mirror's alone: every member that has answered the claim has taken it.
  bool is_exclusive() const { return term() > MirrorTerm() && !is_term_ignored_; }
  // The claim has a term, and `found` are not yet the memberships of that term.
  bool MustTakeOver(const std::vector<volume::Membership>& found) const;

 private:
  using Claim = std::pair<VolumeEpoch, MirrorTerm>;

  Claim claimed_;
  Claim highest_;  // that was heard of or claimed
  bool is_needed_ = false;
  bool is_term_ignored_ = false;
};

}  // namespace sextant::compute
