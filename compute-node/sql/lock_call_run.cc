// See lock_call_run.h.
#include "compute-node/sql/lock_call_run.h"

#include <optional>

#include "common/base/text.h"
#include "compute-node/sql/write_access.h"

namespace sextant::sql {
namespace {

// For every function but GET_LOCK().
std::optional<int64_t> LockResult(const LockCall& call, NamedLocks::Owner owner,
                                  NamedLocks* locks) {
  switch (call.function) {
    case LockCall::kRelease:
      return locks->Release(owner, call.name);
    case LockCall::kReleaseAll:
      return locks->ReleaseAll(owner);
    case LockCall::kIsFree:
      return locks->HolderOf(call.name).has_value() ? 0 : 1;
    default:
      return locks->HolderOf(call.name);
  }
}

// False: the time is up, or the error is set.
Task<bool> TakeNamedLock(RequestContext& context, const LockCall& call) {
  using Try = NamedLocks::Attempt;
  Session& session = context.session();
  NamedLocks& locks = context.executor().named_locks();
  const absl::Duration timeout =
      call.timeout_ms < 0 ? absl::InfiniteDuration() : absl::Milliseconds(call.timeout_ms);
  const Instant start = run::Now();
  context.ResetBackOff();
  Try tried = locks.TryTake(&session, call.client_id, call.name);
  while (tried == Try::kBusy && !session.is_cancelled() && run::Now() - start < timeout) {
    context.SetWaitLeft(absl::InfiniteDuration());  // the call has its own timeout
    co_await context.BackOff();
    context.SetWaitLeft(context.request().timeout);
    tried = locks.TryTake(&session, call.client_id, call.name);
  }
  locks.StopWaiting(&session);
  if (tried == Try::kTaken) co_return true;
  if (tried == Try::kBusy) co_return session.is_cancelled() && context.FailCancelled();
  if (tried == Try::kTooMany) {
    co_return context.Check(absl::ResourceExhaustedError(
        Text("a session may hold ", NamedLocks::kMaxLocksOfOwner, " named locks: release some")));
  }
  co_return context.Fail({.code = absl::StatusCode::kInvalidArgument,
                          .message = "Deadlock found when trying to get user-level lock: release "
                                     "your named locks, then retry",
                          .mysql_number = 3058});
}

}  // namespace

Task<bool> CallNamedLock(RequestContext& context, const LockCall& call, Value* result) {
  Session& session = context.session();
  if (context.options().is_read_only) co_return context.Fail(NotTheWriter(context.options()));
  if (!context.Check(session.rules().CheckNotRolledBack())) co_return false;
  NamedLocks& locks = context.executor().named_locks();
  if (call.function == LockCall::kGet) {
    const bool is_taken = co_await TakeNamedLock(context, call);
    *result = int64_t{is_taken};
  } else if (const std::optional<int64_t> number = LockResult(call, &session, &locks)) {
    *result = *number;
  }
  session.SetHasNamedLocks(locks.HoldsAny(&session));
  co_return !context.error().has_value();
}

}  // namespace sextant::sql
