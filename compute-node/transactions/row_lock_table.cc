// See row_lock_table.h.
#include "compute-node/transactions/row_lock_table.h"

#include <algorithm>
#include <set>

namespace sextant::sql {
namespace {

constexpr size_t kRememberedCommits = 16384;

}  // namespace

bool RowLockTable::Admits(const Lock& lock, const Waiter& waiter) {
  const bool is_alone =
      std::ranges::all_of(lock.holders, [&](TransactionId other) { return other == waiter.owner; });
  return is_alone || (waiter.mode == LockMode::kShared && lock.mode == LockMode::kShared);
}

void RowLockTable::Admit(RowKey key, Lock* lock, const Waiter& waiter, Instant now) {
  Owner& owner = owners_[waiter.owner];
  owner.awaited.reset();
  if (std::ranges::count(lock->holders, waiter.owner) == 0) {
    lock->holders.push_back(waiter.owner);
    owner.held.push_back(key);
  }
  lock->mode = waiter.mode;
  lock->granted_at = now;
}

RowLockTable::Verdict RowLockTable::Acquire(TransactionId owner, RowKey key, LockMode mode,
                                            Instant now) {
  Lock& lock = locks_[key];
  const Waiter waiter{owner, mode};
  const bool holds = std::ranges::count(lock.holders, owner) > 0;
  if (holds && (mode == LockMode::kShared || lock.mode == LockMode::kExclusive)) {
    return Verdict::kGranted;
  }
  if (Admits(lock, waiter) && (holds || lock.waiters.empty())) {
    Admit(key, &lock, waiter, now);
    return Verdict::kGranted;
  }
  if (WouldDeadlock(owner, key)) return Verdict::kWouldDeadlock;
  lock.waiters.insert(holds ? lock.waiters.begin() : lock.waiters.end(), waiter);
  owners_[owner].awaited = key;
  return Verdict::kWaiting;
}

// Whoever waits for a lock waits for its holders, directly or behind other waiters.
bool RowLockTable::WouldDeadlock(TransactionId owner, RowKey key) const {
  std::set<TransactionId> seen;
  std::vector<std::pair<TransactionId, RowKey>> waits = {{owner, key}};
  while (!waits.empty()) {
    const auto [waiter, awaited] = waits.back();
    waits.pop_back();
    for (const TransactionId holder : locks_.at(awaited).holders) {
      if (holder == waiter) continue;
      if (holder == owner) return true;
      const std::optional<RowKey>& next = owners_.at(holder).awaited;
      if (next.has_value() && seen.insert(holder).second) waits.emplace_back(holder, *next);
    }
  }
  return false;
}

void RowLockTable::AdmitWaiters(RowKey key, Instant now) {
  const auto found = locks_.find(key);
  Lock& lock = found->second;
  auto next = lock.waiters.begin();
  for (; next != lock.waiters.end() && Admits(lock, *next); ++next) {
    Admit(key, &lock, *next, now);
    granted_.push_back(next->owner);
  }
  lock.waiters.erase(lock.waiters.begin(), next);
  if (lock.holders.empty()) locks_.erase(found);
}

bool RowLockTable::IsWaiting(TransactionId owner) const {
  const auto found = owners_.find(owner);
  return found != owners_.end() && found->second.awaited.has_value();
}

void RowLockTable::CancelWait(TransactionId owner, Instant now) {
  if (!IsWaiting(owner)) return;
  const RowKey key = *std::exchange(owners_.at(owner).awaited, std::nullopt);
  std::erase_if(locks_.at(key).waiters, [owner](const Waiter& one) { return one.owner == owner; });
  AdmitWaiters(key, now);
}

void RowLockTable::Preempt(TransactionId waiter, Instant now) {
  if (!IsWaiting(waiter)) return;
  const Lock& lock = locks_.at(*owners_.at(waiter).awaited);
  if (now - lock.granted_at < kPatience) return;
  const auto holders = lock.holders;  // releasing changes the lock
  for (const TransactionId holder : holders) {
    if (holder != waiter) ReleaseHeld(holder, now);
  }
}

void RowLockTable::ReleaseHeld(TransactionId owner, Instant now) {
  for (const RowKey key : std::exchange(owners_.at(owner).held, {})) {
    auto& holders = locks_.at(key).holders;
    holders.erase(std::ranges::find(holders, owner));
    AdmitWaiters(key, now);
  }
}

void RowLockTable::Release(TransactionId owner, Instant now) {
  if (!owners_.contains(owner)) return;
  CancelWait(owner, now);
  ReleaseHeld(owner, now);
  owners_.erase(owner);
}

bool RowLockTable::IsHeldByOthers(TransactionId owner, RowKey key) const {
  const auto found = locks_.find(key);
  return found != locks_.end() && !Admits(found->second, {owner, LockMode::kExclusive});
}

void RowLockTable::NoteCommit(std::span<const RowKey> keys, Lsn lsn) {
  if (!keys.empty()) commits_.resize(kRememberedCommits);
  for (const RowKey key : keys) commits_[key % kRememberedCommits] = {key, lsn};
}

Lsn RowLockTable::LastCommit(RowKey key) const {
  if (commits_.empty()) return Lsn(0);
  const auto& [remembered, lsn] = commits_[key % kRememberedCommits];
  return remembered == key ? lsn : Lsn(0);
}

}  // namespace sextant::sql
