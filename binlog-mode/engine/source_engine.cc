// See source_engine.h.
#include "binlog-mode/engine/source_engine.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "common/run/watchdog.h"

namespace sextant::binlog {
namespace {

constexpr absl::Duration kWriteLockTimeout = absl::Seconds(1);

absl::Status Stopped() {
  return absl::UnavailableError("this node is no longer the source: connect to the new source");
}

}  // namespace

absl::StatusOr<std::unique_ptr<SourceEngine>> SourceEngine::Start(LocalData* data,
                                                                  compute::WriteLock* write_lock,
                                                                  SourceId new_source,
                                                                  SourceOptions options) {
  if (data->state().source == SourceId(0)) {
    RETURN_IF_ERROR(data->UpdateState([data, new_source](NodeState* state) {
      state->source = new_source;
      state->held = ++state->tenure;
      state->begun = data->store().history().last();
      state->is_whole = true;
    }));
  }
  ASSIGN_OR_RETURN(DatabasePtr committed, OpenDatabase(data->database_path()));
  std::unique_ptr<SourceEngine> engine(new SourceEngine(data, std::move(committed), write_lock,
                                                        data->state().source, std::move(options)));
  engine->syncer_ = run::Thread("binlog-sync", [raw = engine.get()] { raw->RunSyncs(); });
  engine->upkeep_.Start(
      "binlog-upkeep", [raw = engine.get()] { return raw->Tick(); }, DurableWaits::kTick);
  return engine;
}

SourceEngine::SourceEngine(LocalData* data, DatabasePtr committed, compute::WriteLock* write_lock,
                           SourceId tenure, SourceOptions options)
    : data_(data),
      write_lock_(write_lock),
      options_(std::move(options)),
      tenure_(tenure),
      committed_(std::move(committed)),
      shared_(committed_.get()),
      machine_(options_.semi_sync, data->store().history(), tenure),
      shown_(machine_.appended()) {
  head_ = machine_.appended().value();
  durable_ = machine_.durable().value();
}

SourceEngine::~SourceEngine() { Stop(); }

void SourceEngine::Stop() {
  std::vector<DurableWaits::Done> waits;
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
    waits = waits_.TakeAll();
    appended_.notify_all();
    synced_.notify_all();
  }
  DurableWaits::Answer(std::move(waits), Stopped());
  if (syncer_.joinable()) syncer_.join();
  upkeep_.Stop();
}

absl::StatusOr<std::unique_ptr<sql::Connection>> SourceEngine::Open(
    const sql::ConnectionOptions& options) {
  return LocalFile::Connect(this, data_->database_path(), &shared_, options);
}

Lsn SourceEngine::head() const { return Lsn(Head().value()); }
Lsn SourceEngine::vdl() const { return Lsn(durable_.load(std::memory_order_acquire)); }

absl::Status SourceEngine::CheckWrite() const {
  std::lock_guard lock(mutex_);
  if (is_stopping_) return Stopped();
  return failed_;
}

void SourceEngine::WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) {
  absl::Status status;
  {
    std::lock_guard lock(mutex_);
    if (vdl() < lsn) {
      status = is_stopping_ ? Stopped() : failed_;
      if (status.ok() && lsn.value() > machine_.appended().value()) {
        status = absl::DataLossError(
            Text("transaction ", lsn.value(), ", which this session has seen, is not in the ",
                 "source's history: it was lost when the source changed; begin a new session"));
      }
      if (status.ok()) {
        waits_.Add(lsn, rpc::SteadyNow() + timeout, std::move(done));
        return;
      }
    }
  }
  done(status);
}

// A source that was replaced hears of it from its followers, who turn away; a promise to its
// clients needs their acknowledgements, as the machine counts them.
void SourceEngine::WhenCurrent(absl::Duration, DurableCallback done) { done(absl::OkStatus()); }

Gtid SourceEngine::NextGtid() const { return {tenure_, Head().Next()}; }

absl::Status SourceEngine::AppendToBinlog(Gtid gtid, std::string_view bytes) {
  RETURN_IF_ERROR(CheckWrite());
  if (absl::Status status = data_->store().Append(gtid, bytes); !status.ok()) {
    Fail(status);
    return status;
  }
  std::lock_guard lock(mutex_);
  machine_.Append();
  ++commits_;
  head_.store(gtid.seq.value(), std::memory_order_release);
  appended_.notify_one();
  return absl::OkStatus();
}

void SourceEngine::Shown(TxnSeq seq) {
  std::unique_lock lock(mutex_);
  shown_ = seq;
  CarryOut(std::move(lock));
}

void SourceEngine::Fail(const absl::Status& why) {
  std::vector<DurableWaits::Done> waits;
  {
    std::lock_guard lock(mutex_);
    if (!failed_.ok()) return;
    failed_ = absl::UnavailableError(Text("the source must be restarted: ", why.message()));
    waits = waits_.TakeAll();
  }
  spdlog::error("the source cannot continue{}", rpc::Fields("error", why));
  DurableWaits::Answer(std::move(waits), failed_);
  if (options_.on_failed) options_.on_failed(failed_);
}

void SourceEngine::WalGrew(int pages) { wal_pages_.store(pages, std::memory_order_relaxed); }

