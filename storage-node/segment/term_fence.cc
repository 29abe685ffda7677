// See term_fence.h.
#include "storage-node/segment/term_fence.h"

#include <algorithm>
#include <tuple>

#include "common/base/text.h"
#include "common/volume/membership.h"

namespace sextant::storage {

MirrorTerm TermFence::Promised(VolumeEpoch epoch, MembershipEpoch members) const {
  return std::max(epoch == epoch_ ? term_ : MirrorTerm(), volume::TermOf(members, epoch));
}

MirrorTerm TermFence::Pending(MembershipEpoch members) const {
  return term_ > volume::TermOf(members, epoch_) ? term_ : MirrorTerm();
}

absl::Status TermFence::Check(const protocol::RaiseEpochRequest& request,
                              MembershipEpoch members) const {
  const MirrorTerm promised = Promised(request.epoch, members);
  if (promised == MirrorTerm() || request.term > promised) return absl::OkStatus();
  if (request.term < promised) {
    return absl::FailedPreconditionError(Text("fenced: another mirror has claimed term ", promised,
                                              " of volume epoch ", request.epoch));
  }
  // Only the claimant that got a write quorum for a term makes memberships of that term.
  const bool has_won =
      request.membership && volume::TermOf(request.membership->epoch, request.epoch) == promised;
  const bool is_repeated =
      term_ == promised && claimant_ != WriterId() && claimant_ == request.claimant;
  if (has_won || is_repeated) return absl::OkStatus();
  return absl::FailedPreconditionError(Text("term ", promised, " of volume epoch ", request.epoch,
                                            " is claimed already: claim a higher one"));
}

bool TermFence::Take(const protocol::RaiseEpochRequest& request, MembershipEpoch members) {
  if (std::tie(request.epoch, request.term) <= std::tie(epoch_, term_)) return false;
  const bool is_raised = request.term > Promised(request.epoch, members);
  epoch_ = request.epoch;
  term_ = request.term;
  claimant_ = request.claimant;
  return is_raised;
}

}  // namespace sextant::storage
