// The recoveries to which the operator has declared storage nodes lost. Core.
//
// docs/design/damage.md, "Repair", says why each step is safe.
#pragma once

#include <map>
#include <set>
#include <string>

#include "common/recovery/ordinary_recovery.h"
#include "common/recovery/repair_plan.h"

namespace sextant::compute {

// A group without a write quorum is fenced on a read quorum, and the write-back fills a new member
// in place of a lost one.
class RepairRecovery : public OrdinaryRecovery {
 public:
  using OrdinaryRecovery::OrdinaryRecovery;

 protected:
  void NodeAnswered(const std::string& node, const absl::StatusOr<protocol::NodeStatus>& reply,
                    Instant now) override;
  bool IsDiscovered() const override {
    return OrdinaryRecovery::IsDiscovered() && AwaitedNodes().empty();
  }
  void AskAnew() override;
  void BeginFence() override;
  void Pursue(Instant now) override;
  // A repair must know which membership was answered, and may have given the slot to another node.
  bool CountsEarlierRounds() const override { return false; }
  bool MayUndoChanges() const override { return false; }
  bool HasOtherMembers(PgId pg, quorum::SlotSet /*alive*/) const override {
    return plan_.is_swapped || !plan_.swaps.contains(pg);
  }
  bool MayTrustCopies(PgId pg, const GroupAnswers& group) const override;
  void AdvanceFence(Instant now) override;
  void BeginWriteBack() override;
  WriteBack NewWriteBack(Lsn target, log::BatchHeader header) const override;
  volume::Membership MembershipFor(MemberAddress member) const override;
  void IssueRaise(MemberAddress member, Claim claim, bool has_answered, Instant now) override;
  void SegmentCreated(const Recovery::CreateSegment& duty, const absl::Status& outcome,
                      Instant now) override;
  void BeginTruncate() override;
  std::string DescribePhase() const override;
  std::string Advise(PgId stalled, const NodeNames& absent) const override;

  NodeNames AwaitedNodes() const;
  bool AreFencedOrLost(PgId pg, quorum::SlotSet slots) const;
  virtual bool HasSurvivors(PgId pg) const {
    return found_.memberships[pg.value()].Sets().IsReadQuorum(fence().fenced.Of(pg));
  }

 private:
  void SwapMembers();
  quorum::SlotSet NewcomersOf(PgId pg) const;
  // Creates a newcomer's segment. True: the member's node must not get a claim yet.
  bool PursueNewcomer(MemberAddress member, Instant now);

  // It is replaced together with the RecoveryAttempt.
  struct Plan {
    NodeAnswers nodes;
    NodeNames silent;
    std::map<PgId, Swap> swaps;
    std::set<MemberAddress> creating;  // a CreateSegment is unanswered
    bool is_swapped = false;           // found_ has the members of `swaps`
  };
  Plan plan_;
};

// The last resort needs one copy of each group and no witnesses, so it may lose commits.
class LastResortRecovery : public RepairRecovery {
 public:
  using RepairRecovery::RepairRecovery;

 protected:
  bool IsDiscovered() const override {
    return attempt_.discovery.HasEveryGroup() && AwaitedNodes().empty();
  }
  absl::Status ChooseClaim() override;
  bool MayTrustCopies(PgId, const GroupAnswers&) const override { return true; }
  bool HasSurvivors(PgId pg) const override { return fence().fenced.Of(pg).size() > 0; }
  // No witnesses vouch for the groups, so it follows the volume's links through all the log that is
  // kept.
  Lsn TailStartOf(const protocol::SegmentStatus& status) const override { return status.log_start; }
  bool IsTailRead(PgId pg) const override;
  void BeginWriteBack() override;
  std::string DescribeDoubts(PgId) const override { return ""; }
};

}  // namespace sextant::compute
