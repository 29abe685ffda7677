// What a recovery forgets when it goes back. Each struct is replaced whole. Core.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/recovery/copied_members.h"
#include "common/recovery/discovery.h"
#include "common/recovery/duty_book.h"
#include "common/recovery/recovery_quorum.h"
#include "common/recovery/result_check.h"
#include "common/recovery/tail_reader.h"
#include "common/recovery/write_back.h"

namespace sextant::compute {

// All that rests on the answers to one fence, in the order of the phases. The same epoch is fenced
// again when a member shows newer members or truncations, or when the answers are too old.
struct FenceRound {
  RecoveryQuorum fenced;
  CopiedMembers copied;
  RecoveryAnswers answers;
  std::vector<quorum::SlotSet> unanswered;        // by PG: claims that are in flight
  std::map<MemberAddress, std::string> refusals;  // No retry ends them.
  std::map<MemberAddress, int> lacks;             // how often it had no segment

  Lsn known_vdl;
  std::vector<TailReader> tails;  // by PG

  TailAnalysis analysis;
  std::vector<WriteBack> write_backs;  // by PG

  RecoveredVolume result;
  RecoveryQuorum truncated;
};

// One discovery and the claim that follows from it.
struct RecoveryAttempt {
  Discovery discovery;
  DutyBook book;
  std::vector<Recovery::Duty> duties;
  // As members know them, of groups where recovery counts other members under the same epoch.
  std::map<PgId, volume::Membership> before_undoing;
  std::map<MemberAddress, int> failures;  // requests in a row that failed
  // Members are fenced once more before a loss of what is to be written back is reported.
  bool has_rechecked_loss = false;
  std::optional<FenceRound> fence;  // empty during the discovery
};

}  // namespace sextant::compute
