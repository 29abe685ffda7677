// StatementRunner: runs statements on a session in order, prints their rows, reports their errors.
//
// Many autocommit statements travel in one request, which is not atomic: each commits by itself,
// and the server stops at the first error. The runner reports that one and sends the rest again, so
// that statements run exactly as if sent one by one. While a group is under way the next one is
// collected. The session follows the writer by itself (client/); a transaction that is lost or that
// the server has ended, a transient error in a transaction, a commit of unknown outcome, or no node
// at all stops the runner, because later statements may depend on what was not done.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/sql/row_printer.h"
#include "cli/sql/wait_line.h"
#include "client/sql_calls.h"

namespace sextant::cli {

struct RunOptions {
  PrintOptions print;
  bool bail = true;         // a script stops at its first error
  bool show_lsn = false;    // after each statement: its commit LSN, on the error stream
  bool show_time = false;   // after each statement: how long it took, on the output stream
  bool is_typed = false;    // at the prompt, where the user decides what becomes of a transaction
  uint32_t timeout_ms = 0;  // 0: the server's default
  uint64_t as_of_lsn = 0;   // 0: now
  int64_t as_of_time_us = 0;
  // A group never mixes queries with statements for the writer, which would answer all of them.
  bool separates_reads = false;
  size_t group_statements = 256;
  size_t group_bytes = 256 * 1024;
};

struct RunCounters {
  uint64_t statements = 0;  // done, with success or error
  uint64_t errors = 0;
};

// What one statement was.
struct QueuedStatement {
  v1::SqlStatement sql;
  std::string place;  // for messages: "near line 3"; may be empty
  // Called once it is done. May be empty.
  std::function<void()> on_done;
  // Of one that does the work of several, and nothing where it fails: makes those, which then run
  // in its place. May be empty.
  std::function<std::vector<QueuedStatement>(v1::SqlStatement)> take_apart;
};

class StatementRunner {
 public:
  // `connect` makes the session, when it is first needed. `out` and `err` outlive the runner.
  using Connect = std::function<absl::StatusOr<std::unique_ptr<client::SqlCalls>>()>;
  StatementRunner(Connect connect, RunOptions* options, std::ostream* out, std::ostream* err);
  ~StatementRunner();

  // Queues a statement; it runs when its group is full, or at Flush().
  void Add(QueuedStatement statement);
  // Runs everything queued, waits for it and shows what it printed.
  void Flush();

  // True once nothing more may run: an error under `bail`, an unknown outcome, no session.
  bool is_stopped() const { return is_stopped_; }
  // After an error that the caller has reported: stops a script under `bail`.
  void NoteError();
  // Makes a stopped runner usable again (the interactive shell goes on after anything).
  void Resume();
  // OK, or the worst that happened: what the exit code is made of.
  const absl::Status& worst() const { return worst_; }
  const RunCounters& counters() const { return counters_; }
  bool in_transaction() const { return in_transaction_; }

  // Called after each group, for a progress display.
  void set_on_progress(std::function<void(const RunCounters&)> on_progress) {
    on_progress_ = std::move(on_progress);
  }
  // Where rows go from now on.
  void set_out(std::ostream* out) { out_ = out; }

  // Ends what runs, be it one statement or a command that asks many. False: it was already told to,
  // and goes on. From any thread.
  bool Interrupt();

  // For the shell's own queries: runs one statement and hands over its rows instead of printing
  // them.
  absl::Status Query(const std::string& sql, const std::vector<std::string>& text_parameters = {},
                     const std::function<void(const v1::Row&)>& on_row = nullptr);

 private:
  struct Group {
    std::vector<QueuedStatement> statements;
    size_t bytes = 0;
  };
  absl::Status EnsureSession();
  // Starts a request, with what the options ask of all of them.
  void Start(v1::SqlRequest request);
  absl::Status Receive(v1::SqlResponse* response);
  void SendCollected();
  void Send(Group group);
  void Wait();
  void Finish();  // Flush() without showing anything yet
  // Reads the responses of the group under way; `error` is set if one of its statements failed.
  absl::Status ReadResponses(std::optional<v1::SqlError>* error);
  void PrintResults(const v1::SqlResponse& response);
  void BeginResult(const v1::SqlStatement& statement, const v1::StatementResult& result);
  void HandleError(const v1::SqlError& error);
  // Stops, and rolls back a script's transaction, whose COMMIT would commit only a part of it.
  void StopTransaction();
  void CountDone(size_t count);
  void ReportError(const QueuedStatement& statement, const v1::SqlError& error);
  void HandleLostSession(const absl::Status& status);
  void Report(const QueuedStatement* statement, const std::string& message);
  void Worsen(const absl::Status& status);

  const Connect connect_;
  RunOptions* const options_;
  std::ostream* out_;
  std::ostream* const err_;
  std::unique_ptr<client::SqlCalls> session_;
  std::optional<WaitLine> wait_line_;  // only on a terminal; its thread uses session_
  bool is_answer_begun_ = false;
  std::mutex interrupt_mutex_;
  bool is_interrupted_ = false;  // until Resume(); guarded by interrupt_mutex_
  Group collecting_;
  Group under_way_;
  bool is_under_way_ = false;
  size_t results_begun_ = 0;             // in the group under way: one for each statement
  std::unique_ptr<RowPrinter> printer_;  // of a result that is not complete yet
  bool is_stopped_ = false;
  bool in_transaction_ = false;
  bool is_transaction_over_ = false;  // by another's doing, in the group that was answered last
  uint64_t last_lsn_ = 0;
  absl::Status worst_;
  RunCounters counters_;
  std::function<void(const RunCounters&)> on_progress_;
};

}  // namespace sextant::cli
