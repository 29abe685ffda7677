// See page_copy.h.
#include "common/recovery/page_copy.h"

#include <algorithm>
#include <set>

namespace sextant::compute {

bool HasLaterPages(const RecoveryAnswers& answers, PgId pg, Lsn known_vdl) {
  return std::any_of(answers.fenced.lower_bound({pg}), answers.fenced.lower_bound({pg.Next()}),
                     [&](const auto& fenced) { return HasLaterPages(fenced.second, known_vdl); });
}

bool IsCopyHalfBegun(const RecoveryAnswers& answers, size_t pg_count, Lsn known_vdl) {
  std::set<PgId> with_goal;
  for (const auto& [member, status] : answers.fenced) {
    if (status.copy_goal.vdl == known_vdl) with_goal.insert(member.pg);
  }
  return known_vdl > Lsn() && !with_goal.empty() && with_goal.size() < pg_count;
}

std::optional<std::vector<Lsn>> TailsToCopy(const RecoveryAnswers& answers, std::vector<Lsn> told) {
  for (const auto& [member, status] : answers.fenced) {
    told[member.pg.value()] = std::max(told[member.pg.value()], status.copy_goal.pg_lsn);
  }
  for (size_t pg = 0; pg < told.size(); ++pg) {
    if (told[pg] > answers.log->tails[pg].scl) return told;
  }
  return std::nullopt;
}

}  // namespace sextant::compute
