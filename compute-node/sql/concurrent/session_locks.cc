// See session_locks.h.
#include "compute-node/sql/concurrent/session_locks.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/write_access.h"

namespace sextant::sql {
namespace {

constexpr size_t kMaxNamedLocks = 10'000;

LockKey KeyOfName(std::string_view name) { return KeyIn(kDatabaseKey + 1, name); }

}  // namespace

bool FailDeadlock(RequestContext& context) {
  return context.FailConflict("it waited for a transaction that waited for it (a deadlock)");
}

TransactionCoordinator::Access SessionLocks::Join() {
  if (!std::exchange(has_joined_, true)) ++coordinator_.access()->transactions;
  return coordinator_.access();
}

void SessionLocks::NoteDefinition() {
  if (!std::exchange(has_definition_, true)) coordinator_.BeginDefinition();
}

void SessionLocks::EndDefinition(Lsn head) {
  if (std::exchange(has_definition_, false)) coordinator_.EndDefinition(head);
}

void SessionLocks::EndTransaction(std::optional<Lsn> commit) {
  if (std::exchange(has_joined_, false)) coordinator_.EndTransaction(owner_, commit);
}

std::function<void(Lsn)> SessionLocks::HandOver() {
  const LockOwner heir = coordinator_.NewOwner();
  const auto machines = Join();
  machines->locks.HandOver(owner_, heir);
  ++machines->transactions;
  return [coordinator = coordinator_.shared_from_this(), heir,
          has_definition = std::exchange(has_definition_, false)](Lsn commit) {
    if (has_definition) coordinator->EndDefinition(commit);
    coordinator->EndTransaction(heir, commit);
  };
}

Lsn SessionLocks::TakeFree(std::span<const LockRequest>* requests) {
  Lsn last_commit;
  if (requests->empty()) return last_commit;
  const auto machines = Join();
  for (; !requests->empty() && machines->locks.TryAcquire(owner_, requests->front());
       *requests = requests->subspan(1)) {
    last_commit = std::max(last_commit, machines->locks.LastCommit(requests->front()));
  }
  return last_commit;
}

Task<LockTable::Verdict> SessionLocks::Await(RequestContext& context, LockRequest request,
                                             LockTable::Waiter waiter, absl::Duration limit,
                                             Ticket ticket) {
  if (!request.is_named) Join();
  const Verdict verdict = coordinator_.access()->locks.Acquire(owner_, request, waiter, ticket);
  if (verdict != Verdict::kWaiting) co_return verdict;
  // A commit that follows keeps the request's whole time.
  const absl::Duration wait_left = context.wait_left();
  run::WorkerPool& pool = context.pool();
  // The holder of a row may have the write lock, or wait for it. A named lock has an explicit
  // timeout, and only a timeout ends a deadlock across shards.
  const bool is_extended = !request.is_named && waiter != LockTable::Waiter::kSpansShards;
  const Instant deadline = run::Now() + limit;
  const absl::Duration excused_before = context.excused_time();
  absl::Duration excused;
  std::atomic<size_t>& waiters = context.executor().lock_waiters().of_rows;
  // A further waiter would take the session of a reader.
  if (!request.is_named && waiters >= context.options().max_sessions) co_return EndWait();
  if (!request.is_named) ++waiters;
  for (bool waits = true; waits;) {
    Task<absl::Status> woken = context.Await<absl::Status>(
        [this, &pool, limit](absl::Duration /*patience*/,
                             const std::function<void(absl::Status)>& done) {
          const auto wake = [done] { done(absl::OkStatus()); };
          if (limit != absl::InfiniteDuration()) pool.After(limit, wake);
          WhenDecided(wake);
        },
        &pool, /*is_interruptible=*/true);
    (co_await woken).IgnoreError();
    if (!is_extended) break;
    excused = context.excused_time() - excused_before;
    limit = (deadline + excused) - run::Now();
    waits = limit > absl::ZeroDuration() && !context.session().is_cancelled() &&
            coordinator_.access()->locks.IsWaiting(owner_);
  }
  if (!request.is_named) --waiters;
  context.CountRowLockWait(-excused);  // The caller counts the whole wait.
  context.SetWaitLeft(wait_left);
  co_return EndWait();
}

void SessionLocks::WhenDecided(std::function<void()> wake) {
  if (const auto machines = coordinator_.access(); machines->locks.IsWaiting(owner_)) {
    machines->wakes[owner_] = std::move(wake);
    return;
  }
  wake();
}

LockTable::Verdict SessionLocks::EndWait() {
  const auto machines = coordinator_.access();
  machines->wakes.erase(owner_);
  return machines->locks.EndWait(owner_);
}

// Nobody waits for a session that holds nothing.
bool SessionLocks::BeginWriteLockWait() {
  return !holds_any() || coordinator_.access()->locks.AwaitWriteLock(owner_) == Verdict::kWaiting;
}

void SessionLocks::OnDeadlock(std::function<void()> wake) {
  if (holds_any()) WhenDecided(std::move(wake));
}

bool SessionLocks::EndWriteLockWait() { return !holds_any() || EndWait() != Verdict::kDeadlock; }

Task<bool> SessionLocks::CallNamed(RequestContext& context, const LockCall& call, Value* result) {
  if (context.options().is_read_only) co_return context.Fail(NotTheWriter(context.options()));
  if (!context.Check(context.session().rules().CheckNotRolledBack())) co_return false;
  if (call.function == LockCall::kGet) {
    const bool is_taken = co_await TakeNamed(context, call);
    *result = int64_t{is_taken};
    co_return !context.error().has_value();
  }
  if (call.function == LockCall::kReleaseAll) {
    *result = ReleaseNamed();
    co_return true;
  }
  const LockKey key = KeyOfName(call.name);
  const auto machines = coordinator_.access();
  const LockOwner holder = machines->locks.HolderOf(key);
  if (call.function == LockCall::kIsFree) {
    *result = int64_t{holder == LockOwner(0)};
  } else if (holder != LockOwner(0)) {
    *result = call.function == LockCall::kIsUsed ? machines->client_ids.at(holder)
                                                 : int64_t{holder == owner_};
  }
  if (call.function == LockCall::kRelease && holder == owner_ && --named_.at(key) == 0) {
    machines->locks.Release(owner_, key);
    named_.erase(key);
    if (named_.empty()) machines->client_ids.erase(owner_);
  }
  co_return true;
}

// False: the time is up, or the error is set.
Task<bool> SessionLocks::TakeNamed(RequestContext& context, const LockCall& call) {
  const LockRequest request{.key = KeyOfName(call.name), .is_named = true};
  if (named_.size() == kMaxNamedLocks && !named_.contains(request.key)) {
    co_return context.Check(absl::ResourceExhaustedError(
        Text("a session may hold ", kMaxNamedLocks, " named locks: release some")));
  }
  coordinator_.access()->client_ids[owner_] = call.client_id;
  Verdict verdict = Verdict::kWaiting;
  if (call.timeout_ms != 0) {
    const auto waiter = context.session().holds_write_lock() ? LockTable::Waiter::kHoldsWriteLock
                                                             : LockTable::Waiter::kPlain;
    verdict = co_await Await(
        context, request, waiter,
        call.timeout_ms < 0 ? absl::InfiniteDuration() : absl::Milliseconds(call.timeout_ms));
  } else {
    const auto machines = coordinator_.access();
    verdict = machines->locks.Acquire(owner_, request);
    if (verdict == Verdict::kWaiting) machines->locks.EndWait(owner_);
    if (verdict == Verdict::kDeadlock) verdict = Verdict::kWaiting;  // it has not waited
  }
  if (verdict == Verdict::kGranted) ++named_[request.key];
  if (named_.empty()) coordinator_.access()->client_ids.erase(owner_);
  if (verdict == Verdict::kGranted) co_return true;
  if (verdict == Verdict::kWaiting)
    co_return context.session().is_cancelled() && context.FailCancelled();
  if (verdict == Verdict::kDeadlock && context.session().in_transaction())
    co_return FailDeadlock(context);
  co_return context.Fail({.code = absl::StatusCode::kInvalidArgument,
                          .message = "Deadlock found when trying to get user-level lock: release "
                                     "your named locks, then retry",
                          .mysql_number = 3058});
}

int64_t SessionLocks::ReleaseNamed() {
  int64_t count = 0;
  if (named_.empty()) return count;
  const auto machines = coordinator_.access();
  for (const auto& [key, times] : std::exchange(named_, {})) {
    machines->locks.Release(owner_, key);
    count += times;
  }
  machines->client_ids.erase(owner_);
  return count;
}

}  // namespace sextant::sql
