// See executor.h.
#include "compute-node/sql/executor.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/sql_budget.h"
#include "compute-node/sql/shard/shard_engine.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {
namespace {

// Longer than anybody waits, and short enough to be added to a time.
constexpr absl::Duration kLongestTimeout = absl::Hours(24 * 365);

// Of the memory that SQL may use, a quarter is free for connections, and another is for statements
// alone. How long one that is given back is waited for, before another is opened:
constexpr int64_t kQuarter = 4;
constexpr absl::Duration kPatience = absl::Milliseconds(10);
constexpr absl::Duration kPatienceInNeed = absl::Seconds(1);
// Unused for so long, more than a few are closed.
constexpr absl::Duration kIdleLimit = absl::Minutes(1);

bool IsMemoryScarce() { return HeapBudget().used() > HeapBudget().limit() / kQuarter; }

// Takes the one response of a batch, and knows whether the batch is still under way.
class BatchSink : public ResponseSink {
 public:
  explicit BatchSink(std::function<void(Response)> done) : done_(std::move(done)) {}

  void Send(Response response, std::function<void(bool)> sent) override {
    {
      std::lock_guard lock(mutex_);
      is_done_ = true;
    }
    done_(std::move(response));
    sent(true);
  }
  bool is_one_shot() const override { return true; }
  void Abort() override {}

  // The session may run somebody else's batch next: it is cancelled only during this one.
  void Cancel(Session& session) {
    std::lock_guard lock(mutex_);
    if (!is_done_) session.Cancel();
  }

 private:
  std::function<void(Response)> done_;
  std::mutex mutex_;
  bool is_done_ = false;
};

}  // namespace

SqlExecutor::SqlExecutor(compute::PageVolume* volume, compute::WriteLock* write_lock,
                         SqlOptions options)
    : owned_engine_(std::make_unique<VolumeEngine>(volume)),
      engine_(owned_engine_.get()),
      write_lock_(write_lock),
      options_(std::move(options)),
      pool_(std::make_unique<run::WorkerPool>("sql", run::ThreadCount(options_.threads))) {}

SqlExecutor::SqlExecutor(SqlEngine* engine, compute::WriteLock* write_lock, SqlOptions options)
    : engine_(engine),
      write_lock_(write_lock),
      options_(std::move(options)),
      pool_(std::make_unique<run::WorkerPool>("sql", run::ThreadCount(options_.threads))) {}

SqlExecutor::~SqlExecutor() { Stop(); }

absl::StatusOr<std::shared_ptr<Session>> SqlExecutor::OpenSession(std::string client,
                                                                  bool is_counted) {
  {
    std::lock_guard lock(mutex_);
    if (!why_closed_.ok()) return why_closed_;
    const size_t waiters = std::min(lock_waiters_.of_write_lock.load(), options_.max_sessions) +
                           std::min(lock_waiters_.of_rows.load(), options_.max_sessions) +
                           std::min(lock_waiters_.of_shards.load(), options_.max_sessions);
    if (is_counted && open_ - std::min(open_, waiters) >= options_.max_sessions) {
      return absl::ResourceExhaustedError(
          Text("too many SQL sessions: ", options_.max_sessions,
               " are open (--sql-max-sessions); close some, then retry"));
    }
    ++open_;
  }
  auto session = std::make_shared<Session>(this);
  session->NoteClient(std::move(client));
  bool is_closed = false;
  {
    std::lock_guard lock(mutex_);
    if (sessions_.size() > 2 * open_) std::erase_if(sessions_, [](auto& s) { return s.expired(); });
    sessions_.push_back(session);
    is_closed = !why_closed_.ok();
  }
  if (is_closed) session->Close();
  return session;
}

std::vector<SnapshotHold> SqlExecutor::SnapshotHolds() const {
  std::vector<std::shared_ptr<Session>> open;  // let go of without the lock
  {
    std::lock_guard lock(mutex_);
    for (const auto& weak : sessions_) {
      if (auto session = weak.lock()) open.push_back(std::move(session));
    }
  }
  std::vector<SnapshotHold> holds;
  for (const auto& session : open) {
    if (auto hold = session->snapshot_hold()) holds.push_back(*std::move(hold));
  }
  std::ranges::stable_sort(holds, {}, &SnapshotHold::read_point);
  return holds;
}

std::deque<SqlExecutor::Idle>::iterator SqlExecutor::FindIdle(ConnectionUse use) {
  const auto last = std::ranges::find(idle_.rbegin(), idle_.rend(), use, &Idle::last_use);
  return last == idle_.rend() ? idle_.end() : std::prev(last.base());
}

void SqlExecutor::Connect(ConnectionUse use, std::function<void(Connected)> done) {
  std::unique_lock lock(mutex_);
  const bool is_scarce = IsMemoryScarce();
  const bool may_open = !is_scarce && connections_ < options_.max_idle_connections;
  auto idle = FindIdle(use);
  if (idle == idle_.end() && !may_open) idle = idle_.begin();
  if (idle != idle_.end()) {
    std::unique_ptr<Connection> connection = std::move(idle->connection);
    idle_.erase(idle);
    lock.unlock();
    return done(std::move(connection));
  }
  if (!why_closed_.ok() || may_open) {
    lock.unlock();
    return done(OpenConnection());
  }
  const uint64_t number = next_wait_++;
  waiting_.emplace(number, std::move(done));
  lock.unlock();
  pool_->After(is_scarce ? kPatienceInNeed : kPatience, [this, number] { EndWait(number); });
}

