// Groups of statements on a session, one group under way at a time.
#include "cli/sql/statement_runner.h"

#include <sqlite3.h>
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "cli/sql/error_place.h"
#include "client/errors.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/rpc/pieces.h"
#include "sql/text/statement_kind.h"

namespace sextant::cli {
namespace {

// What a request cannot carry would end the session for all that follows.
absl::Status CheckSendable(const v1::SqlStatement& statement) {
  if (statement.sql().size() >= rpc::kMaxMessageBytes) {
    return absl::OutOfRangeError(
        Text("the statement is longer than ", rpc::kMaxMessageBytes >> 20,
             " MiB, not counting values longer than 1 KiB: use several statements"));
  }
  if (statement.ByteSizeLong() > rpc::kMaxPiecedBytes - 4096) {
    return absl::OutOfRangeError(Text("the statement and its values are longer than ",
                                      rpc::kMaxPiecedBytes >> 20, " MiB: use several statements"));
  }
  bool is_text = IsUtf8(statement.sql());
  for (const v1::SqlValue& value : statement.parameters())
    is_text = is_text && IsUtf8(value.text());
  if (is_text) return absl::OkStatus();
  return absl::OutOfRangeError("the statement is not valid UTF-8: write such bytes as x'...'");
}

bool RunsAtWriter(const v1::SqlStatement& statement) {
  return sql::Classify(statement.sql()).needs_writer || sql::AsksOwnWrites(statement.sql());
}

// The statement is not wrong: it has met a lock, a limit or a fault, or it was stopped.
bool IsTransient(const v1::SqlError& error) {
  using enum absl::StatusCode;
  constexpr absl::StatusCode kCodes[] = {kAborted, kCancelled, kDeadlineExceeded,
                                         kResourceExhausted, kUnavailable};
  return error.is_retriable() ||
         std::ranges::count(kCodes, static_cast<absl::StatusCode>(error.code())) > 0;
}

}  // namespace

StatementRunner::StatementRunner(Connect connect, RunOptions* options, std::ostream* out,
                                 std::ostream* err)
    : connect_(std::move(connect)), options_(options), out_(out), err_(err) {}

StatementRunner::~StatementRunner() = default;

absl::Status StatementRunner::EnsureSession() {
  if (session_ != nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(auto session, connect_());
  const std::lock_guard lock(interrupt_mutex_);
  session_ = std::move(session);
  if (err_ == &std::cerr && isatty(STDERR_FILENO) == 1) {
    wait_line_.emplace(err_, [this] { return DetailOfNode(session_->last_sent().address); });
  }
  return absl::OkStatus();
}

void StatementRunner::Start(v1::SqlRequest request) {
  request.set_timeout_ms(options_->timeout_ms);
  // An open transaction stays where it began.
  if (!in_transaction_) {
    request.set_as_of_lsn(options_->as_of_lsn);
    request.set_as_of_time_us(options_->as_of_time_us);
  }
  is_answer_begun_ = false;
  session_->Start(std::move(request));
}

absl::Status StatementRunner::Receive(v1::SqlResponse* response) {
  {
    const std::lock_guard lock(interrupt_mutex_);
    if (is_interrupted_) session_->Cancel();  // it came between two requests
  }
  // After the first response, rows or a pager may have the terminal.
  const bool shows_wait = !std::exchange(is_answer_begun_, true) && wait_line_.has_value();
  if (shows_wait) wait_line_->Begin();
  absl::Status status = session_->Receive(response);
  if (shows_wait) wait_line_->End();
  return status;
}

bool StatementRunner::Interrupt() {
  const std::lock_guard lock(interrupt_mutex_);
  const bool is_first = !is_interrupted_;
  is_interrupted_ = true;
  if (session_ != nullptr) session_->Cancel();
  return is_first;
}

void StatementRunner::Resume() {
  const std::lock_guard lock(interrupt_mutex_);
  is_interrupted_ = false;
  is_stopped_ = false;
}

void StatementRunner::Add(QueuedStatement statement) {
  if (is_stopped_) return;
  if (const absl::Status status = CheckSendable(statement.sql); !status.ok()) {
    Flush();
    Report(&statement, std::string(View(status.message())));
    Worsen(status);
    ++counters_.statements;
    return NoteError();
  }
  if (options_->separates_reads && !collecting_.statements.empty() &&
      RunsAtWriter(statement.sql) != RunsAtWriter(collecting_.statements.back().sql)) {
    SendCollected();
    if (is_stopped_) return;
  }
  collecting_.bytes += statement.sql.ByteSizeLong();
  collecting_.statements.push_back(std::move(statement));
  const bool one_by_one = options_->show_lsn || options_->show_time;
  if (one_by_one) {
    Flush();
  } else if (collecting_.statements.size() >= options_->group_statements ||
             collecting_.bytes >= options_->group_bytes) {
    SendCollected();
  }
}

void StatementRunner::SendCollected() {
  Wait();
  if (!is_stopped_) Send(std::move(collecting_));
  collecting_ = {};
}

void StatementRunner::Flush() {
  Finish();
  out_->flush();
}

void StatementRunner::Finish() {
  if (!collecting_.statements.empty()) SendCollected();
  Wait();
}

void StatementRunner::Send(Group group) {
  under_way_ = std::move(group);
  absl::Status status = EnsureSession();
  if (!status.ok()) {  // nothing was sent: no outcome is in doubt
    Report(nullptr, std::string(View(status.message())));
    Worsen(status);
    is_stopped_ = true;
    return;
  }
  v1::SqlRequest request;
  for (const QueuedStatement& statement : under_way_.statements) {
    *request.add_statements() = statement.sql;
  }
  Start(std::move(request));
  is_under_way_ = true;
}

void StatementRunner::Wait() {
  while (is_under_way_) {
    is_under_way_ = false;
    const absl::Time start = absl::Now();
    std::optional<v1::SqlError> error;
    const absl::Status status = ReadResponses(&error);
    if (!status.ok()) {
      HandleLostSession(status);
    } else if (error.has_value()) {
      HandleError(*error);
    } else {
      CountDone(under_way_.statements.size());
      if (options_->show_lsn) *err_ << "-- lsn " << last_lsn_ << std::endl;
    }
    if (options_->show_time) {
      *out_ << "Run Time: real "
            << absl::StrFormat("%.3f", absl::ToDoubleSeconds(absl::Now() - start)) << "\n";
    }
    if (on_progress_) on_progress_(counters_);
  }
}

absl::Status StatementRunner::ReadResponses(std::optional<v1::SqlError>* error) {
  v1::SqlResponse response;
  printer_ = nullptr;
  results_begun_ = 0;
  do {
    RETURN_IF_ERROR(Receive(&response));
    PrintResults(response);
    if (response.has_error()) *error = response.error();
  } while (!response.is_last());
  if (printer_ != nullptr) printer_->End();
  printer_ = nullptr;
  // ABORTED without a transaction: the COMMIT of one that the server had ended.
  is_transaction_over_ = response.is_rolled_back() ||
                         (in_transaction_ && !response.in_transaction() && error->has_value() &&
                          (*error)->code() == static_cast<uint32_t>(absl::StatusCode::kAborted));
  in_transaction_ = response.in_transaction();
  if (response.commit_lsn() != 0) last_lsn_ = response.commit_lsn();
  return absl::OkStatus();
}

void StatementRunner::PrintResults(const v1::SqlResponse& response) {
  for (const v1::StatementResult& result : response.results()) {
    if (!result.warning().empty()) *err_ << "Warning: " << result.warning() << std::endl;
    if (!result.is_continuation()) {
      if (printer_ != nullptr) printer_->End();
      const size_t index = results_begun_++;
      static const v1::SqlStatement none;
      BeginResult(index < under_way_.statements.size() ? under_way_.statements[index].sql : none,
                  result);
    }
    if (printer_ == nullptr) continue;
    for (const v1::Row& row : result.rows()) printer_->Row(row);
  }
}

void StatementRunner::BeginResult(const v1::SqlStatement& statement,
                                  const v1::StatementResult& result) {
  const PrintOptions& print = options_->print;
  const sql::StatementKind kind = sql::Classify(statement.sql());
  printer_ = nullptr;
  if (result.columns().empty()) {  // and no rows
    if (print.is_at_prompt && kind.changes_rows()) {
      *out_ << "(" << result.changes() << (result.changes() == 1 ? " row" : " rows")
            << " changed)\n";
    }
    return;
  }
  // EXPLAIN SHARDS has fewer columns, and is an ordinary table.
  const bool is_plan = kind.verb == sql::Verb::kExplain && result.columns_size() >= 4;
  if (print.explains && print.mode != "json" && is_plan) {
    printer_ = MakePlanPrinter(print, static_cast<size_t>(result.columns_size()), out_);
  } else if (auto printer = MakeRowPrinter(print, out_); printer.ok()) {
    printer_ = *std::move(printer);
  } else {
    printer_ = MakeTablePrinter(print, out_);
  }
  std::vector<std::string> names;
  for (const v1::ColumnInfo& column : result.columns()) names.push_back(column.name());
  printer_->Begin(names);
}

void StatementRunner::HandleError(const v1::SqlError& error) {
  std::vector<QueuedStatement>& statements = under_way_.statements;
  const size_t failed = std::min<size_t>(error.statement_index(), statements.size() - 1);
  const bool is_unknown = error.outcome() == v1::SqlError::UNKNOWN;
  // A COMMIT that fails may have ended its transaction.
  const bool breaks_transaction =
      IsTransient(error) &&
      (in_transaction_ || sql::Classify(statements[failed].sql.sql()).verb == sql::Verb::kCommit);
  const bool is_over = is_unknown || is_transaction_over_ || breaks_transaction;
  const bool is_taken_apart = statements[failed].take_apart && !is_over;
  CountDone(failed);
  std::vector<QueuedStatement> rest;
  if (is_taken_apart) {
    rest = statements[failed].take_apart(std::move(statements[failed].sql));
  } else {
    ReportError(statements[failed], error);
    ++counters_.statements;
  }
  std::move(statements.begin() + static_cast<long>(failed) + 1, statements.end(),
            std::back_inserter(rest));
  if (breaks_transaction && !is_transaction_over_) {
    StopTransaction();
  } else if (is_over) {
    is_stopped_ = true;
  } else if (!is_taken_apart) {
    NoteError();
  }
  if (!is_stopped_ && !rest.empty()) Send({std::move(rest)});
}

void StatementRunner::NoteError() {
  if (options_->bail && !options_->is_typed) StopTransaction();
}

void StatementRunner::StopTransaction() {
  if (std::exchange(is_stopped_, true) || !in_transaction_ || options_->is_typed) return;
  // If this fails, the session is lost, and the transaction with it.
  Query("ROLLBACK").IgnoreError();
  *err_ << "The script has stopped, and its open transaction is rolled back: retry the whole "
           "transaction"
        << std::endl;
}

// Of the group under way, the first `count`.
void StatementRunner::CountDone(size_t count) {
  counters_.statements += count;
  for (size_t i = 0; i < count; ++i) {
    if (under_way_.statements[i].on_done) under_way_.statements[i].on_done();
  }
}

void StatementRunner::ReportError(const QueuedStatement& statement, const v1::SqlError& error) {
  const bool is_unknown = error.outcome() == v1::SqlError::UNKNOWN;
  std::string message = error.message();
  if (is_unknown) message += " (outcome UNKNOWN)";  // the server has said the rest
  const std::optional<size_t> place = ErrorOffset(statement.sql.sql(), message);
  Report(&statement,
         place.has_value() ? Text(message, "\n", ShowPlace(statement.sql.sql(), *place)) : message);
  const auto code = static_cast<absl::StatusCode>(error.code());
  Worsen(is_unknown ? absl::DeadlineExceededError(message)
         // The statement was stopped, as by its time limit. Trying later does not help.
         : error.sqlite_code() == SQLITE_INTERRUPT ? absl::CancelledError(message)
         // Too late, and nothing was done: it may succeed later.
         : code == absl::StatusCode::kDeadlineExceeded ? absl::UnavailableError(message)
         // The statement was wrong, not the way this command was called.
         : code == absl::StatusCode::kInvalidArgument ? absl::UnknownError(message)
                                                      : absl::Status(code, message));
}

void StatementRunner::HandleLostSession(const absl::Status& status) {
  in_transaction_ = session_->in_transaction();
  const auto& statements = under_way_.statements;
  const bool is_in_doubt = client::IsOutcomeUnknown(status);
  std::string message(View(status.message()));
  if (is_in_doubt && statements.size() > 1) {
    message += Text(" (outcome UNKNOWN of up to ", statements.size(), " statements from here on)");
  } else if (is_in_doubt) {
    message += " (outcome UNKNOWN)";
  }
  const bool has_place = is_in_doubt || absl::IsAborted(status);
  Report(has_place && !statements.empty() ? &statements.front() : nullptr, message);
  const bool is_refused = absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status);
  Worsen(is_in_doubt  ? absl::DeadlineExceededError(message)
         : is_refused ? absl::Status(status.code(), message)
                      : absl::UnavailableError(message));
  is_stopped_ = true;
}

void StatementRunner::Report(const QueuedStatement* statement, const std::string& message) {
  ++counters_.errors;
  out_->flush();
  const bool has_place = statement != nullptr && !statement->place.empty();
  *err_ << "Error: " << (has_place ? statement->place + ": " : "") << message << std::endl;
}

void StatementRunner::Worsen(const absl::Status& status) {
  // Unknown outcome outweighs unavailable, which outweighs a plain failure.
  const auto weight = [](const absl::Status& s) {
    return s.ok() ? 0 : absl::IsDeadlineExceeded(s) ? 3 : absl::IsUnavailable(s) ? 2 : 1;
  };
  if (weight(status) > weight(worst_)) worst_ = status;
}

absl::Status StatementRunner::Query(const std::string& sql,
                                    const std::vector<std::string>& text_parameters,
                                    const std::function<void(const v1::Row&)>& on_row) {
  Finish();
  RETURN_IF_ERROR(EnsureSession());
  v1::SqlRequest request;
  v1::SqlStatement* statement = request.add_statements();
  statement->set_sql(sql);
  for (const std::string& text : text_parameters) statement->add_parameters()->set_text(text);
  Start(std::move(request));
  v1::SqlResponse response;
  do {
    if (const absl::Status status = Receive(&response); !status.ok()) {
      in_transaction_ = session_->in_transaction();
      return absl::UnavailableError(status.message());
    }
    for (const v1::StatementResult& result : response.results()) {
      if (on_row) std::ranges::for_each(result.rows(), on_row);
    }
    in_transaction_ = response.in_transaction();
  } while (!response.is_last());
  if (!response.has_error()) return absl::OkStatus();
  if (in_transaction_ && IsTransient(response.error())) {
    Worsen(absl::UnavailableError(response.error().message()));
    StopTransaction();
  }
  return absl::Status(static_cast<absl::StatusCode>(response.error().code()),
                      response.error().message());
}

}  // namespace sextant::cli
