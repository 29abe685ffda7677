// See statement_watch.h.
#include "compute-node/sql/statement_watch.h"

#include <algorithm>

#include "sql/text/redact.h"

namespace sextant::sql {

void StatementWatch::NoteSlow(std::string_view sql, absl::Duration took, Instant now,
                              PageCosts pages) {
  std::string shape = RedactSql(sql);
  std::lock_guard lock(mutex_);
  SlowStatement& slow = slow_[shape];
  if (slow.runs == 0) slow.shape = std::move(shape);
  ++slow.runs;
  slow.total += took;
  slow.longest = std::max(slow.longest, took);
  slow.last = now;
  slow.pages.fetched_pages += pages.fetched_pages;
  slow.pages.waits += pages.waits;
  if (slow_.size() <= kMost) return;
  // Old ones go first, then what is least slow.
  const auto is_less_of_note = [now](const auto& a, const auto& b) {
    const bool a_is_old = now - a.second.last > kRemembered;
    const bool b_is_old = now - b.second.last > kRemembered;
    if (a_is_old != b_is_old) return a_is_old;
    return a.second.longest < b.second.longest;
  };
  slow_.erase(std::min_element(slow_.begin(), slow_.end(), is_less_of_note));
}

std::vector<SlowStatement> StatementWatch::Slowest(Instant now) const {
  std::vector<SlowStatement> slowest;
  {
    std::lock_guard lock(mutex_);
    for (const auto& [shape, slow] : slow_) {
      if (now - slow.last <= kRemembered) slowest.push_back(slow);
    }
  }
  std::ranges::stable_sort(slowest, std::greater(), &SlowStatement::longest);
  return slowest;
}

}  // namespace sextant::sql
