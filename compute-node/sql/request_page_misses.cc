// The part of RequestRun that waits for a page without holding the write lock or a thread.
//
// SQLite cannot suspend a statement. So the read of a missing page fails, SQLite rolls back, and
// the request runs again when the page has come. A request that misses too often waits in SQLite.
#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"

namespace sextant::sql {
namespace {

// Enough for an interior page and a leaf, of a table and of one index.
constexpr int kMaxRestarts = 4;

bool IsWriteOfRows(const Statement& statement) { return statement.kind.changes_rows(); }

// Whether a rollback undoes all that the statement does.
bool IsUndone(const Statement& statement) {
  return !statement.is_script && (IsWriteOfRows(statement) || statement.kind.verb == Verb::kSelect);
}

}  // namespace

void RequestRun::SetOnMiss(VolumeFile::OnMiss on_miss) {
  if (VolumeFile* const file = connection().volume_file()) file->SetOnMiss(on_miss);
}

bool RequestRun::HasMissed() const {
  const VolumeFile* const file = connection().volume_file();
  return file != nullptr && file->missed().has_value();
}

absl::Duration RequestRun::TakeReadTime() {
  VolumeFile* const file = connection().volume_file();
  return file != nullptr ? file->TakeReadTime() : absl::ZeroDuration();
}

void RequestRun::BeginAnew() {
  error_.reset();
  results_.Clear();
  statement_index_ = 0;
  shows_data_ = false;
}

// After a miss the read goes on on the thread that brings the page, which saves waking a worker.
Task<void> RequestRun::RunQuickRead() {
  Next next = Next::kRunAgain;
  for (int restarts = 0; next == Next::kRunAgain; ++restarts) {
    BeginAnew();
    SetOnMiss(VolumeFile::OnMiss::kFail);
    co_await RunStatements();
    if (!HasMissed() || restarts == kMaxRestarts) break;
    next = co_await AwaitMissedPage(/*resume_on=*/nullptr);
  }
  session_.LeaveHere();
  if (next == Next::kFail || (!error_.has_value() && !HasMissed())) co_return;
  co_await GoTo{&pool()};
  BeginAnew();
  SetOnMiss(VolumeFile::OnMiss::kWait);
  co_await RunStatements();
}

// Such a request is a whole transaction, and sends nothing before it has committed. A router's
// request may be part of a larger one.
bool RequestRun::IsRestartableWrite() const {
  const std::vector<Statement>& statements = request_.statements;
  return (statements.size() == 1 || request_.is_atomic) &&
         std::ranges::any_of(statements, IsWriteOfRows) &&
         std::ranges::all_of(statements, IsUndone) && connection().volume_file() != nullptr &&
         !connection().in_transaction() && !connection().has_other_schemas() &&
         !session_.why_rolled_back().has_value() && !session_.addressed_to().has_value() &&
         !session_.holds_write_lock() && !request_.keeps_write_lock;
}

Task<void> RequestRun::RunRestartableWrite() {
  compute::WriteLock& write_lock = session_.executor().write_lock();
  const Connection::Writes writes = connection().writes();
  Next next = Next::kRunAgain;
  for (int restarts = 0; next != Next::kFail; ++restarts) {
    const bool may_restart = next == Next::kRunAgain && restarts < kMaxRestarts;
    BeginAnew();
    SetOnMiss(may_restart ? VolumeFile::OnMiss::kFailUnderLock : VolumeFile::OnMiss::kWait);
    co_await RunStatements();
    if (!HasMissed()) break;
    SEXTANT_CHECK(!first_commit_.has_value()) << "a statement committed after a page miss";
    session_.RollBack();
    connection().SetWrites(writes);
    write_lock.AddExpected(1);  // commits still wait for it, as they would behind the lock
    next = co_await AwaitMissedPage(&pool());
    write_lock.AddExpected(-1);
  }
}

Task<RequestRun::Next> RequestRun::AwaitMissedPage(run::WorkerPool* resume_on) {
  const Instant start = run::Now();
  Task<absl::Status> fetched = AwaitOrCancel<absl::Status>(
      [this](std::function<void(absl::Status)> done) {
        connection().volume_file()->FetchMissed(wait_left_, std::move(done));
      },
      resume_on, /*is_interruptible=*/true);
  const absl::Status status = co_await fetched;
  CountWait(start);
  if (status.ok()) co_return Next::kRunAgain;
  // A blocking read outlasts some early failures, such as a reader's change of writer.
  const bool is_early = wait_left_ > absl::ZeroDuration();
  if (is_early && !session_.is_cancelled()) co_return Next::kDone;
  BeginAnew();
  if (session_.is_cancelled()) {
    FailCancelled();
    co_return Next::kFail;
  }
  Error error =
      ErrorFromStatus(status, absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status));
  error.sqlite_code = absl::IsDataLoss(status) ? SQLITE_IOERR_DATA : SQLITE_IOERR_READ;
  Fail(std::move(error));
  co_return Next::kFail;
}

}  // namespace sextant::sql
