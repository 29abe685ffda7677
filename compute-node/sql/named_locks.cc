// See named_locks.h.
#include "compute-node/sql/named_locks.h"

namespace sextant::sql {

NamedLocks::Attempt NamedLocks::TryTake(Owner owner, int64_t client_id, const std::string& name) {
  const std::lock_guard guard(mutex_);
  awaited_.erase(owner);
  const auto found = locks_.find(name);
  if (found == locks_.end()) {
    if (held_[owner] == kMaxLocksOfOwner) return Attempt::kTooMany;
    ++held_[owner];
    locks_[name] = {.owner = owner, .client_id = client_id, .count = 1};
    return Attempt::kTaken;
  }
  if (found->second.owner == owner) {
    ++found->second.count;
    return Attempt::kTaken;
  }
  if (WaitsFor(found->second.owner, owner)) return Attempt::kDeadlock;
  awaited_[owner] = name;
  return Attempt::kBusy;
}

// Directly or through others. The waits have no cycle, because the one that would close it fails.
bool NamedLocks::WaitsFor(Owner waiter, Owner holder) const {
  while (waiter != holder) {
    const auto wait = awaited_.find(waiter);
    const auto lock = wait == awaited_.end() ? locks_.end() : locks_.find(wait->second);
    if (lock == locks_.end()) return false;
    waiter = lock->second.owner;
  }
  return true;
}

void NamedLocks::StopWaiting(Owner owner) {
  const std::lock_guard guard(mutex_);
  awaited_.erase(owner);
}

std::optional<bool> NamedLocks::Release(Owner owner, const std::string& name) {
  const std::lock_guard guard(mutex_);
  const auto found = locks_.find(name);
  if (found == locks_.end()) return std::nullopt;
  if (found->second.owner != owner) return false;
  if (--found->second.count > 0) return true;
  locks_.erase(found);
  if (--held_[owner] == 0) held_.erase(owner);
  return true;
}

int64_t NamedLocks::ReleaseAll(Owner owner) {
  const std::lock_guard guard(mutex_);
  int64_t count = 0;
  if (held_.erase(owner) == 0) return count;
  std::erase_if(locks_, [&](const auto& named) {
    if (named.second.owner == owner) count += named.second.count;
    return named.second.owner == owner;
  });
  return count;
}

std::optional<int64_t> NamedLocks::HolderOf(const std::string& name) const {
  const std::lock_guard guard(mutex_);
  const auto found = locks_.find(name);
  return found == locks_.end() ? std::nullopt : std::optional(found->second.client_id);
}

bool NamedLocks::HoldsAny(Owner owner) const {
  const std::lock_guard guard(mutex_);
  return held_.contains(owner);
}

}  // namespace sextant::sql
