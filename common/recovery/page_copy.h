// Signs that the segments have not finished copying pages from another region. Core, pure
// functions.
//
// Such segments are told of a VDL whose records they do not have. A mirror goes on with the copy,
// and a writer must not open them.
#pragma once

#include <optional>
#include <vector>

#include "common/recovery/result_check.h"

namespace sextant::compute {

// It copied pages of a later state than this region's, and has no log that leads there.
inline bool HasLaterPages(const protocol::SegmentStatus& status, Lsn known_vdl) {
  return status.log_start > known_vdl;
}
bool HasLaterPages(const RecoveryAnswers& answers, PgId pg, Lsn known_vdl);

// A mirror was lost while it gave the groups their goals: the tails of the others are not known.
bool IsCopyHalfBegun(const RecoveryAnswers& answers, size_t pg_count, Lsn known_vdl);

// Each group's last LSN at the known VDL, which is at least `told`, if the log that was read of
// some group ends before that.
std::optional<std::vector<Lsn>> TailsToCopy(const RecoveryAnswers& answers, std::vector<Lsn> told);

}  // namespace sextant::compute