void SourceEngine::RunSyncs() {
  for (;;) {
    TxnSeq through;
    {
      std::unique_lock lock(mutex_);
      appended_.wait(lock,
                     [this] { return is_stopping_ || machine_.appended() > machine_.synced(); });
      if (is_stopping_) return;
      through = machine_.appended();
    }
    {
      const run::Watched watched(run::Task::kDisk);
      if (absl::Status status = data_->store().Sync(); !status.ok()) return Fail(status);
    }
    std::unique_lock lock(mutex_);
    ++syncs_;
    machine_.Synced(through, rpc::SteadyNow());
    synced_.notify_all();
    CarryOut(std::move(lock));
  }
}

void SourceEngine::CarryOut(std::unique_lock<std::mutex> lock) {
  const SourceMachine::Output output = machine_.TakeOutput();
  if (output.announce.has_value()) {
    if (*output.announce == SyncMode::kDegraded) {
      spdlog::error("semi-sync fell back to async: commits are answered without replicas{}",
                    rpc::Fields("from", output.release_through.value()));
    } else {
      spdlog::warn("replication mode changed{}", rpc::Fields("mode", NameOf(*output.announce)));
    }
  }
  // Replicas may have it before the data here: whoever read it there must find it here.
  const Lsn through(std::min(output.release_through, shown_).value());
  durable_.store(through.value(), std::memory_order_release);
  std::vector<DurableWaits::Done> released = waits_.TakeThrough(through);
  lock.unlock();
  DurableWaits::Answer(std::move(released), absl::OkStatus());
}

absl::Duration SourceEngine::Tick() {
  std::unique_lock lock(mutex_);
  if (is_stopping_) return absl::InfiniteDuration();
  const Instant now = rpc::SteadyNow();
  std::vector<DurableWaits::Done> expired = waits_.TakeExpired(now);
  machine_.Tick(now);
  CarryOut(std::move(lock));
  DurableWaits::Answer(std::move(expired),
                       absl::DeadlineExceededError("the binlog was not on enough nodes in time"));
  if (wal_pages_.load(std::memory_order_relaxed) >= options_.checkpoint_pages) {
    Checkpoint().IgnoreError();  // tried again at the next tick
  }
  return DurableWaits::kTick;
}

// The data file must never get ahead of the synced binlog, so nobody writes meanwhile.
absl::Status SourceEngine::Checkpoint() {
  ASSIGN_OR_RETURN(const compute::WriteLock::Guard guard,
                   write_lock_->AcquireBlocking(kWriteLockTimeout));
  RETURN_IF_ERROR(CheckWrite());  // after a failure the data lack what the binlog has
  const TxnSeq head = Head();
  if (head > TxnSeq(0) && AwaitSynced(TxnSeq(head.value() - 1), kWriteLockTimeout) < head) {
    return absl::UnavailableError("the binlog was not synced in time");
  }
  if (absl::Status status = data_->Checkpoint(); !status.ok()) {
    Fail(status);
    return status;
  }
  wal_pages_.store(0, std::memory_order_relaxed);
  // Readers of old snapshots keep it from copying all.
  if (data_->wal_pages() == 0) checkpointed_.store(head.value());
  return absl::OkStatus();
}

TxnSeq SourceEngine::PurgeableThrough() const {
  std::lock_guard lock(mutex_);
  return std::min(TxnSeq(checkpointed_.load()), machine_.HeldByJoined());
}

absl::StatusOr<TxnSeq> SourceEngine::Join(const ReplicaCopy& replica, const GtidSet& received) {
  std::unique_lock lock(mutex_);
  if (is_stopping_) return Stopped();
  absl::StatusOr<TxnSeq> from = machine_.Join(replica, received, rpc::SteadyNow());
  CarryOut(std::move(lock));
  return from;
}

absl::Status SourceEngine::Acked(const ReplicaCopy& replica, TxnSeq through) {
  std::unique_lock lock(mutex_);
  absl::Status status = machine_.Acked(replica, through, rpc::SteadyNow());
  CarryOut(std::move(lock));
  return status;
}

void SourceEngine::Leave(const ReplicaCopy& replica) {
  std::lock_guard lock(mutex_);
  machine_.Leave(replica);
}

TxnSeq SourceEngine::AwaitSynced(TxnSeq above, absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  synced_.wait_for(lock, timeout, [&] { return is_stopping_ || machine_.synced() > above; });
  return machine_.synced();
}

bool SourceEngine::is_stopping() const {
  std::lock_guard lock(mutex_);
  return is_stopping_;
}

SourceStatus SourceEngine::status() const {
  std::lock_guard lock(mutex_);
  return {.history = machine_.history(),
          .head = machine_.appended(),
          .synced = machine_.synced(),
          .durable = machine_.durable(),
          .acknowledged = machine_.acknowledged(),
          .mode = machine_.mode(),
          .joined = machine_.joined(),
          .followers = machine_.followers(),
          .waits = waits_.size(),
          .oldest_wait = machine_.OldestWait(rpc::SteadyNow()),
          .commits = commits_,
          .syncs = syncs_,
          .binlog_bytes = data_->store().bytes_written(),
          .tenure = data_->state().tenure};
}

}  // namespace sextant::binlog
