// The part of Recovery (recovery.h) for segments that keep another region's log.
//
// A writer's recovery takes the highest VDL that any member was told, and finds each group's tail
// at it on a read quorum. Among mirrors that is not enough: another mirror goes on writing under
// the same claim, and segments that copy pages are told of a VDL whose records they do not have.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/recovery/recovery.h"
#include "common/volume/region_claim.h"

namespace sextant::compute {

void Recovery::GoOnAtClaim() {
  const protocol::VolumeClaim& claim = *options_.adoption->claim;
  if (claim.tails.size() > pg_count()) {
    return Fail(absl::FailedPreconditionError(
        Text("the volume has ", pg_count(), " protection groups here, and ", claim.tails.size(),
             " in the other region: it must grow first")));
  }
  std::vector<Lsn> tails = claim.tails;
  tails.resize(pg_count());  // groups that only this region has are empty
  CopyTo(claim.vdl, std::move(tails));
  BeginTruncate();
}

void Recovery::CopyTo(Lsn vdl, std::vector<Lsn> tails) {
  for (const Lsn tail : tails) goals_.push_back({vdl, tail});
  analysis_ = {.vcl = vdl, .vdl = vdl, .at_vdl = std::move(tails)};
}

// An SCL shows all that is durable at a VDL only if it was asked for after that VDL was known.
// Where the log cannot be read from such a VDL on, members are asked again.
bool Recovery::IsFenceOutdated() const {
  return std::ranges::any_of(fenced_statuses_, [this](const auto& fenced) {
    const protocol::SegmentStatus& status = fenced.second;
    return std::max(status.copy_goal.vdl, std::min(status.log_start, known_vdl_)) >
           known_before_fence_;
  });
}

// A mirror was lost while it gave the groups their goals: the tails of the others are not known.
bool Recovery::IsCopyHalfBegun() const {
  if (!options_.adoption && !options_.takes_region) return false;
  std::vector<bool> has_goal(pg_count());
  for (const auto& [member, status] : fenced_statuses_) {
    if (status.copy_goal.vdl == known_vdl_) has_goal[member.pg.value()] = true;
  }
  const auto groups = static_cast<size_t>(std::ranges::count(has_goal, true));
  return known_vdl_ > Lsn() && groups > 0 && groups < pg_count();
}

// It copied pages of a later state than this region's, and has no log that leads there.
bool Recovery::IsAhead(const protocol::SegmentStatus& status) const {
  return status.log_start > known_vdl_;
}

bool Recovery::HasMemberAhead(PgId pg) const {
  return std::ranges::any_of(fenced_statuses_, [this, pg](const auto& fenced) {
    return fenced.first.pg == pg && IsAhead(fenced.second);
  });
}

// Whether a group still lacks what the volume began with. Then it goes on at the known VDL, as when
// it was opened for that.
bool Recovery::GoesOnCopying(const std::vector<PgTail>& tails) {
  std::vector<Lsn> told = analysis_.at_known_vdl;
  for (const auto& [member, status] : fenced_statuses_) {
    Lsn& tail = told[member.pg.value()];
    tail = std::max(tail, status.copy_goal.pg_lsn);
    // Segments of an older release keep no goal.
    if (options_.adoption && status.pg_lsn_at_vdl <= known_vdl_) {
      tail = std::max(tail, status.pg_lsn_at_vdl);
    }
  }
  bool is_copying = false;
  for (size_t i = 0; i < tails.size(); ++i) is_copying |= told[i] > tails[i].scl;
  if (is_copying) CopyTo(known_vdl_, std::move(told));
  return is_copying;
}

// The segments hold no state that is known to be whole, and are told of none.
void Recovery::Doubt() {
  if (!HasClaim()) {
    return Fail(absl::UnavailableError(
        "this region is copying pages from another one and does not have the whole volume yet: it "
        "can continue when that region is reachable"));
  }
  is_doubtful_ = true;
  analysis_ = {.at_vdl = std::vector<Lsn>(pg_count())};
  BeginTruncate();
}

// --- terms

absl::Status Recovery::ChooseTerm() {
  if (volume::ReplacementOf(writer_)) {  // the mark of a replaced region changes no members
    terms_ = {};
    return absl::OkStatus();
  }
  return terms_.Choose(epoch_, found_.memberships, options_.adoption->wants_term);
}

void Recovery::HearOfTerms(const protocol::NodeStatus& node) {
  for (const protocol::SegmentStatus& status : node.segments) {
    if (status.segment.volume == volume_) terms_.Heard(status);
  }
}

bool Recovery::ConfirmsTerm(MemberAddress member, const protocol::SegmentStatus& status,
                            Instant now) {
  if (!options_.adoption || volume::ReplacementOf(writer_)) return true;
  const auto& own = phase_ == Phase::kTruncate ? final_memberships_ : found_.memberships;
  if (terms_.Confirms(status, own[member.pg.value()])) return true;
  Restart(Text("another mirror has claimed a term or changed members on ", NodeOf(member)), now);
  return false;
}

// A batch names a membership and no term, so only a membership of the new term makes a segment
// refuse the batches of earlier mirrors. The memberships are therefore taken over first, and the
// members are then asked again how far their logs reach.
void Recovery::AdvanceTakeOver() {
  if (phase_ == Phase::kFence && fenced_.IsWriteQuorum()) return BeginTruncate();
  if (phase_ != Phase::kTruncate || !truncated_.IsWriteQuorum()) return;
  found_.descriptor = final_descriptor_;
  found_.memberships = final_memberships_;
  before_undoing_.clear();
  discovery_ =
      Discovery(volume_, nodes_, volume::ToldDescriptor(final_descriptor_, final_memberships_[0]));
  BeginFence();
}

// A copy goal must stay on a write quorum while the members change.
std::vector<volume::CopyGoal> Recovery::GoalsToKeep() const {
  if (terms_.term() == MirrorTerm() || is_doubtful_) return {};
  std::vector<volume::CopyGoal> goals = goals_;
  goals.resize(pg_count());
  for (const auto& [member, status] : fenced_statuses_) {
    volume::CopyGoal& goal = goals[member.pg.value()];
    if (status.copy_goal.vdl > goal.vdl && status.copy_goal.vdl <= analysis_.vdl) {
      goal = status.copy_goal;
    }
  }
  return goals;
}

}  // namespace sextant::compute
