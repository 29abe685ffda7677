// RowLockTable: shared and exclusive locks on rows, granted in the order of the requests. Core.
//
// The locks are advisory. They make conflicts rare, and the replay at COMMIT alone decides whether
// a transaction is valid. So a lock may be refused or taken away at any time.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/log/lsn.h"
#include "compute-node/transactions/ids.h"

namespace sextant::sql {

enum class LockMode { kShared, kExclusive };

class RowLockTable {
 public:
  // Holders who let others wait for so long lose their locks.
  static constexpr absl::Duration kPatience = absl::Seconds(1);
  // A statement or a commit locks at most so many rows.
  static constexpr size_t kMaxRows = 256;

  enum class Verdict { kGranted, kWaiting, kWouldDeadlock };

  // A transaction waits for one lock at a time. One that shares a lock and wants it alone waits
  // before the others.
  Verdict Acquire(TransactionId owner, RowKey key, LockMode mode, Instant now);
  bool IsWaiting(TransactionId owner) const;
  void CancelWait(TransactionId owner, Instant now);
  // `waiter` has waited for kPatience. Unless the lock has changed hands in that time, its holders
  // lose all their locks.
  void Preempt(TransactionId waiter, Instant now);
  // Ends its wait, and releases all its locks.
  void Release(TransactionId owner, Instant now);
  // The transactions whose waits have ended with a grant since the last call.
  std::vector<TransactionId> TakeGranted() { return std::exchange(granted_, {}); }

  bool IsHeldByOthers(TransactionId owner, RowKey key) const;
  bool empty() const { return locks_.empty() && owners_.empty(); }

  // The commit at `lsn` changed these rows. Only recent commits are remembered.
  void NoteCommit(std::span<const RowKey> keys, Lsn lsn);
  Lsn LastCommit(RowKey key) const;

 private:
  struct Waiter {
    TransactionId owner;
    LockMode mode;
  };
  struct Lock {
    absl::InlinedVector<TransactionId, 2> holders;
    LockMode mode = LockMode::kShared;
    Instant granted_at;
    std::vector<Waiter> waiters;
  };
  struct Owner {
    std::vector<RowKey> held;
    std::optional<RowKey> awaited;
  };

  static bool Admits(const Lock& lock, const Waiter& waiter);
  void Admit(RowKey key, Lock* lock, const Waiter& waiter, Instant now);
  void AdmitWaiters(RowKey key, Instant now);
  void ReleaseHeld(TransactionId owner, Instant now);
  bool WouldDeadlock(TransactionId owner, RowKey key) const;

  absl::flat_hash_map<RowKey, Lock> locks_;  // never iterated
  std::map<TransactionId, Owner> owners_;
  std::vector<TransactionId> granted_;
  std::vector<std::pair<RowKey, Lsn>> commits_;  // by key, modulo its size
};

}  // namespace sextant::sql