std::unique_ptr<Connection> SqlExecutor::TakeQuick(const std::string& sql) {
  std::lock_guard lock(mutex_);
  const auto idle = FindIdle(ConnectionUse::kSession);
  if (idle == idle_.end()) return nullptr;
  std::unique_ptr<Connection>& last = idle->connection;
  if (last->volume_file() == nullptr || !last->statements().IsQuick(sql)) return nullptr;
  std::unique_ptr<Connection> connection = std::move(last);
  idle_.erase(idle);
  return connection;
}

void SqlExecutor::EndWait(uint64_t number) {
  std::function<void(Connected)> done;
  {
    std::lock_guard lock(mutex_);
    const auto found = waiting_.find(number);
    if (found == waiting_.end()) return;
    done = std::move(found->second);
    waiting_.erase(found);
  }
  done(OpenConnection());
}

SqlExecutor::Connected SqlExecutor::OpenConnection() {
  const Budget& heap = HeapBudget();
  if (!heap.HasRoom(heap.limit() / kQuarter)) return HeapUsedUp();
  {
    std::lock_guard lock(mutex_);
    if (!why_closed_.ok()) return why_closed_;
    ++connections_;
  }
  Connected connection = engine_->Open(options_.connection);
  if (!connection.ok()) Drop(nullptr);
  if (connection.ok() && (*connection)->facts().is_sharded) NoteSharded();
  return connection;
}

void SqlExecutor::GiveBack(std::unique_ptr<Connection> connection, ConnectionUse last_use) {
  std::function<void(Connected)> next;
  {
    std::lock_guard lock(mutex_);
    const Instant now = run::Now();
    const bool are_many = idle_.size() >= options_.max_idle_connections;
    if (!waiting_.empty()) {
      next = std::move(waiting_.begin()->second);
      waiting_.erase(waiting_.begin());
    } else if (why_closed_.ok() && !(are_many && IsMemoryScarce())) {
      idle_.push_back({std::move(connection), now, last_use});
      if (!are_many || now < idle_.front().since + kIdleLimit) return;
      connection = std::move(idle_.front().connection);
      idle_.pop_front();
    }
  }
  if (next) return next(std::move(connection));
  // Closing takes a while where the schema is large.
  pool_->Post(
      [this, dropped = connection.release()] { Drop(std::unique_ptr<Connection>(dropped)); });
}

void SqlExecutor::Drop(std::unique_ptr<Connection> connection) {
  connection.reset();
  std::lock_guard lock(mutex_);
  --connections_;
  gone_.notify_all();
}

std::function<void()> SqlExecutor::Batch(Request request, std::function<void(Response)> done,
                                         std::string client) {
  // Users are revoked even when all sessions are taken.
  auto session = OpenSession(std::move(client), /*is_counted=*/!request.manages_users);
  if (!session.ok()) {
    Response refused{.id = request.id, .is_last = true};
    refused.error = ErrorFromStatus(session.status(),
                                    /*is_retriable=*/!absl::IsFailedPrecondition(session.status()));
    done(std::move(refused));
    return [] {};
  }
  auto sink = std::make_shared<BatchSink>(std::move(done));
  (*session)->Execute(std::move(request), sink, [session = *session] { session->Close(); });
  return [sink, session = *session] { sink->Cancel(*session); };
}

Instant SqlExecutor::StartClock(Request* request) const {
  if (!request->waits_since.has_value()) request->waits_since = run::Now();
  return *request->waits_since + TimeoutOf(*request);
}

absl::Duration SqlExecutor::TimeoutOf(const Request& request) const {
  const bool has_own = request.timeout > absl::ZeroDuration();
  return std::min(has_own ? request.timeout : options_.default_timeout, kLongestTimeout);
}

bool SqlExecutor::is_sharded() const {
  return is_sharded_ || (options_.shard != nullptr && options_.shard->has_prepared());
}

void SqlExecutor::SessionGone() {
  std::lock_guard lock(mutex_);
  --open_;
  gone_.notify_all();
}

size_t SqlExecutor::open_sessions() const {
  std::lock_guard lock(mutex_);
  return open_;
}

absl::Status SqlExecutor::why_closed() const {
  std::lock_guard lock(mutex_);
  return why_closed_;
}

void SqlExecutor::CloseSessions(const absl::Status& why) {
  std::vector<std::shared_ptr<Session>> open;
  std::deque<Idle> idle;
  std::map<uint64_t, std::function<void(Connected)>> waiting;
  {
    std::lock_guard lock(mutex_);
    if (why_closed_.ok()) why_closed_ = why;
    idle.swap(idle_);
    waiting.swap(waiting_);
    for (const auto& weak : sessions_) {
      if (auto session = weak.lock()) open.push_back(std::move(session));
    }
  }
  for (const auto& session : open) session->Close();
  for (Idle& unused : idle) Drop(std::move(unused.connection));
  for (const auto& [number, done] : waiting) done(why);
}

void SqlExecutor::Stop() {
  CloseSessions(absl::UnavailableError("the volume is being closed: retry elsewhere"));
  {
    std::unique_lock lock(mutex_);
    gone_.wait(lock, [this] { return open_ == 0 && connections_ == 0; });
  }
  pool_->Stop();
}

}  // namespace sextant::sql
