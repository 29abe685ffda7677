// See conflict_policy.h.
#include "compute-node/transactions/conflict_policy.h"

#include <algorithm>

namespace sextant::sql {

template <typename Key, typename T>
T& ConflictPolicy::Touch(std::map<Key, Lesson<T>>* lessons, const Key& key, Instant now) {
  if (lessons->size() >= kMaxLessons && !lessons->contains(key)) {
    const auto last_use = [](const auto& entry) { return entry.second.used; };
    lessons->erase(std::ranges::min_element(*lessons, {}, last_use));
  }
  Lesson<T>& lesson = (*lessons)[key];
  lesson.used = now;
  return lesson.value;
}

bool ConflictPolicy::Start(const TransactionKind& kind, Instant now) {
  ForgetOld(now);
  const auto debt = kind.has_budget ? debts_.find(kind.shape) : debts_.end();
  bool is_over_budget = false;
  if (debt != debts_.end()) {
    is_over_budget = debt->second.value > kDebtLimit;
    if (--debt->second.value == 0) debts_.erase(debt);
  }
  const auto streak = streaks_.find(kind.fingerprint);
  if (streak == streaks_.end() || streak->second.value < kMaxConflictsInARow) return is_over_budget;
  streaks_.erase(streak);
  return true;
}

void ConflictPolicy::NoteConflict(const TransactionKind& kind, const std::string& shape,
                                  Instant now) {
  ++Touch(&streaks_, kind.fingerprint, now);
  if (kind.has_budget) Touch(&debts_, kind.shape, now) += kDebtOfConflict;
  if (!shape.empty()) Touch(&modes_, shape, now);
}

void ConflictPolicy::NoteUseful(const std::string& shape, Instant now) {
  if (const auto found = modes_.find(shape); found != modes_.end()) found->second.used = now;
}

void ConflictPolicy::NoteReadThenChanged(const std::string& shape) {
  const auto found = modes_.find(shape);
  if (found != modes_.end()) found->second.value = LockMode::kExclusive;
}

std::optional<LockMode> ConflictPolicy::ModeOf(const std::string& shape, Instant now) {
  ForgetOld(now);
  const auto found = modes_.find(shape);
  return found != modes_.end() ? std::optional(found->second.value) : std::nullopt;
}

void ConflictPolicy::ForgetOld(Instant now) {
  if (now < next_sweep_) return;
  next_sweep_ = now + absl::Seconds(1);
  const auto is_old = [now](const auto& entry) { return now - entry.second.used >= kMemory; };
  std::erase_if(modes_, is_old);
  std::erase_if(debts_, is_old);
  std::erase_if(streaks_, is_old);
}

}  // namespace sextant::sql
