// See contention_watch.h.
#include "compute-node/sql/concurrent/contention_watch.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace sextant::sql {

void ContentionWatch::Count(uint64_t Totals::*event) {
  const std::lock_guard lock(mutex_);
  ++(totals_.*event);
}

ContendedStatement& ContentionWatch::Touch(const std::string& shape, Instant now) {
  if (statements_.size() >= kMost && !statements_.contains(shape)) {
    const auto last = [](const auto& entry) { return entry.second.last; };
    statements_.erase(std::ranges::min_element(statements_, {}, last));
  }
  ContendedStatement& statement = statements_[shape];
  statement.shape = shape;
  statement.last = now;
  return statement;
}

void ContentionWatch::NoteConflict(const std::string& shape, Instant now) {
  const std::lock_guard lock(mutex_);
  ++totals_.conflicts;
  ++Touch(shape, now).conflicts;
}

void ContentionWatch::NoteLockWait(const std::string& shape, absl::Duration time, Instant now) {
  const std::lock_guard lock(mutex_);
  ++totals_.lock_waits;
  totals_.lock_wait_time += time;
  ContendedStatement& statement = Touch(shape, now);
  ++statement.lock_waits;
  statement.lock_wait_time += time;
}

ContentionWatch::Totals ContentionWatch::totals() const {
  const std::lock_guard lock(mutex_);
  return totals_;
}

std::vector<ContendedStatement> ContentionWatch::Statements(Instant now) const {
  std::vector<ContendedStatement> recent;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [shape, statement] : statements_) {
      if (now - statement.last <= kRemembered) recent.push_back(statement);
    }
  }
  std::ranges::stable_sort(recent, std::greater(), [](const ContendedStatement& statement) {
    return std::pair(statement.conflicts, statement.lock_wait_time);
  });
  return recent;
}

}  // namespace sextant::sql
