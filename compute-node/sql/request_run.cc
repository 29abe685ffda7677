// See request_run.h. Which statements run, and what is answered; request_execute.cc runs one of
// them.
#include "compute-node/sql/request_run.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {

RequestRun::RequestRun(Session& session, Request request, std::shared_ptr<ResponseSink> sink)
    : session_(session),
      request_(std::move(request)),
      sink_(std::move(sink)),
      options_(session.executor().options()),
      timeout_(request_.timeout),
      max_rows_(request_.max_rows_per_response > 0 ? request_.max_rows_per_response
                                                   : options_.max_rows_per_response),
      wait_left_(timeout_),
      is_in_past_(request_.as_of_lsn.has_value() || request_.as_of_time.has_value()),
      head_before_(session.executor().engine().head()),
      has_reached_min_lsn_(request_.min_lsn == Lsn(0)),
      last_commit_(session.connection().file().last_commit()) {
  CountWait(*request_.waits_since);
}

run::WorkerPool& RequestRun::pool() const { return session_.executor().pool(); }

void RequestRun::CountWait(Instant since) {
  wait_left_ = std::max(absl::ZeroDuration(), wait_left_ - (run::Now() - since));
}

bool RequestRun::Fail(Error error) {
  error.statement_index = statement_index_;
  error_ = std::move(error);
  return false;
}

bool RequestRun::FailWithSqlite(int code) {
  Error error = ErrorFromSqlite(connection(), code);
  return code == SQLITE_INTERRUPT ? FailInterrupted(std::move(error)) : Fail(std::move(error));
}

Task<void> RequestRun::Run() {
  connection().file().SetPatience(wait_left_);
  // The node may have ended a transaction in the past since the last request.
  if (!connection().in_transaction()) connection().ReadNewest();
  session_.SetKeepsWriteLock(request_.keeps_write_lock);
  const bool had_snapshot = session_.snapshot().has_value();
  if (session_.runs_here()) {
    co_await RunQuickRead();
  } else if (IsRestartableWrite()) {
    co_await RunRestartableWrite();
  } else {
    co_await RunStatements();
  }
  session_.SetKeepsWriteLock(false);
  const bool is_too_old = error_.has_value() && error_->code == absl::StatusCode::kOutOfRange;
  if (is_too_old && connection().file().is_snapshot_ended()) {
    session_.RollBack();
    session_.SetRolledBack("was rolled back because its snapshot is too old");
  }
  CheckOneShotEnd();
  session_.ReleaseWriteLockIfDone();
  // The next commit waits for the earlier ones, so they must not wait for it.
  if (session_.holds_write_lock() || keeps_shard_locked_)
    session_.executor().engine().EndCommitGroup();
  if (!connection().in_transaction()) connection().ReadNewest();
  // For the response. A failure leaves the settings that were known.
  const bool only_asks = request_.statements.empty();
  connection().RefreshFacts(only_asks ? Connection::AsOf::kNewest : Connection::AsOf::kLastRead);
  connection().file().TakeError().IgnoreError();
  SetOnMiss(VolumeFile::OnMiss::kWait);
  if (connection().facts().is_sharded) session_.executor().NoteSharded();
  if (!had_snapshot) WithholdUnroutedRead();
  co_await Finish();
}

bool RequestRun::RefusesLate() {
  if (wait_left_ > absl::ZeroDuration()) return false;
  Error error =
      ErrorFromStatus(absl::DeadlineExceededError(
                          Text("this node had too much to do for ", absl::FormatDuration(timeout_),
                               ", nothing was done: retry, or give a longer timeout")),
                      /*is_retriable=*/true);
  error.is_queue_timeout = true;
  return !Fail(std::move(error));
}

