// See read_failure.h.
#include "compute-node/sql/read_failure.h"

#include <sqlite3.h>

namespace sextant::sql {

int ReadErrorCode(const absl::Status& why) {
  if (absl::IsInvalidArgument(why)) return SQLITE_NOTADB;
  return absl::IsDataLoss(why) ? SQLITE_IOERR_DATA : SQLITE_IOERR_READ;
}

bool IsFileFailure(int sqlite_code) {
  const int code = sqlite_code & 0xff;
  return code == SQLITE_IOERR || code == SQLITE_FULL || code == SQLITE_BUSY ||
         code == SQLITE_NOTADB;
}

int ReadFailure::Fail(absl::Status why) {
  why_ = std::move(why);
  return choose_code_(ReadErrorCode(why_));
}

absl::Status ReadFailure::NoteMiss(PageNo page) {
  missed_ = missed_.value_or(page);
  return why_ = absl::DeadlineExceededError("a page was not in memory");
}

// An interrupt has a cause of its own. Any other outcome has only followed from the failed read: an
// integrity check succeeds, for example, and calls the pages damaged.
int ReadFailure::Explain(int sqlite_code) const {
  const bool stands = why_.ok() || IsFileFailure(sqlite_code) || sqlite_code == SQLITE_INTERRUPT;
  return stands ? sqlite_code : ReadErrorCode(why_);
}

absl::Status ReadFailure::Take() {
  absl::Status why = why_;
  if (scopes_ == 0) Clear();
  return why;
}

void ReadFailure::Clear() {
  why_ = absl::OkStatus();
  missed_ = std::nullopt;
}

}  // namespace sextant::sql
