// The part of RequestRun that runs a VACUUM which does not fit one transaction (large_vacuum.h).
#include <string>
#include <utility>

#include "common/base/byte_size.h"
#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/large_vacuum.h"
#include "compute-node/sql/request_run.h"
#include "compute-node/sql/sql_budget.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {
namespace {

std::string LackOfTempSpace(int rc) {
  return Text("VACUUM needs temporary space for a copy of the database, and has changed nothing: ",
              rc == kTempSpaceUsedUp
                  ? Text("raise --sql-temp-space, which is ", FormatByteSize(TempBudget().limit()))
                  : "free some on this node's disk, or set its TMPDIR to another folder");
}

}  // namespace

// It blocks its thread, as a statement does that waits for pages.
bool RequestRun::RunLargeVacuum(Attempt& attempt, Shown shown, Instant asked) {
  const absl::Duration limit = TimeLimit();
  const Instant begin = run::Now();
  const auto check_stopped = [&] {
    const bool is_late = limit > absl::ZeroDuration() && run::Now() - begin >= limit;
    return is_late || session_.is_cancelled() ? absl::CancelledError() : absl::OkStatus();
  };
  connection().file().SetPatience(wait_left_);
  {
    LargeVacuum vacuum(&connection());
    const int rc = vacuum.Copy([&](sqlite3_stmt* stmt) { session_.SetRunning(stmt, limit); });
    if (rc != SQLITE_OK) {
      FailWithSqlite(rc);
      if (rc == kTempSpaceUsedUp || rc == kTempDiskFull) error_->message = LackOfTempSpace(rc);
    } else if (const absl::Status status = vacuum.Install({timeout_, check_stopped});
               absl::IsCancelled(status)) {
      FailInterrupted({.code = absl::StatusCode::kCancelled, .sqlite_code = SQLITE_INTERRUPT});
    } else if (!status.ok()) {
      Error error = ErrorFromStatus(status, /*is_retriable=*/false);
      error.message = Text("VACUUM did not finish, and no row has changed: ", error.message);
      Fail(std::move(error));
    }
  }
  session_.ReleaseWriteLockIfDone();
  NoteTime(attempt, SQLITE_OK, /*is_done=*/false, asked, begin);
  if (error_.has_value()) return false;
  shows_data_ = true;
  if (shown == Shown::kYes) {
    results_.EndStatement(attempt.prepared.get(), /*changes=*/0, sqlite3_last_insert_rowid(db()),
                          connection().TakeWarning());
  }
  return true;
}

}  // namespace sextant::sql
