// SessionLocks: one session's part in the lock table: the locks of its transaction, MySQL's named
// locks, and its waits. All locks are in the writer's memory, so they are the same for the clients
// of all edges, and a failover ends them together with their sessions.
//
// Thread-safety: none, but for owner().
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>

#include "absl/time/time.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/rows/coordinator.h"
#include "sql/request/lock_call.h"

namespace sextant::sql {

class RequestContext;

class SessionLocks {
 public:
  using Verdict = LockTable::Verdict;

  explicit SessionLocks(TransactionCoordinator* coordinator)
      : coordinator_(*coordinator), owner_(coordinator->NewOwner()) {}

  LockOwner owner() const { return owner_; }
  // The machines, for the open transaction. It counts among their users from now on.
  TransactionCoordinator::Access Join();
  bool has_joined() const { return has_joined_; }
  // The open transaction has a definition (coordinator.h). HandOver passes its end on.
  void NoteDefinition();
  void EndDefinition(Lsn head);
  // `commit`: as in LockTable.
  void EndTransaction(std::optional<Lsn> commit);
  // The transaction's locks last until the result is called, once, with the LSN of its commit.
  std::function<void(Lsn)> HandOver();

  // Takes the requests off the front as long as they are granted at once. Returns the newest LSN at
  // which one of those was in use by a commit.
  Lsn TakeFree(std::span<const LockRequest>* requests);
  // kWaiting: `limit` has passed, or the session is stopped.
  Task<Verdict> Await(RequestContext& context, LockRequest request, LockTable::Waiter waiter,
                      absl::Duration limit, Ticket ticket = {});
  // Around a wait for the write lock. Either returns false if that wait is part of a deadlock.
  bool BeginWriteLockWait();
  void OnDeadlock(std::function<void()> wake);
  bool EndWriteLockWait();

  Task<bool> CallNamed(RequestContext& context, const LockCall& call, Value* result);
  bool has_named() const { return !named_.empty(); }
  // Returns how often they were taken.
  int64_t ReleaseNamed();

 private:
  Task<bool> TakeNamed(RequestContext& context, const LockCall& call);
  bool holds_any() const { return has_joined_ || has_named(); }
  void WhenDecided(std::function<void()> wake);
  Verdict EndWait();

  TransactionCoordinator& coordinator_;
  const LockOwner owner_;
  bool has_joined_ = false, has_definition_ = false;
  std::map<LockKey, int64_t> named_;  // how often each was taken
};

// Rolls the transaction back, and tells its client why.
bool FailDeadlock(RequestContext& context);

}  // namespace sextant::sql
