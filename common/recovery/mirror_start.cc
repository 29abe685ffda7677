// See mirror_start.h.
#include "common/recovery/mirror_start.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/page_copy.h"
#include "common/volume/region_claim.h"
#include "common/volume/truncations.h"

namespace sextant::compute {

void MirrorStart::NodeAnswered(const std::string& node,
                               const absl::StatusOr<protocol::NodeStatus>& reply, Instant now) {
  if (reply.ok()) {
    for (const protocol::SegmentStatus& status : reply->segments) {
      if (status.segment.volume == volume_) terms_.Heard(status);
    }
  }
  OrdinaryRecovery::NodeAnswered(node, reply, now);
}

absl::Status MirrorStart::ChooseClaim() {
  ASSIGN_OR_RETURN(Claimed claimed, Adopt(*options_.adoption, found_, epoch_));
  epoch_ = claimed.epoch;
  writer_ = claimed.writer;
  found_.truncations = std::move(claimed.truncations);
  known_before_fence_ = found_.known_vdl;
  if (volume::ReplacementOf(writer_)) {  // the mark of a replaced region changes no members
    terms_ = {};
    return absl::OkStatus();
  }
  return terms_.Choose(epoch_, found_.memberships, options_.adoption->wants_term);
}

void MirrorStart::BeginFence() {
  copy_ = {};
  OrdinaryRecovery::BeginFence();
}

protocol::RaiseEpochRequest MirrorStart::RequestFor(MemberAddress member, Claim claim) const {
  protocol::RaiseEpochRequest request = OrdinaryRecovery::RequestFor(member, claim);
  if (!copy_.goals.empty()) request.copy_goal = copy_.goals[member.pg.value()];
  request.term = terms_.term();
  if (HasTerm()) request.claimant = own_id_;
  return request;
}

bool MirrorStart::IsOurs(MemberAddress member, const protocol::SegmentStatus& status, Instant now) {
  if (!OrdinaryRecovery::IsOurs(member, status, now)) return false;
  if (volume::ReplacementOf(writer_)) return true;
  const auto& own = phase() == Phase::kTruncate ? fence().result.memberships : found_.memberships;
  if (terms_.Confirms(status, own[member.pg.value()])) return true;
  Restart(Text("another mirror has claimed a term or changed members on ", NodeOf(member)), now);
  return false;
}

// A batch names a membership and no term, so only a membership of the new term makes a segment
// refuse the batches of earlier mirrors. The memberships are therefore taken over first, and the
// members are then asked again how far their logs reach.
void MirrorStart::AdvanceFence(Instant /*now*/) {
  if (!fence().fenced.IsWriteQuorum()) return;
  if (terms_.MustTakeOver(found_.memberships)) return Store(PlanResult());
  if (const auto mark = volume::ReplacementOf(writer_)) return Fail(ReplacedError(*mark));
  options_.adoption->begins_there ? GoOnAtClaim() : BeginReadTail();
}

void MirrorStart::GoOnAtClaim() {
  const protocol::VolumeClaim& claim = *options_.adoption->claim;
  if (claim.tails.size() > pg_count()) {
    return Fail(absl::FailedPreconditionError(
        Text("the volume has ", pg_count(), " protection groups here, and ", claim.tails.size(),
             " in the other region: it must grow first")));
  }
  std::vector<Lsn> tails = claim.tails;
  tails.resize(pg_count());  // groups that only this region has are empty
  CopyTo(claim.vdl, std::move(tails));
}

void MirrorStart::CopyTo(Lsn vdl, std::vector<Lsn> tails) {
  for (const Lsn tail : tails) copy_.goals.push_back({vdl, tail});
  fence().analysis = {.vcl = vdl, .vdl = vdl, .at_vdl = std::move(tails)};
  answers().log.reset();
  BeginTruncate();
}

// An SCL shows all that is durable at a VDL only if it was asked for after that VDL was known.
// Where the log cannot be read from such a VDL on, members are asked again.
void MirrorStart::ReadTailFrom(Lsn known_vdl) {
  for (const auto& [member, status] : answers().fenced) {
    const Lsn start = std::max(status.copy_goal.vdl, std::min(status.log_start, known_vdl));
    if (start <= known_before_fence_) continue;
    known_before_fence_ = known_vdl;
    return BeginFence();
  }
  if (IsCopyHalfBegun(answers(), pg_count(), known_before_fence_)) return MeetUnfinishedCopy();
  OrdinaryRecovery::ReadTailFrom(known_before_fence_);
}

void MirrorStart::LogRead(MemberAddress member, const absl::StatusOr<protocol::ReadLogReply>& reply,
                          Instant now) {
  if (phase() != Phase::kReadTail || !IsMember(member) || !absl::IsOutOfRange(reply.status())) {
    return OrdinaryRecovery::LogRead(member, reply, now);
  }
  BeginFence();  // Another mirror has let the log be collected meanwhile.
  Pursue(now);
}

// If a group still lacks what the volume began with, the copy goes on at the known VDL.
void MirrorStart::KeepTail() {
  std::vector<Lsn> told = fence().analysis.at_known_vdl;
  // Segments that an older release has stored have no goal.
  for (const auto& [member, status] : answers().fenced) {
    Lsn& tail = told[member.pg.value()];
    if (status.pg_lsn_at_vdl <= fence().known_vdl) tail = std::max(tail, status.pg_lsn_at_vdl);
  }
  std::optional<std::vector<Lsn>> tails = TailsToCopy(answers(), std::move(told));
  tails ? CopyTo(fence().known_vdl, *std::move(tails)) : BeginWriteBack();
}

// The segments hold no state that is known to be whole, and are told of none.
void MirrorStart::MeetUnfinishedCopy() {
  if (!options_.adoption->claim) return OrdinaryRecovery::MeetUnfinishedCopy();
  copy_.is_doubtful = true;
  fence().analysis = {.at_vdl = std::vector<Lsn>(pg_count())};
  BeginTruncate();
}

// A mirror annuls nothing, and the next record says where the log goes on. A later writer here cuts
// off as far as the list tells.
RecoveredVolume MirrorStart::PlanResult() const {
  RecoveredVolume result = OrdinaryRecovery::PlanResult();
  result.truncations = found_.truncations;
  result.next_lsn = result.vdl.Next();
  result.lal = volume::ReachOf(result.truncations, result.vdl).lal;
  result.is_doubtful = copy_.is_doubtful;
  result.term = terms_.term();
  result.copy_goals = GoalsToKeep();
  for (size_t pg = 0; pg < pg_count(); ++pg) {
    result.memberships[pg] = volume::TakenOver(found_.memberships[pg], epoch_, result.term);
  }
  return result;
}

// A copy goal must stay on a write quorum while the members change.
std::vector<volume::CopyGoal> MirrorStart::GoalsToKeep() const {
  if (!HasTerm() || copy_.is_doubtful) return {};
  std::vector<volume::CopyGoal> goals = copy_.goals;
  goals.resize(pg_count());
  for (const auto& [member, status] : answers().fenced) {
    volume::CopyGoal& goal = goals[member.pg.value()];
    if (status.copy_goal.vdl > goal.vdl && status.copy_goal.vdl <= fence().analysis.vdl) {
      goal = status.copy_goal;
    }
  }
  return goals;
}

void MirrorStart::AdvanceTruncate(Instant now) {
  // Even the last answer may show that a member has not taken the term.
  fence().result.is_term_exclusive = terms_.is_exclusive();
  if (!terms_.MustTakeOver(found_.memberships)) return OrdinaryRecovery::AdvanceTruncate(now);
  if (!fence().truncated.IsWriteQuorum()) return;
  found_.descriptor = fence().result.descriptor;
  found_.memberships = fence().result.memberships;
  attempt_.before_undoing.clear();
  attempt_.discovery =
      Discovery(volume_, nodes_, volume::ToldDescriptor(found_.descriptor, found_.memberships[0]));
  BeginFence();
}

}  // namespace sextant::compute
