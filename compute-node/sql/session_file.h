// SessionFile: what a session needs of the database behind its connection, whatever that is.
//
// Two kinds: a volume's (volume_file.h), where SQLite's own file calls mark transactions; and a
// plain SQLite file's (binlog-mode/engine), which needs to see each statement. Positions
// are LSNs there and transaction numbers here; a session only compares them.
//
// Thread-safety: none; a connection is used by one thread at a time.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/log/lsn.h"
#include "compute-node/sql/read_failure.h"
#include "compute-node/sql/statement_watch.h"
#include "compute-node/volume/write_progress.h"
#include "sql/text/statement_kind.h"

namespace sextant::sql {

class SessionFile {
 public:
  virtual ~SessionFile() = default;

  // While set, transactions start at the newest state and may write; without it writing is refused.
  virtual void SetHoldsWriteLock(bool holds) = 0;
  // Where work on this file is reported. A session sets the write lock's while it holds the lock,
  // and null afterwards.
  compute::WriteProgress& progress() { return progress_ != nullptr ? *progress_ : unwatched_; }
  void SetProgress(compute::WriteProgress* progress) { progress_ = progress; }
  // The newest position that this connection read at or committed: its token, and what a reply
  // waits for. It never reads below it again, until it is set for another user of the connection.
  virtual Lsn position() const = 0;
  virtual void SetPosition(Lsn position) = 0;
  void RaisePosition(Lsn least) { SetPosition(std::max(position(), least)); }
  virtual Lsn last_commit() const = 0;
  // What the open transaction keeps from being collected; nullopt: nothing. From any thread.
  virtual std::optional<Lsn> held_snapshot() const { return std::nullopt; }
  // The client has taken many rows, so the age of that snapshot starts again.
  virtual void RenewSnapshot() {}
  // It kept that for too long, and can read no more: it is to be rolled back.
  virtual bool is_snapshot_ended() const { return false; }
  // Time travel: from now on transactions read the newest commit at or below `lsn`, or durable at
  // `time` (one of the two), which is returned; until ReadNewest(). Only outside a transaction.
  // OUT_OF_RANGE: too old, or not there yet.
  virtual absl::StatusOr<Lsn> ReadAsOf(std::optional<Lsn> /*lsn*/,
                                       std::optional<absl::Time> /*time*/) {
    return absl::OutOfRangeError("this database keeps no past states: read the newest");
  }
  virtual void ReadNewest() {}
  // How long what follows may wait for a page that is not here.
  virtual void SetPatience(absl::Duration) {}
  // Why the last call failed, once; OK when nothing failed since.
  virtual absl::Status TakeError() = 0;

  // What SQLite said of the last statement that failed, where it has been asked other things since;
  // empty: it still says so.
  virtual std::string TakeMessage() { return {}; }

  // Whether PRAGMAs without an effect get their answer (pragma_policy.h) from this file; without it
  // they give no row.
  virtual bool answers_pragmas() const { return false; }

  // --- for requests that wait for a page outside SQLite, and then run again
  // What a read does when its page is not in memory.
  enum class OnMiss {
    kWait,
    kFail,
    kFailUnderLock,  // while the write lock is held, and little work would be lost
  };
  virtual void SetOnMiss(OnMiss /*on_miss*/) {}
  // The time of the first few waits for a page since the last call.
  virtual absl::Duration TakeReadTime() { return absl::ZeroDuration(); }
  // The costs since the last call.
  virtual PageCosts TakePageCosts() { return {}; }

  ReadFailure& read_failure() { return read_failure_; }

  // --- around each statement
  // Before it is stepped. An error: it must not be.
  virtual absl::Status BeginStatement(sqlite3_stmt*, const StatementKind&) {
    return absl::OkStatus();
  }
  // After it was reset; `*rc` is what that said, and may be changed, as by a commit that follows.
  // `is_abandoned`: nobody wants it any more; what it did by itself must not be committed. An
  // error: what it did cannot stand, whatever `*rc` says.
  virtual absl::Status EndStatement(sqlite3_stmt*, bool /*is_abandoned*/, int* /*rc*/) {
    return absl::OkStatus();
  }
  // Whether the open transaction is the running statement's alone, and ends with it.
  virtual bool is_statement_alone() const { return false; }
  // As sqlite3_set_authorizer: whether SQL may do this; false leaves its reason for TakeError().
  virtual bool MayDo(int /*action*/, const char* /*first*/, const char* /*second*/,
                     const char* /*database*/) {
    return true;
  }

 private:
  compute::WriteProgress* progress_ = nullptr;
  compute::WriteProgress unwatched_;
  ReadFailure read_failure_;
};

}  // namespace sextant::sql
