// The check of a recovery's result against the answers that it came from. Core, a pure function.
//
// A truncation cannot be taken back, so the check runs before one is sent, and again before the
// volume opens. It uses none of the counts that the phases keep, because it is to find their bugs.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "common/recovery/recovery.h"
#include "common/recovery/tail_analysis.h"

namespace sextant::compute {

// What the members have answered since they were last fenced.
struct RecoveryAnswers {
  // The log as it was known when the durable LSN was chosen. A member that answers later may hold
  // more, and a repair exchanges members afterwards.
  struct Log {
    Lsn start;                             // The records above it were read.
    std::vector<PgTail> tails;             // by PG
    std::vector<quorum::QuorumSets> sets;  // by PG
    std::map<MemberAddress, Lsn> scls;
    Lsn known_vdl;
    bool accepts_loss = false;
  };
  struct Stored {
    VolumeEpoch truncation;  // the last in the member's list
    MembershipEpoch membership;
  };

  std::map<MemberAddress, protocol::SegmentStatus> fenced;
  std::optional<Log> log;             // A mirror that copies pages has none.
  std::map<MemberAddress, Lsn> held;  // the highest SCLs during the write-back
  std::map<MemberAddress, Stored> stored;
};

// `next`: kTruncate or kOpen. INTERNAL: the answers do not justify `result`.
absl::Status CheckResult(const RecoveredVolume& result, const RecoveryAnswers& answers,
                         Recovery::Phase next);

}  // namespace sextant::compute
