// See lock_table.h.
#include "compute-node/transactions/lock_table.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::sql {
namespace {

// This bounds the remembered commits to a few megabytes. Only a transaction that stays open while
// others commit this many keys can meet a forgotten one.
constexpr size_t kCommitsOfGeneration = 100'000;

// Commits that only shared a lock are remembered under this key.
LockKey SharedKey(LockKey key) { return ~key; }

}  // namespace

bool LockTable::Admits(const Lock& lock, LockOwner owner, LockRequest request) {
  const bool is_alone =
      lock.holders.empty() || (lock.holders.size() == 1 && lock.holders[0] == owner);
  return is_alone || (request.is_shared && lock.is_shared);
}

void LockTable::Admit(Lock* lock, LockOwner owner, LockRequest request) {
  lock->is_shared = request.is_shared && (lock->is_shared || lock->holders.empty());
  if (std::ranges::count(lock->holders, owner) == 0) {
    lock->holders.push_back(owner);
    if (!request.is_named) owners_[owner].held.push_back(request.key);
  }
  SEXTANT_CHECK(lock->is_shared || lock->holders.size() == 1) << "an exclusive lock is shared";
}

bool LockTable::TryAcquire(LockOwner owner, LockRequest request) {
  SEXTANT_CHECK(owner != LockOwner(0));
  Lock& lock = locks_[request.key];
  const bool is_next = lock.waiters.empty() || std::ranges::count(lock.holders, owner) > 0;
  if (!is_next || !Admits(lock, owner, request)) return false;
  Admit(&lock, owner, request);
  return true;
}

LockTable::Verdict LockTable::Acquire(LockOwner owner, LockRequest request, Waiter waiter,
                                      Ticket ticket) {
  SEXTANT_CHECK(!IsWaiting(owner)) << "an owner waits for two things";
  if (TryAcquire(owner, request)) return Verdict::kGranted;
  Lock& lock = locks_.at(request.key);
  const bool holds = std::ranges::count(lock.holders, owner) > 0;
  lock.waiters.insert(holds ? lock.waiters.begin() : lock.waiters.end(), owner);
  owners_[owner].awaited = request;
  owners_[owner].waiter = waiter;
  owners_[owner].ticket = ticket;
  if (waiter == Waiter::kHoldsWriteLock) {
    SEXTANT_CHECK(writer_ == LockOwner(0)) << "two owners hold the write lock";
    writer_ = owner;
  }
  for (std::vector<LockOwner> cycle; !(cycle = FindCycle(owner)).empty();) {
    if (const LockOwner victim = ChooseVictim(cycle); victim != owner) {
      CancelWait(victim);
      owners_.at(victim).is_victim = true;
      woken_.push_back(victim);
      continue;
    }
    const bool are_named = std::ranges::all_of(cycle, [this](LockOwner member) {
      return owners_.at(member).awaited.value_or(LockRequest()).is_named;
    });
    EndWait(owner);
    return are_named ? Verdict::kNamedDeadlock : Verdict::kDeadlock;
  }
  return Verdict::kWaiting;
}

LockTable::Verdict LockTable::AwaitWriteLock(LockOwner owner) {
  SEXTANT_CHECK(!IsWaiting(owner)) << "an owner waits for two things";
  owners_[owner].awaits_write_lock = true;
  if (writer_ == LockOwner(0) || FindCycle(owner).empty()) return Verdict::kWaiting;
  EndWait(owner);
  return Verdict::kDeadlock;
}

LockTable::Verdict LockTable::EndWait(LockOwner owner) {
  if (writer_ == owner) writer_ = LockOwner(0);
  if (!owners_.contains(owner)) return Verdict::kGranted;
  const bool was_waiting = IsWaiting(owner);
  const bool is_victim = std::exchange(owners_.at(owner).is_victim, false);
  CancelWait(owner);
  ForgetIfIdle(owner);
  return is_victim ? Verdict::kDeadlock : was_waiting ? Verdict::kWaiting : Verdict::kGranted;
}

