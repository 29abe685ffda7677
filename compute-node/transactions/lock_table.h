// LockTable: shared and exclusive locks, granted in the order of the requests. Core.
//
// No lock is ever taken away. A wait that would close a cycle is refused at once. The cycle may
// lead through row locks, named locks and the write lock, and through other shards.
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
  bool is_named = false;  // it outlasts its owner's transactions

  bool operator==(const LockRequest&) const = default;
};

class LockTable {
 public:
  enum class Verdict : uint8_t {
    kGranted,
    kWaiting,
    kDeadlock,       // the owner must roll its transaction back
    kNamedDeadlock,  // of named locks alone, which no rollback releases
  };
  // Who else waits for an owner while it waits.
  enum class Waiter : uint8_t {
    kPlain,
    kHoldsWriteLock,  // all that wait for the write lock
    kSpansShards,     // perhaps all that went away before it
  };

  bool TryAcquire(LockOwner owner, LockRequest request);

  // --- An owner waits for one thing at a time, until EndWait.
  // One that shares a lock and wants it alone waits before the others. The holder of the write lock
  // cannot be replayed, so in a deadlock over rows another owner fails in its place.
  Verdict Acquire(LockOwner owner, LockRequest request, Waiter waiter = Waiter::kPlain);
  // The write lock itself is granted elsewhere.
  Verdict AwaitWriteLock(LockOwner owner);
  // kWaiting: it has not got the lock, and asks for it no longer.
  Verdict EndWait(LockOwner owner);
  bool IsWaiting(LockOwner owner) const;
  // The owners whose waits have been decided since the last call.
  std::vector<LockOwner> TakeWoken() { return std::exchange(woken_, {}); }
  // Whether a wait of an owner that spans shards would end in a deadlock. It asks before it yields
  // its write locks, so that no other member of the cycle can fail as well.
  bool WouldDeadlock(LockOwner owner, LockRequest request);
  // While it is set, the owner may wait on another shard. It goes away under the write lock.
  void SetAway(LockOwner owner, bool is_away);

  void Release(LockOwner owner, LockKey key);
  // All but its named locks pass to an owner that has none.
  void HandOver(LockOwner owner, LockOwner heir);
  // Releases all but its named locks. `commit`: its LSN, if it has committed a change.
  void EndTransaction(LockOwner owner, std::optional<Lsn> commit);

  // No commit above this LSN was made under a lock that conflicts with the request.
  Lsn LastCommit(LockRequest request) const;
  bool Holds(LockOwner owner, LockKey key) const;
  bool HoldsAny(LockOwner owner) const { return owners_.contains(owner); }  // but named locks
  // Of a named lock; 0: nobody holds it.
  LockOwner HolderOf(LockKey key) const;
  // The holders of the lock that the owner has asked for.
  std::vector<LockOwner> HoldersAhead(LockOwner owner) const;
  bool empty() const { return locks_.empty() && owners_.empty(); }

 private:
  static constexpr uint64_t kPresent = UINT64_MAX;

  struct Lock {
    absl::InlinedVector<LockOwner, 2> holders;
    bool is_shared = false;
    std::vector<LockOwner> waiters;
  };
  struct Owner {
    std::vector<LockKey> held;  // without the named locks
    std::optional<LockRequest> awaited;
    Waiter waiter = Waiter::kPlain;
    bool awaits_write_lock = false, is_victim = false;
    uint64_t away_since = kPresent;  // a value of `departures_`
  };
  using Commits = absl::flat_hash_map<LockKey, Lsn>;  // never iterated

  static bool Admits(const Lock& lock, LockOwner owner, LockRequest request);
  void Admit(Lock* lock, LockOwner owner, LockRequest request);
  void AdmitWaiters(LockKey key);
  void CancelWait(LockOwner owner);
  void Unlock(LockOwner owner, LockKey key);
  void ForgetIfIdle(LockOwner owner);
  std::vector<LockOwner> AwaitedBy(LockOwner owner) const;
  // The owners of a cycle, from the one that waits for `owner` back to `owner`; empty: there is
  // none.
  std::vector<LockOwner> FindCycle(LockOwner owner) const;
  void NoteCommit(LockKey key, Lsn lsn);
  Lsn LastCommitOf(LockKey key) const;

  absl::flat_hash_map<LockKey, Lock> locks_;  // never iterated
  std::map<LockOwner, Owner> owners_;
  LockOwner writer_;  // holds the write lock, and waits; 0: nobody does
  std::vector<LockOwner> woken_;
  uint64_t departures_ = 0;
  // Two generations are remembered, and of the rest only the newest LSN.
  Commits recent_, older_;
  Lsn newest_, newest_of_older_, newest_forgotten_;
};

}  // namespace sextant::sql