Task<bool> RequestRun::RunStatements() {
  const StatementKind first =
      request_.statements.empty() ? StatementKind() : request_.statements[0].kind;
  // A transaction can be rolled back however late it is; begun or committed it must not be, for its
  // client may have given up.
  const bool is_late = !first.rolls_back() && RefusesLate();
  if (is_late || (is_in_past_ && !GoBack())) {
    if (WouldBegin(first)) NoteNotBegun();
    co_return false;
  }
  if (request_.manages_users && RefusesUser(auth::Permission::kManageUsers)) co_return false;
  if (session_.addressed_to().has_value()) {
    const bool has_entered = co_await EnterShard();
    if (!has_entered) co_return false;
  }
  connection().SetSeesUsers(request_.manages_users);
  bool ok = false;
  if (request_.is_atomic) {
    ok = co_await RunAtomic();
  } else {
    ok = co_await RunAll();
  }
  connection().SetSeesUsers(false);
  if (is_in_past_ && connection().in_transaction()) session_.SetInPast();
  CheckVersionAfterwards();
  co_return ok && !error_.has_value();
}

bool RequestRun::GoBack() {
  if (connection().in_transaction()) {
    return Fail(ErrorFromStatus(
        absl::InvalidArgumentError(
            "an open transaction cannot change its snapshot: end it, then read as of another time"),
        /*is_retriable=*/false));
  }
  const absl::StatusOr<Lsn> snapshot =
      connection().ReadAsOf(request_.as_of_lsn, request_.as_of_time);
  if (!snapshot.ok()) {
    return Fail(ErrorFromStatus(snapshot.status(), absl::IsUnavailable(snapshot.status())));
  }
  snapshot_ = *snapshot;
  return true;
}

// Before a statement is prepared, for it may need a table that came with that LSN. The end of a
// transaction reads nothing, and must always be possible.
Task<bool> RequestRun::AwaitMinLsn(StatementKind kind) {
  if (kind.verb == Verb::kCommit || kind.rolls_back()) co_return true;
  // Nor does what is refused.
  if (session_.why_rolled_back().has_value() && !WouldBegin(kind)) co_return true;
  // Time travel answers from before any token.
  const std::optional<Lsn> snapshot = session_.snapshot();
  if (snapshot.has_value() && *snapshot < request_.min_lsn && !session_.is_in_past()) {
    co_return Fail(ErrorFromStatus(
        absl::AbortedError(Text("the open transaction's snapshot is older than LSN ",
                                request_.min_lsn, ": end it, then ask again")),
        /*is_retriable=*/false));
  }
  const absl::Status status = co_await AwaitDurable(request_.min_lsn, &pool());
  has_reached_min_lsn_ = status.ok();
  if (status.ok()) co_return true;
  if (!session_.why_stopped().ok()) co_return FailCancelled();
  Fail(ErrorFromStatus(
      absl::Status(status.code(), Text("this node has not reached LSN ", request_.min_lsn,
                                       " within ", absl::FormatDuration(timeout_), ": retry")),
      /*is_retriable=*/true));
  if (WouldBegin(kind)) NoteNotBegun();
  co_return false;
}

Task<bool> RequestRun::RunAll() {
  for (const Statement& statement : request_.statements) {
    if (statement.mysql) connection().OverrideForeignKeys(statement.mysql->foreign_keys);
    Task<bool> running = statement.mysql ? RunMysqlStatement(statement) : RunStatement(statement);
    const bool ok = co_await running;
    connection().OverrideForeignKeys(std::nullopt);
    if (!ok) co_return false;
    ++statement_index_;
  }
  co_return true;
}