bool LockTable::IsWaiting(LockOwner owner) const {
  const auto found = owners_.find(owner);
  return found != owners_.end() && (found->second.awaited || found->second.awaits_write_lock);
}

bool LockTable::WouldDeadlock(LockOwner owner, LockRequest request) {
  const Verdict verdict = Acquire(owner, request, Waiter::kSpansShards);
  EndWait(owner);
  return verdict == Verdict::kDeadlock;
}

void LockTable::SetAway(LockOwner owner, bool is_away) {
  owners_[owner].away_since = is_away ? ++departures_ : kPresent;
  ForgetIfIdle(owner);
}

void LockTable::CancelWait(LockOwner owner) {
  Owner& state = owners_.at(owner);
  state.awaits_write_lock = false;
  state.ticket = {};
  const std::optional<LockRequest> request = std::exchange(state.awaited, std::nullopt);
  if (!request.has_value()) return;
  const size_t erased = std::erase(locks_.at(request->key).waiters, owner);
  SEXTANT_CHECK(erased == 1) << "a waiter was not in its queue";
  AdmitWaiters(request->key);
}

void LockTable::AdmitWaiters(LockKey key) {
  const auto found = locks_.find(key);
  SEXTANT_CHECK(found != locks_.end());
  Lock& lock = found->second;
  auto next = lock.waiters.begin();
  for (; next != lock.waiters.end(); ++next) {
    std::optional<LockRequest>& request = owners_.at(*next).awaited;
    SEXTANT_CHECK(request.has_value() && request->key == key);
    if (!Admits(lock, *next, *request)) break;
    Admit(&lock, *next, *std::exchange(request, std::nullopt));
    woken_.push_back(*next);
  }
  lock.waiters.erase(lock.waiters.begin(), next);
  if (lock.holders.empty()) locks_.erase(found);
}

std::vector<LockOwner> LockTable::HoldersAhead(LockOwner owner) const {
  const auto found = owners_.find(owner);
  if (found == owners_.end() || !found->second.awaited.has_value()) return {};
  const auto& holders = locks_.at(found->second.awaited->key).holders;
  std::vector<LockOwner> others(holders.begin(), holders.end());
  std::erase(others, owner);
  return others;
}

// A waiter waits for the lock's holders, directly or behind other waiters. This table cannot see
// other shards, so an owner that is away counts as waiting for all waiters that went away later.
// Write locks order the departures alike on all shards, so only the last owner of a cycle fails.
std::vector<LockOwner> LockTable::AwaitedBy(LockOwner owner) const {
  const auto found = owners_.find(owner);
  if (found == owners_.end()) return {};
  const Owner& state = found->second;
  if (state.awaited.has_value()) return HoldersAhead(owner);
  if (state.awaits_write_lock) return {writer_};
  std::vector<LockOwner> spanning;
  if (state.away_since == kPresent) return spanning;
  for (const auto& [other, its] : owners_) {
    if (its.awaited.has_value() && its.waiter == Waiter::kSpansShards &&
        its.away_since > state.away_since) {
      spanning.push_back(other);
    }
  }
  return spanning;
}

std::vector<LockOwner> LockTable::FindCycle(LockOwner owner) const {
  std::map<LockOwner, LockOwner> reached_from;
  for (std::vector<LockOwner> open = {owner}; !open.empty() && !reached_from.contains(owner);) {
    const LockOwner waiter = open.back();
    open.pop_back();
    for (const LockOwner holder : AwaitedBy(waiter)) {
      if (reached_from.emplace(holder, waiter).second) open.push_back(holder);
    }
  }
  std::vector<LockOwner> cycle;
  if (!reached_from.contains(owner)) return cycle;
  do {
    cycle.push_back(reached_from.at(cycle.empty() ? owner : cycle.back()));
  } while (cycle.back() != owner);
  SEXTANT_CHECK(cycle.size() > 1) << "an owner waits for itself";
  return cycle;
}

