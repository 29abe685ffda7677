// Rerun: why work runs again. Its client notices nothing of that.
//
// Whoever finds such a reason gives it to RequestContext::RunAgain, and returns. The loop that owns
// the reason takes it, undoes what was done, and repeats it. docs/design/architecture.md lists the
// loops.
#pragma once

#include <cstdint>

namespace sextant::sql {

enum class Rerun : uint8_t {
  // --- The request, in RequestRun::RunQuickRead or RunRestartableWrite
  kMissedPage,
  kNeedsWorker,  // It was tried on the thread that brought it, where nothing may wait.

  // --- The transaction, in RequestRun::RunAll or RunAtomic
  kGaveWay,  // It held the write lock, and has rolled back to wait for a row lock.

  // --- The statement, in StatementRunner::Run
  kNewerRows,     // A row was locked by another, or has changed since the snapshot.
  kDroppedRows,   // It has all its locks now, so this time its rows may be sent.
  kSpilled,       // It has outgrown SQLite's cache, and has taken the write lock.
  kBackPressure,  // Its commit had to wait for the log, or for the write lock.
};

constexpr bool IsOfStatement(Rerun why) { return why >= Rerun::kNewerRows; }

}  // namespace sextant::sql