Task<bool> RequestRun::RunAtomic() {
  if (session_.why_rolled_back().has_value()) co_return RefuseRolledBack();
  if (connection().in_transaction()) {
    co_return Fail(
        ErrorFromStatus(absl::InvalidArgumentError(
                            "an atomic request cannot run inside a transaction: end it first"),
                        /*is_retriable=*/false));
  }
  if (!has_reached_min_lsn_) {
    const bool has_reached = co_await AwaitMinLsn(StatementKind());
    if (!has_reached) co_return false;
  }
  is_atomic_write_ = !AllReadOnly();
  if (is_atomic_write_ && !RefreshSettings(StatementKind())) co_return false;
  bool ok = co_await RunBegin({.is_deferred = !is_atomic_write_}, Shown::kNo);
  if (ok) ok = co_await RunAll();
  if (ok) {
    statement_index_ = request_.statements.empty() ? 0 : request_.statements.size() - 1;
    ok = co_await RunControl("COMMIT", Shown::kNo);
  }
  if (ok) statement_index_ = request_.statements.size();
  if (!ok) {
    session_.RollBack();
    results_.Clear();
  }
  co_return ok;
}

bool RequestRun::AllReadOnly() {
  for (const Statement& statement : request_.statements) {
    if (statement.is_script) return false;
    PreparedStatement prepared;
    // What does not prepare may depend on an earlier statement, which is a write then.
    if (connection().statements().Prepare(statement.sql, &prepared) != SQLITE_OK) return false;
    if (prepared.get() != nullptr && IsWrite(prepared.get())) return false;
  }
  return true;
}

void RequestRun::CheckOneShotEnd() {
  if (!sink_->is_one_shot()) return;
  session_.ForgetRolledBack();  // nothing can follow
  if (!connection().in_transaction()) return;
  session_.RollBack();
  if (error_.has_value()) return;
  results_.Clear();
  statement_index_ = begun_at_;  // what came before has taken effect
  Fail(ErrorFromStatus(
      absl::InvalidArgumentError("the batch left a transaction open, so it was rolled back: end it "
                                 "with COMMIT, or set atomic and leave BEGIN out"),
      /*is_retriable=*/false));
}

Task<absl::Status> RequestRun::AwaitDurable(Lsn lsn, run::WorkerPool* resume_on) {
  SqlEngine& engine = session_.executor().engine();
  if (engine.vdl() >= lsn) co_return absl::OkStatus();
  const Instant start = run::Now();
  const absl::Duration patience = wait_left_;
  Task<absl::Status> durable = AwaitOrCancel<absl::Status>(
      [&engine, lsn, patience](SqlEngine::DurableCallback done) {
        engine.WhenDurable(lsn, patience, std::move(done));
      },
      resume_on);
  absl::Status status = co_await durable;
  CountWait(start);
  co_return status;
}

// A record appended after the request came in proves with its acknowledgements that this node was
// the writer then. Everything else needs a proof of its own, one for the whole request.
Task<absl::Status> RequestRun::AwaitPresentable(run::WorkerPool* resume_on) {
  const Lsn position = connection().file().position();
  absl::Status status = co_await AwaitDurable(position, resume_on);
  if (!status.ok() || is_current_ || position > head_before_) co_return status;
  SqlEngine& engine = session_.executor().engine();
  const Instant start = run::Now();
  const absl::Duration patience = wait_left_;
  Task<absl::Status> current = AwaitOrCancel<absl::Status>(
      [&engine, patience](SqlEngine::DurableCallback done) {
        engine.WhenCurrent(patience, std::move(done));
      },
      resume_on);
  status = co_await current;
  CountWait(start);
  is_current_ = status.ok();
  co_return status;
}

// Whether the reply tells of data: by rows and counts, or by an error that depends on them.
bool RequestRun::ShowsData() const {
  return shows_data_ ||
         (error_.has_value() && error_->sqlite_code != 0 && !IsFileFailure(error_->sqlite_code));
}

Error RequestRun::PresentError(const absl::Status& status) const {
  const bool is_late = absl::IsDeadlineExceeded(status);
  Error error{.code = status.code(), .statement_index = shown_};
  if (first_commit_.has_value()) {
    error.statement_index = *first_commit_;
    error.outcome = Outcome::kUnknown;
    error.is_retriable = is_late;
    error.message =
        is_late ? Text("the commit was not durable ", session_.executor().engine().durable_where(),
                       " within ", absl::FormatDuration(timeout_),
                       ": it may still become durable, so check the data before you repeat it")
                : Text("the outcome of the commit is unknown: ", status.message(),
                       "; check the data before you repeat it");
    return error;
  }
  if (status == session_.why_stopped()) {
    error.message = std::string(status.message());
    return error;
  }
  // Another writer took over: this node will never answer again.
  error.is_retriable = !absl::IsFailedPrecondition(status);
  error.message = Text("the result of the read cannot be returned",
                       is_late ? Text(", after ", absl::FormatDuration(timeout_)) : std::string(),
                       ": ", status.message());
  return error;
}