// The owner that has closed the cycle fails, unless the rollback of another member can spare it.
// Owners with tickets begin again after a deadlock. If the last to ask always failed, three of them
// could pass three rows around without end.
LockOwner LockTable::ChooseVictim(const std::vector<LockOwner>& cycle) const {
  const auto wants_row = [this](LockOwner member) {
    const std::optional<LockRequest>& wanted = owners_.at(member).awaited;
    return wanted.has_value() && !wanted->is_named;
  };
  // A rollback breaks the cycle only if the next member wants a row lock of the victim.
  const auto can_break = [&](size_t place) { return wants_row(cycle[place + 1]); };
  LockOwner victim = cycle.back();
  if (victim == writer_) return wants_row(victim) && can_break(0) ? cycle[0] : victim;
  if (owners_.at(victim).ticket == Ticket()) return victim;
  for (size_t place = 0; place + 1 < cycle.size(); ++place) {
    const Ticket ticket = owners_.at(cycle[place]).ticket;
    if (ticket > owners_.at(victim).ticket && can_break(place)) victim = cycle[place];
  }
  return victim;
}

void LockTable::Unlock(LockOwner owner, LockKey key) {
  auto& holders = locks_.at(key).holders;
  const auto held = std::ranges::find(holders, owner);
  SEXTANT_CHECK(held != holders.end()) << "a lock is released that was not held";
  holders.erase(held);
  AdmitWaiters(key);
}

void LockTable::Release(LockOwner owner, LockKey key) {
  Unlock(owner, key);
  if (!owners_.contains(owner)) return;
  std::erase(owners_.at(owner).held, key);
  ForgetIfIdle(owner);
}

void LockTable::HandOver(LockOwner owner, LockOwner heir) {
  SEXTANT_CHECK(!IsWaiting(owner) && !owners_.contains(heir));
  const auto former = owners_.extract(owner);
  if (former.empty()) return;
  for (const LockKey key : former.mapped().held)
    std::ranges::replace(locks_.at(key).holders, owner, heir);
  owners_[heir].held = std::move(former.mapped().held);
}

void LockTable::EndTransaction(LockOwner owner, std::optional<Lsn> commit) {
  SEXTANT_CHECK(!IsWaiting(owner) && writer_ != owner) << "a transaction ends while it waits";
  const auto ended = owners_.extract(owner);
  if (ended.empty()) return;
  for (const LockKey key : ended.mapped().held) {
    if (commit.has_value()) NoteCommit(locks_.at(key).is_shared ? SharedKey(key) : key, *commit);
    Unlock(owner, key);
  }
}

void LockTable::ForgetIfIdle(LockOwner owner) {
  const Owner& state = owners_.at(owner);
  if (state.held.empty() && !IsWaiting(owner) && state.away_since == kPresent) owners_.erase(owner);
}

bool LockTable::Holds(LockOwner owner, LockKey key) const {
  const auto found = locks_.find(key);
  return found != locks_.end() && std::ranges::count(found->second.holders, owner) > 0;
}

LockOwner LockTable::HolderOf(LockKey key) const {
  const auto found = locks_.find(key);
  return found == locks_.end() ? LockOwner(0) : found->second.holders.front();
}

void LockTable::NoteCommit(LockKey key, Lsn lsn) {
  if (recent_.size() == kCommitsOfGeneration) {
    older_ = std::exchange(recent_, {});
    newest_forgotten_ = std::exchange(newest_of_older_, newest_);
  }
  newest_ = std::max(newest_, lsn);
  Lsn& last = recent_[key];
  last = std::max(last, lsn);
}

Lsn LockTable::LastCommitOf(LockKey key) const {
  for (const Commits* commits : {&recent_, &older_}) {
    if (const auto found = commits->find(key); found != commits->end()) return found->second;
  }
  return newest_forgotten_;
}

Lsn LockTable::LastCommit(LockRequest request) const {
  const Lsn alone = LastCommitOf(request.key);
  return request.is_shared ? alone : std::max(alone, LastCommitOf(SharedKey(request.key)));
}

}  // namespace sextant::sql
