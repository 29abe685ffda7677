// See session.h.
#include "compute-node/sql/session.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"
#include "compute-node/sql/sql_error.h"
#include "sql/request/outline.h"
#include "sql/text/redact.h"

namespace sextant::sql {
namespace {

// Of a statement, to those who ask what a session does.
constexpr size_t kShownBytes = 200;
// How long the client of a killed session may take to accept the rows that precede its error.
constexpr absl::Duration kKillGrace = absl::Seconds(1);

// One SELECT by itself, of now.
bool IsPlainRead(const Request& request) {
  if (request.statements.size() != 1 || request.is_atomic || request.has_lost_transaction ||
      request.as_of_lsn.has_value() || request.as_of_time.has_value()) {
    return false;
  }
  const Statement& statement = request.statements[0];
  return !statement.is_script && !statement.is_only_described && statement.kind.locking.empty() &&
         statement.kind.verb == Verb::kSelect;
}

}  // namespace

Session::Session(SqlExecutor* executor) : executor_(executor), locks_(&executor->coordinator()) {}

Session::~Session() {
  if (state_ != State::kClosed) DropConnection();
}

Task<SqlExecutor::Connected> Session::Connect(ConnectionUse use) {
  Callback<SqlExecutor::Connected> connect(std::bind_front(&SqlExecutor::Connect, executor_, use),
                                           &executor_->pool());
  SqlExecutor::Connected connection = co_await connect;
  co_return connection;
}

LockWaits Session::lock_waits() const {
  LockWaits waits{.owner = locks_.owner().value(), .awaits_write_lock = awaits_write_lock_};
  if (write_lock_time().has_value()) waits.progress = executor_->write_lock().progress().Describe();
  const std::vector<LockOwner> holders =
      executor_->coordinator().access()->locks.HoldersAhead(locks_.owner());
  for (const LockOwner holder : holders) waits.awaited.push_back(holder.value());
  return waits;
}

void Session::Attach(std::unique_ptr<Connection> connection) {
  connection->SetCancelled([this] { return ShouldStop(); });
  connection->SetWrites(writes_);
  connection->file().SetPosition(position_);
  std::lock_guard lock(mutex_);
  connection_ = std::move(connection);
}

std::unique_ptr<Connection> Session::Detach() {
  if (connection_ == nullptr || connection_->in_transaction() || connection_->is_tainted() ||
      rules_.is_rolled_back()) {
    return nullptr;
  }
  writes_ = connection_->writes();
  position_ = connection_->file().position();
  connection_->SetCancelled(nullptr);
  return std::move(connection_);
}

void Session::SetAwaitsWriteLock(bool awaits) {
  awaits_write_lock_ = awaits;
  std::atomic<size_t>& waiters = executor_->lock_waiters().of_write_lock;
  if (awaits) {
    ++waiters;
  } else {
    --waiters;
  }
}

void Session::TakeWriteLock(compute::WriteLock::Guard guard) {
  write_guard_ = std::move(guard);
  locked_since_ = run::Now();
  locked_at_ = executor_->engine().head();
  connection_->file().SetHoldsWriteLock(true);
  connection_->file().SetProgress(&executor_->write_lock().progress());
  connection_->file().progress().Resume(locked_since_);  // It may have waited for a thread.
}

void Session::ReleaseWriteLockIfDone() {
  if (!connection_->in_transaction()) {
    is_read_only_ = is_in_past_ = false;
    snapshot_ = std::nullopt;
    transaction_.End();
    if (!changed_rows_.empty()) executor_->table_changes().NoteRows(changed_rows_);
    changed_rows_.clear();
  }
  may_fail_if_behind_.store(connection_->in_transaction() && !is_read_only_ && !is_in_past_ &&
                                !transaction_.is_sure_of_replay(),
                            std::memory_order_relaxed);
  if (!write_guard_.is_held() || keeps_write_lock_ || transaction_.keeps_write_lock()) return;
  if (connection_->in_write_transaction() && !transaction_.is_concurrent()) return;
  // The last commit of a queue ends its group. If the last holder has none, the group ends here.
  if (executor_->engine().head() == locked_at_ &&
      executor_->write_lock().waiting_or_expected() == 0) {
    executor_->engine().EndCommitGroup();
  }
  HandOverWriteLock().Release();
}

compute::WriteLock::Guard Session::HandOverWriteLock() {
  connection_->file().SetHoldsWriteLock(false);
  connection_->file().SetProgress(nullptr);
  locked_since_ = Instant::Max();
  return std::move(write_guard_);
}

void Session::ReadNewestState() { connection_->file().RaisePosition(executor_->engine().head()); }

void Session::NoteSnapshot() {
  if (snapshot_.has_value() || !connection_->in_transaction()) return;
  const bool has_begun = sqlite3_txn_state(connection_->db(), "main") != SQLITE_TXN_NONE;
  if (has_begun) snapshot_ = connection_->file().position();
}

void Session::RollBack() {
  if (connection_->in_transaction()) {
    sqlite3_exec(connection_->db(), "ROLLBACK", nullptr, nullptr, nullptr);
  }
  ReleaseWriteLockIfDone();
}

void Session::Abort(std::string why) {
  rules_.NoteAbort(std::move(why));
  RollBack();
}

std::optional<absl::Duration> Session::write_lock_time() const {
  const Instant since = locked_since_;
  return since == Instant::Max() ? std::nullopt : std::optional(run::Now() - since);
}

void Session::Cancel(const absl::Status& why) {
  std::function<void()> wake, disconnect;
  {
    std::lock_guard lock(mutex_);
    if (!why.ok()) {
      why_killed_ = why;
      has_reason_ = true;
      disconnect = std::exchange(disconnect_, nullptr);
    }
    is_cancelled_ = is_client_gone_ = true;
    wake = std::exchange(wake_, nullptr);
  }
  if (wake) executor_->pool().Post(std::move(wake));
  if (disconnect) executor_->pool().After(kKillGrace, std::move(disconnect));
}

void Session::Interrupt(const absl::Status& why) {
  std::function<void()> wake;
  {
    std::lock_guard lock(mutex_);
    why_interrupted_ = why;
    has_reason_ = !why.ok() || !why_killed_.ok();
    if (!why.ok() && is_wait_interruptible_) wake = std::exchange(wake_, nullptr);
  }
  if (wake) executor_->pool().Post(std::move(wake));
}

absl::Status Session::why_stopped() const {
  if (!has_reason_) return absl::OkStatus();
  std::lock_guard lock(mutex_);
  return why_killed_.ok() ? why_interrupted_ : why_killed_;
}

absl::Status Session::why_cancelled() const {
  const absl::Status why = why_stopped();
  return why.ok() ? absl::CancelledError("cancelled: the client went away") : why;
}

void Session::SetRunning(sqlite3_stmt* stmt, absl::Duration time_limit) {
  running_ = stmt;
  deadline_ = time_limit > absl::ZeroDuration() ? run::Now() + time_limit : Instant::Max();
}

// SQLite also asks when a statement has just halted. Stopping it then would report a failure to a
// session that goes on with the statement's changes.
bool Session::ShouldStop() const {
  if (runs_here_ || is_cancelled_) return true;
  // A large commit can be killed, but it is no part of the execution that the deadline limits.
  if (connection_ != nullptr && connection_->volume_file() != nullptr &&
      connection_->volume_file()->is_in_large_commit()) {
    return has_reason_;
  }
  if (running_ == nullptr || sqlite3_stmt_busy(running_) == 0) return false;
  return has_reason_ || (deadline_ != Instant::Max() && run::Now() >= deadline_);
}

void Session::WhenCancelled(std::function<void()> wake, bool is_interruptible) {
  {
    std::lock_guard lock(mutex_);
    is_wait_interruptible_ = is_interruptible;
    if (wake == nullptr || !(is_client_gone_ || (is_interruptible && has_reason_))) {
      wake_ = std::move(wake);
      return;
    }
  }
  executor_->pool().Post(std::move(wake));
}

void Session::WhenKilled(std::function<void()> disconnect) {
  {
    std::lock_guard lock(mutex_);
    if (why_killed_.ok()) {
      disconnect_ = std::move(disconnect);
      return;
    }
  }
  executor_->pool().After(kKillGrace, std::move(disconnect));
}

std::optional<SnapshotHold> Session::snapshot_hold() const {
  std::lock_guard lock(mutex_);
  if (connection_ == nullptr) return std::nullopt;
  const std::optional<Lsn> held = connection_->file().held_snapshot();
  if (!held.has_value()) return std::nullopt;
  return SnapshotHold{client_, RedactSql(statement_, kShownBytes), state_ == State::kBusy, *held,
                      may_fail_if_behind_};
}

void Session::NoteClient(std::string client) {
  std::lock_guard lock(mutex_);
  client_ = std::move(client);
}

void Session::NoteStatement(std::string_view sql) {
  size_t shown = std::min(sql.size(), kShownBytes);
  while (shown < sql.size() && shown > 0 && (sql[shown] & 0xc0) == 0x80) --shown;  // a character
  std::lock_guard lock(mutex_);
  statement_.assign(sql.substr(0, shown));
}

void Session::Execute(Request request, std::shared_ptr<ResponseSink> sink,
                      std::function<void()> finished) {
  const uint64_t id = request.id;
  const Instant limit = executor_->StartClock(&request);
  for (Statement& statement : request.statements) Outline(&statement);
  if (BeginHere(request)) return Start(std::move(request), std::move(sink), std::move(finished));
  // The closure must be copyable, and moves what it can when it runs.
  auto shared = std::make_shared<Request>(std::move(request));
  const int writes = std::ranges::any_of(shared->statements, [this](const Statement& statement) {
    return is_concurrent_ ? statement.kind.may_commit : statement.kind.may_change;
  });
  executor_->write_lock().AddExpected(writes);
  const auto start = [self = shared_from_this(), shared, sink, finished, writes] {
    self->executor_->write_lock().AddExpected(-writes);
    self->Start(std::move(*shared), sink, finished);
  };
  if (TakeIn({start, limit})) return;
  executor_->write_lock().AddExpected(-writes);
  Response closed{.id = id, .is_last = true};
  const absl::Status why = executor_->why_closed();
  closed.error = ErrorFromStatus(
      why.ok() ? absl::UnavailableError("the session was closed: connect again") : why,
      /*is_retriable=*/true);
  sink->Send(std::move(closed), [sink, finished](bool) { finished(); });
}

// What the session has on its connection cannot follow it to a router.
bool Session::NeedsRouter(const Request& request) const {
  if (route_ == nullptr || request.shard.has_value() || !executor_->is_sharded()) return false;
  const bool begins_anew = !request.statements.empty() && !request.is_atomic &&
                           !request.statements[0].is_only_described &&
                           request.statements[0].kind.verb == Verb::kBegin;
  return !in_transaction() && (!rules_.is_rolled_back() || begins_anew) &&
         !connection_->is_tainted() && !has_named_locks();
}

bool Session::BeginHere(const Request& request) {
  if (!IsPlainRead(request) || request.min_lsn > executor_->engine().vdl()) return false;
  std::unique_ptr<Connection> connection = executor_->TakeQuick(request.statements[0].sql);
  if (connection == nullptr) return false;
  const bool has_statistics = connection->statistics().AreCurrent(executor_->engine());
  {
    std::lock_guard lock(mutex_);
    runs_here_ = has_statistics && !is_close_wanted_ && state_ == State::kIdle &&
                 connection_ == nullptr && !rules_.is_rolled_back();
    if (runs_here_) state_ = State::kBusy;
  }
  if (runs_here_) {
    Attach(std::move(connection));
  } else {
    executor_->GiveBack(std::move(connection));
  }
  return runs_here_;
}

bool Session::TakeIn(Turn turn) {
  std::lock_guard lock(mutex_);
  if (is_close_wanted_) return false;
  SEXTANT_CHECK(state_ != State::kBusy && !waiting_.has_value()) << "one request at a time";
  if (state_ == State::kRollingBack) {
    waiting_ = std::move(turn);
  } else {
    BecomeBusy(std::move(turn));
  }
  return true;
}

void Session::BecomeBusy(Turn turn) {
  state_ = State::kBusy;
  executor_->pool().Post(std::move(turn.run), turn.limit);
}

void Session::Start(Request request, std::shared_ptr<ResponseSink> sink,
                    std::function<void()> finished) {
  // The coroutine owns all it needs: itself, the session, the sink.
  const auto run = [](std::shared_ptr<Session> self, Request request,
                      std::shared_ptr<ResponseSink> sink,
                      std::function<void()> finished) -> Task<void> {
    if (request.has_lost_transaction && !self->in_transaction()) {
      self->rules_.NoteLostSession();
    }
    if (self->connection_ == nullptr) {
      SqlExecutor::Connected connection = co_await self->Connect();
      if (!connection.ok()) {
        self->RefuseUnconnected(request, connection.status(), sink, finished);
        co_return;
      }
      self->Attach(*std::move(connection));
    }
    if (self->NeedsRouter(request)) {
      self->rules_.Forget();
      self->LeaveHere();
      self->EndRequest([] {});
      self->route_(std::move(request), std::move(sink), std::move(finished));
      co_return;
    }
    RequestRun run(*self, std::move(request), std::move(sink));
    Task<void> all = run.Run();
    co_await all;
    self->EndRequest(finished);
  };
  Spawn(run(shared_from_this(), std::move(request), std::move(sink), std::move(finished)));
}

void Session::RefuseUnconnected(const Request& request, const absl::Status& why,
                                const std::shared_ptr<ResponseSink>& sink,
                                const std::function<void()>& finished) {
  Error error = ErrorFromStatus(why, /*is_retriable=*/!absl::IsFailedPrecondition(why));
  if (!request.is_atomic && !request.statements.empty() && !sink->is_one_shot())
    rules_.Settle(/*is_open=*/false, request.statements.data(), &error);
  const bool is_rolled_back = rules_.is_rolled_back();
  Response refused{.id = request.id,
                   .position = std::min(position_, executor_->engine().vdl()),
                   .in_transaction = is_rolled_back,
                   .is_last = true,
                   .is_rolled_back = is_rolled_back,
                   .has_state = time_limit_.has_value() || has_named_locks()};
  refused.error = std::move(error);
  sink->Send(std::move(refused),
             [self = shared_from_this(), sink, finished](bool) { self->EndRequest(finished); });
}

void Session::EndRequest(const std::function<void()>& finished) {
  bool is_closing = false;
  std::unique_ptr<Connection> unused;
  is_concurrent_.store(transaction_.is_concurrent(), std::memory_order_relaxed);
  {
    std::lock_guard lock(mutex_);
    if (waiting_.has_value()) {  // it ends the session if that was wanted meanwhile
      BecomeBusy(*std::exchange(waiting_, std::nullopt));
    } else {
      is_closing = is_close_wanted_;
      state_ = is_closing ? State::kClosed : State::kIdle;
      idle_since_ = run::Now();
      unused = Detach();
      if (!is_closing && in_transaction()) ArmIdleTimer(IdleLimit());
    }
  }
  if (unused != nullptr) executor_->GiveBack(std::move(unused));
  if (is_closing) executor_->pool().Post([self = shared_from_this()] { self->DropConnection(); });
  finished();
}

void Session::Close() {
  {
    std::lock_guard lock(mutex_);
    is_cancelled_ = true;
    is_close_wanted_ = true;
    if (state_ != State::kIdle) return;  // closed already, or when its request ends
    state_ = State::kClosed;
    if (connection_ != nullptr || has_named_locks()) {
      executor_->pool().Post([self = shared_from_this()] { self->DropConnection(); });
      return;
    }
  }
  executor_->SessionGone();
}

void Session::DropConnection() {
  std::unique_ptr<Connection> dropped;
  if (connection_ != nullptr) {
    RollBack();
    std::lock_guard lock(mutex_);
    dropped = std::move(connection_);
  }
  SqlExecutor* const executor = executor_;
  locks_.ReleaseNamed();
  if (dropped != nullptr) executor->Drop(std::move(dropped));
  executor->SessionGone();
}

absl::Duration Session::IdleLimit() const {
  const SqlOptions& options = executor_->options();
  return holds_write_lock() ? options.idle_write_limit : options.idle_read_limit;
}

// One that is under way looks again when it comes: a timer for each request would outlive thousands
// of them.
void Session::ArmIdleTimer(absl::Duration delay) {
  const Instant due = run::Now() + delay;
  if (timer_due_ <= due) return;
  timer_due_ = due;
  executor_->pool().After(delay, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnIdleTimer();
  });
}

void Session::OnIdleTimer() {
  {
    std::lock_guard lock(mutex_);
    timer_due_ = Instant::Max();
    if (state_ != State::kIdle || !in_transaction()) return;
    const absl::Duration left = IdleLimit() - (run::Now() - idle_since_);
    if (left > absl::ZeroDuration()) return ArmIdleTimer(left);
    state_ = State::kRollingBack;
  }
  Abort(Text("after ", absl::FormatDuration(IdleLimit()), " without a statement, because it kept ",
             holds_write_lock() ? "others from writing" : "old page versions alive"));
  rules_.Settle(in_transaction());
  EndRequest([] {});
}

}  // namespace sextant::sql