size_t RequestRun::StatementsDone(bool is_last) const {
  if (error_.has_value()) return request_.is_atomic ? 0 : error_->statement_index;
  return request_.is_atomic && !is_last ? 0 : statement_index_;
}

// A token is for what every node will reach. What may yet be lost is not that, and a reply that did
// not wait (to BEGIN, or an error) may stand above it.
Response RequestRun::MakeResponse(bool is_last) {
  const bool is_rolled_back = session_.why_rolled_back().has_value();
  const Lsn position = session_.snapshot().value_or(connection().file().position());
  return {.id = request_.id,
          .position = std::min(position, session_.executor().engine().vdl()),
          .in_transaction = connection().in_transaction() || is_rolled_back,
          .is_last = is_last,
          .snapshot = snapshot_,
          .is_rolled_back = is_rolled_back,
          .statements_done = StatementsDone(is_last),
          .has_state = connection().is_tainted() || session_.time_limit().has_value() ||
                       session_.has_named_locks(),
          .settings = connection().settings()};
}

Task<bool> RequestRun::Send(Response response) {
  auto shared = std::make_shared<Response>(std::move(response));
  // The last response needs no SQL after it: wherever it was sent, the request ends there.
  run::WorkerPool* const resume_on = shared->is_last ? nullptr : &pool();
  Callback<bool> sent(
      [this, shared](Callback<bool>::Done done) {
        sink_->Send(std::move(*shared), std::move(done));
      },
      resume_on);
  const bool is_sent = co_await sent;
  if (!is_sent) is_client_gone_ = true;
  co_return is_sent;
}

Task<bool> RequestRun::SendChunk() {
  const absl::Status presentable = co_await AwaitPresentable(&pool());
  if (!presentable.ok()) {
    Fail(PresentError(presentable));
    results_.Clear();
    is_unshown_ = true;
    co_return false;
  }
  first_commit_.reset();  // it is durable
  shown_ = statement_index_;
  Response response = MakeResponse(/*is_last=*/false);
  response.results = results_.TakeChunk();
  // Whoever takes no rows must not keep the others from writing, or old versions from being
  // collected.
  const absl::Duration patience =
      session_.holds_write_lock() ? options_.idle_write_limit : options_.idle_read_limit;
  auto is_sent = std::make_shared<std::atomic<bool>>(false);
  const auto disconnect = [is_sent, weak = std::weak_ptr(sink_)] {
    const auto sink = weak.lock();
    if (sink != nullptr && !is_sent->load()) sink->Abort();
  };
  pool().After(patience, disconnect);
  session_.WhenKilled(disconnect);
  const bool ok = co_await Send(std::move(response));
  is_sent->store(true);
  co_return ok;
}

Task<void> RequestRun::Finish() {
  if (is_client_gone_) co_return;
  if (ShowsData()) {
    // No SQL follows: the reply leaves from the thread that saw VDL pass or the last proof come.
    const absl::Status presentable = co_await AwaitPresentable(nullptr);
    if (!presentable.ok()) {
      error_ = PresentError(presentable);
      results_.Clear();
      is_unshown_ = true;
    }
  }
  if (is_unshown_ && has_written_) co_await RollBackUnshown();
  Response response = MakeResponse(/*is_last=*/true);
  response.results = results_.TakeAll();
  response.error = std::move(error_);
  co_await Send(std::move(response));
}

}  // namespace sextant::sql
