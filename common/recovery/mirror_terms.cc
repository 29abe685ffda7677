// See mirror_terms.h.
#include "common/recovery/mirror_terms.h"

#include <algorithm>

#include "common/base/text.h"

namespace sextant::compute {
namespace {

// Mirrors that share a claim could take this membership over with different contents.
bool NeedsTerm(const volume::Membership& membership) {
  return !membership.changes.empty() || volume::TermOf(membership.epoch) > MirrorTerm();
}

}  // namespace

void MirrorTerms::Heard(const protocol::SegmentStatus& status) {
  const MembershipEpoch members = status.membership.epoch;
  for (const Claim& claim : {Claim(status.epoch, status.term),
                             Claim(volume::MakerOf(members), volume::TermOf(members))}) {
    if (claim.second > MirrorTerm()) highest_ = std::max(highest_, claim);
  }
}

absl::Status MirrorTerms::Choose(VolumeEpoch epoch, const std::vector<volume::Membership>& found,
                                 bool is_wanted) {
  const MirrorTerm before = highest_.first == epoch ? highest_.second : MirrorTerm();
  is_needed_ |= is_wanted || before > MirrorTerm() || std::ranges::any_of(found, NeedsTerm);
  if (before >= volume::kLastTerm) {
    return absl::FailedPreconditionError(
        Text("the mirrors of this region have used up the terms of volume epoch ", epoch,
             ": restart the writer of the primary region, which begins a new epoch"));
  }
  claimed_ = {epoch, is_needed_ ? before.Next() : MirrorTerm()};
  highest_ = std::max(highest_, claimed_);
  is_term_ignored_ = false;
  return absl::OkStatus();
}

bool MirrorTerms::Confirms(const protocol::SegmentStatus& status, const volume::Membership& own) {
  Heard(status);
  is_term_ignored_ |= status.term < term();
  if (status.term > term()) return false;
  if (status.membership.epoch <= own.epoch) return true;
  if (term() > MirrorTerm()) {
    return volume::TermOf(status.membership.epoch, claimed_.first) < term();
  }
  is_needed_ |= NeedsTerm(status.membership);
  return !is_needed_;
}

bool MirrorTerms::MustTakeOver(const std::vector<volume::Membership>& found) const {
  return term() > MirrorTerm() && volume::TermOf(found.front().epoch, claimed_.first) != term();
}

}  // namespace sextant::compute
