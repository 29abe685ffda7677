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
  // Also forgets the last miss.
  virtual void SetOnMiss(OnMiss /*on_miss*/) {}
  // Whether a read has failed that way. Commits then fail too.
  virtual bool has_missed() const { return false; }
  // The time of the first few waits for a page since the last call.
  virtual absl::Duration TakeReadTime() { return absl::ZeroDuration(); }
  // The costs since the last call.
  virtual PageCosts TakePageCosts() { return {}; }

  // --- for reads that fail
  // A failed read rolls the transaction back, even in a query whose failure is ignored or that
  // tries again, as R-Tree does. So all later reads and commits fail too, until the outermost of
  // these scopes ends.
  class FailureScope {
   public:
    explicit FailureScope(SessionFile& file) : file_(file) {
      if (file_.failure_scopes_++ == 0) file_.failed_read_ = absl::OkStatus();
    }
    ~FailureScope() { --file_.failure_scopes_; }
    FailureScope(const FailureScope&) = delete;
    FailureScope& operator=(const FailureScope&) = delete;

   private:
    SessionFile& file_;
  };
  // TakeError() gives the reason, and resets this outside a scope.
  bool has_failed_read() const { return !failed_read_.ok(); }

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

 protected:
  int failure_scopes_ = 0;
  absl::Status failed_read_;

 private:
  compute::WriteProgress* progress_ = nullptr;
  compute::WriteProgress unwatched_;
};

}  // namespace sextant::sql
