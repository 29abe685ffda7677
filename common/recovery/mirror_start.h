// MirrorStart: the recovery of segments that keep another region's log (adoption.h). Core.
//
// A writer's recovery takes the highest VDL that any member was told, and finds each group's tail
// at it on a read quorum. Among mirrors that is not enough: another mirror goes on writing under
// the same claim, and segments that copy pages are told of a VDL whose records they do not have.
#pragma once

#include <string>
#include <vector>

#include "common/recovery/mirror_terms.h"
#include "common/recovery/ordinary_recovery.h"

namespace sextant::compute {

class MirrorStart final : public OrdinaryRecovery {
 public:
  using OrdinaryRecovery::OrdinaryRecovery;

 private:
  void NodeAnswered(const std::string& node, const absl::StatusOr<protocol::NodeStatus>& reply,
                    Instant now) override;
  absl::Status ChooseClaim() override;
  WriterId Claimant() const override { return HasTerm() ? own_id_ : writer_; }
  void BeginFence() override;
  protocol::RaiseEpochRequest RequestFor(MemberAddress member, Claim claim) const override;
  // A mirror fences no other mirror, so an answer to an earlier question may be long past.
  bool CountsEarlierRounds() const override { return false; }
  bool IsOurs(MemberAddress member, const protocol::SegmentStatus& status, Instant now) override;
  bool MayUndoChanges() const override { return terms_.is_exclusive(); }
  void AdvanceFence(Instant now) override;
  void ReadTailFrom(Lsn known_vdl) override;
  Testimony Testify(const protocol::SegmentStatus& status) const override {
    return MirrorTestimonyOf(status);
  }
  void LogRead(MemberAddress member, const absl::StatusOr<protocol::ReadLogReply>& reply,
               Instant now) override;
  bool AwaitsWitnesses(PgId pg) const override {
    return !options_.adoption->claim && OrdinaryRecovery::AwaitsWitnesses(pg);
  }
  void KeepTail() override;
  void MeetUnfinishedCopy() override;
  RecoveredVolume PlanResult() const override;
  void AdvanceTruncate(Instant now) override;
  std::string DescribeDoubts(PgId pg) const override { return NameDoubtful(pg); }
  std::string Advise(PgId, const NodeNames&) const override { return ""; }

  bool HasTerm() const { return terms_.term() > MirrorTerm(); }
  void GoOnAtClaim();
  void CopyTo(Lsn vdl, std::vector<Lsn> tails);
  std::vector<volume::CopyGoal> GoalsToKeep() const;

  // It is replaced together with the FenceRound.
  struct PageCopy {
    std::vector<volume::CopyGoal> goals;  // by PG; empty: no pages are copied
    bool is_doubtful = false;
  };

  const WriterId own_id_ = writer_;  // `writer_` becomes the id that all mirrors share.
  MirrorTerms terms_;
  Lsn known_before_fence_;
  PageCopy copy_;
};

}  // namespace sextant::compute
