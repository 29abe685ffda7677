// LockTable: shared and exclusive locks, granted in the order of the requests. Core.
//
// No lock is ever taken away. A wait that would close a cycle is refused at once. The cycle may
// lead through row locks, named locks and the write lock, and through other shards.
//
// Invariants: an exclusive lock has one holder; an owner waits for at most one thing, and is in the
// queue of a lock exactly while it waits for that lock; every lock in the table has a holder.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "common/log/lsn.h"
#include "compute-node/transactions/ids.h"

namespace sextant::sql {

struct LockRequest {
  LockKey key = 0;
  bool is_shared = false;
  bool is_named = false;  // A named lock (GET_LOCK) outlasts its owner's transactions.

  bool operator==(const LockRequest&) const = default;
};

class LockTable {
 public:
  enum class Verdict : uint8_t {
    kGranted,
    kWaiting,
    kDeadlock,       // The owner must roll its transaction back.
    kNamedDeadlock,  // The cycle has only named locks, which no rollback releases.
  };
  // The kind of a waiter tells the search for cycles which other owners wait for that waiter.
  enum class Waiter : uint8_t {
    kPlain,
    kHoldsWriteLock,  // Every owner that waits for the write lock waits for this one.
    kSpansShards,     // Owners that went away earlier may wait for this one on another shard.
  };

  bool TryAcquire(LockOwner owner, LockRequest request);

  // --- An owner waits for one thing at a time, until EndWait.
  // An owner that upgrades its shared lock goes to the front of the queue. The holder of the write
  // lock cannot be replayed, so in a deadlock over rows another owner fails in its place. An owner
  // with a ticket is spared if the rollback of one with a younger ticket breaks the cycle.
  Verdict Acquire(LockOwner owner, LockRequest request, Waiter waiter = Waiter::kPlain,
                  Ticket ticket = {});
  // The write lock itself is granted elsewhere.
  Verdict AwaitWriteLock(LockOwner owner);
  // Returns kWaiting if the owner has not got the lock. Its request is then withdrawn.
  Verdict EndWait(LockOwner owner);
  bool IsWaiting(LockOwner owner) const;
  // The owners whose waits have been decided since the last call.
  std::vector<LockOwner> TakeWoken() { return std::exchange(woken_, {}); }
  // Whether a wait of an owner that spans shards would end in a deadlock. The owner asks before it
  // yields its write locks, so that no other member of the cycle can fail as well.
  bool WouldDeadlock(LockOwner owner, LockRequest request);
  // An owner is away while it has yielded this shard's write lock, and may wait on another shard.
  // The owner goes away before it releases that lock, which thus orders the departures.
  void SetAway(LockOwner owner, bool is_away);

  void Release(LockOwner owner, LockKey key);
  // The owner's locks, except the named ones, pass to `heir`, which must have none.
  void HandOver(LockOwner owner, LockOwner heir);
  // Releases all but the owner's named locks. `commit` is set if the owner has committed a change.
  void EndTransaction(LockOwner owner, std::optional<Lsn> commit);

  // No commit above this LSN was made under a lock that conflicts with the request.
  Lsn LastCommit(LockRequest request) const;
  bool Holds(LockOwner owner, LockKey key) const;
  // Named locks do not count.
  bool HoldsAny(LockOwner owner) const { return owners_.contains(owner); }
  // Returns the holder of a named lock, or 0 if the lock is free.
  LockOwner HolderOf(LockKey key) const;
  // The holders of the lock that the owner has asked for.
  std::vector<LockOwner> HoldersAhead(LockOwner owner) const;
  bool empty() const { return locks_.empty() && owners_.empty(); }

 private:
  static constexpr uint64_t kPresent = UINT64_MAX;  // An owner with this `away_since` is not away.

  struct Lock {
    absl::InlinedVector<LockOwner, 2> holders;
    bool is_shared = false;
    std::vector<LockOwner> waiters;
  };
  struct Owner {
    std::vector<LockKey> held;  // Named locks are not listed.
    std::optional<LockRequest> awaited;
    Waiter waiter = Waiter::kPlain;
    Ticket ticket;  // This belongs to the wait for `awaited`, and ends with it.
    bool awaits_write_lock = false;
    bool is_victim = false;          // The wait was cancelled in favour of another owner.
    uint64_t away_since = kPresent;  // a value of `departures_`
  };
  // The hash maps are never iterated, so their order cannot make a simulation differ.
  using Commits = absl::flat_hash_map<LockKey, Lsn>;

  static bool Admits(const Lock& lock, LockOwner owner, LockRequest request);
  void Admit(Lock* lock, LockOwner owner, LockRequest request);
  void AdmitWaiters(LockKey key);
  void CancelWait(LockOwner owner);
  void Unlock(LockOwner owner, LockKey key);
  void ForgetIfIdle(LockOwner owner);
  std::vector<LockOwner> AwaitedBy(LockOwner owner) const;
  // Returns the owners of a cycle, or none. The first waits for `owner`, each further one waits for
  // the one before it, and the last is `owner`.
  std::vector<LockOwner> FindCycle(LockOwner owner) const;
  LockOwner ChooseVictim(const std::vector<LockOwner>& cycle) const;
  void NoteCommit(LockKey key, Lsn lsn);
  Lsn LastCommitOf(LockKey key) const;

  absl::flat_hash_map<LockKey, Lock> locks_;
  std::map<LockOwner, Owner> owners_;
  LockOwner writer_;  // This is the holder of the write lock while it waits for a lock, or else 0.
  std::vector<LockOwner> woken_;
  uint64_t departures_ = 0;
  // The last commit of each key is kept for two generations. Older keys count as committed at
  // `newest_forgotten_`, which can cause a needless catch-up but never hides a commit.
  Commits recent_, older_;
  Lsn newest_, newest_of_older_, newest_forgotten_;
};

}  // namespace sextant::sql
