// See shard_engine.h.
#include "compute-node/sql/shard/shard_engine.h"

#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::sql {
namespace {

absl::Status ShardStopped() {
  return absl::UnavailableError("the volume is being closed: retry elsewhere");
}

}  // namespace

ShardEngine::ShardEngine(compute::PageVolume* volume, compute::WriteLock* write_lock,
                         Options options)
    : volume_(*volume), engine_(volume), options_(std::move(options)) {
  absl::StatusOr<compute::WriteLock::Guard> guard = write_lock->AcquireBlocking(absl::Minutes(1));
  SEXTANT_CHECK(guard.ok()) << "the write lock is taken before the volume is open";
  write_lock_ = *std::move(guard);
}

ShardEngine::~ShardEngine() { Stop(); }

void ShardEngine::Open(VolumeId volume_id) {
  const Lock lock(mutex_);
  if (is_stopped_ || resolver_.joinable()) return;
  volume_id_ = volume_id;
  resolver_ = run::Thread("resolver", [this] { Run(); });
}

void ShardEngine::Stop() {
  Lock lock(mutex_);
  if (std::exchange(is_stopped_, true)) return;
  const std::map<uint64_t, Wait> waits = std::exchange(waits_, {});
  wake_.notify_all();
  participant_.Expire(Instant::Max());
  AfterHold(std::move(lock));
  for (const auto& [number, wait] : waits) wait.done(ShardStopped());
  timers_.Shutdown();
  if (resolver_.joinable()) resolver_.join();
}

ShardEngine::Stats ShardEngine::stats() const {
  const Lock lock(mutex_);
  Stats stats = stats_;
  if (participant_.promise().has_value()) stats.prepared_for = run::Now() - prepared_at_;
  return stats;
}

bool ShardEngine::is_open() const {
  const Lock lock(mutex_);
  return participant_.is_open();
}

// While commits are prepared, it looks now and then, so that they need not wake it.
void ShardEngine::Run() {
  Lock lock(mutex_);
  absl::Status reported;
  Instant inherited = Instant::Min();  // a prepare of the last writer has waited already
  for (uint64_t seen = 0; !is_stopped_;) {
    absl::Status status;
    if (!participant_.is_open()) {
      status = LookForPrepare(lock);
      inherited = prepared_at_;
    }
    const bool is_late =
        prepared_at_ == inherited || prepared_at_ + options_.patience <= run::Now();
    if (participant_.promise().has_value() && !participant_.verdict().has_value() && is_late) {
      status = AskHome(lock);
    }
    if (participant_.verdict().has_value()) status = AppendVerdict(lock);
    if (!status.ok() && status.code() != reported.code()) options_.report_trouble(status);
    reported = status;
    is_resolver_idle_ =
        !participant_.keeps_write_lock() && std::exchange(seen, stats_.prepared) == stats_.prepared;
    if (is_resolver_idle_) wake_.wait(lock, [this] { return is_stopped_ || !is_resolver_idle_; });
    wake_.wait_for(lock, options_.patience, [this] { return is_stopped_; });
  }
}

absl::Status ShardEngine::LookForPrepare(Lock& lock) {
  lock.unlock();
  absl::StatusOr<std::optional<PreparedCommit>> found = FindPrepare(volume_);
  lock.lock();
  RETURN_IF_ERROR(found.status());
  if (!found->has_value()) {
    participant_.Open(std::nullopt, volume_.head());
    Unblock(lock);
    return absl::OkStatus();
  }
  commit_ = **std::move(found);
  participant_.Open(commit_.promise, volume_.head());
  prepared_at_ = run::Now();
  // A copy of a shard is no part of the original's database, and must not ask its home.
  if (commit_.volume == volume_id()) {
    has_prepared_ = true;
  } else {
    participant_.Learn(commit_.promise.id, /*is_committed=*/false);
  }
  return absl::OkStatus();
}

absl::Status ShardEngine::AskHome(Lock& lock) {
  SEXTANT_CHECK(commit_.volume == volume_id()) << "a copy asks the home of its original";
  const shard::Promise promise = commit_.promise;
  const shard::ShardNumber own = commit_.shard;
  const VolumeId home_volume = commit_.home_volume;
  lock.unlock();
  const absl::StatusOr<shard::Decisions> decisions = options_.ask_home(home_volume);
  lock.lock();
  if (!decisions.ok()) {
    return {decisions.status().code(),
            Text("shard ", own, " waits for shard ", promise.home,
                 " to decide a commit: ", View(decisions.status().message()))};
  }
  const bool was_known = participant_.verdict().has_value();
  participant_.Learn(promise.id, shard::IsDecided(*decisions, own, promise.id));
  if (!was_known && participant_.verdict().has_value()) ++stats_.resolved;
  return absl::OkStatus();
}

absl::Status ShardEngine::AppendVerdict(Lock& lock) {
  if (is_appending_ || is_stopped_) return absl::OkStatus();
  SEXTANT_CHECK(participant_.verdict().has_value() &&
                participant_.promise()->id == commit_.promise.id)
      << "the verdict is not that of the stored changes";
  is_appending_ = true;
  const std::vector<page::PageChange> none;
  const std::vector<page::PageChange>& changes = *participant_.verdict() ? commit_.changes : none;
  lock.unlock();
  const absl::StatusOr<Lsn> outcome = AppendOutcome(volume_, changes);
  lock.lock();
  is_appending_ = false;
  RETURN_IF_ERROR(outcome.status());
  participant_.NoteFinished(*outcome, volume_.vdl());
  commit_ = {};
  Unblock(lock);
  return absl::OkStatus();
}

void ShardEngine::Unblock(Lock& lock) {
  compute::WriteLock::Guard guard;
  if (!participant_.keeps_write_lock()) guard = std::move(write_lock_);
  const std::map<uint64_t, Wait> waits = std::exchange(waits_, {});
  const Lsn floor = participant_.read_floor();
  lock.unlock();
  for (const auto& [number, wait] : waits) {
    timers_.Cancel(wait.timer);
    wait.done(floor);
  }
  // One of the waits releases the commit's row locks. The next holder of the write lock must not
  // meet them, because a definition cannot yield to wait for a row, and would fail.
  guard.Release();
  lock.lock();
}

absl::StatusOr<Lsn> ShardEngine::Prepare(
    PreparedCommit commit, const std::vector<compute::PageWrite>& writes,
    const std::function<compute::WriteLock::Guard()>& take_write_lock) {
  has_prepared_ = true;
  commit.volume = volume_id_;
  Lock lock(mutex_);
  SEXTANT_CHECK(!is_appending_) << "two appends under one write lock";
  participant_.NotePrepare(commit.promise, volume_.head());
  commit_ = commit;
  prepared_at_ = run::Now();
  is_appending_ = true;
  lock.unlock();
  absl::StatusOr<Lsn> lsn = AppendPrepare(volume_, writes, &commit);
  lock.lock();
  is_appending_ = false;
  if (!lsn.ok()) {
    participant_.Withdraw();
    return lsn;
  }
  write_lock_ = take_write_lock();
  commit_ = std::move(commit);
  ++stats_.prepared;
  if (std::exchange(is_resolver_idle_, false)) wake_.notify_all();
  return lsn;
}

void ShardEngine::Finish(shard::CommitId id, bool is_committed) {
  Lock lock(mutex_);
  participant_.Learn(id, is_committed);
  if (participant_.verdict().has_value()) AppendVerdict(lock).IgnoreError();  // Run repeats it
}

std::optional<Lsn> ShardEngine::ReadFloor() const {
  const Lock lock(mutex_);
  if (participant_.BlocksReads(volume_.vdl())) return std::nullopt;
  return participant_.read_floor();
}

void ShardEngine::WhenReadable(absl::Duration timeout, LsnCallback done) {
  Lock lock(mutex_);
  if (participant_.BlocksReads(volume_.vdl())) {
    return AwaitOutcome(std::move(lock), timeout, std::move(done));
  }
  const Lsn floor = participant_.read_floor();
  lock.unlock();
  done(floor);
}

void ShardEngine::WhenFinished(shard::CommitId id, absl::Duration timeout, LsnCallback done) {
  Lock lock(mutex_);
  const std::optional<shard::Promise> promise = participant_.promise();
  if (promise.has_value() && promise->id == id) {
    return AwaitOutcome(std::move(lock), timeout, std::move(done));
  }
  const std::optional<Lsn> outcome = participant_.OutcomeOf(id);
  lock.unlock();
  if (outcome.has_value()) return done(*outcome);
  done(absl::NotFoundError("the outcome of the commit is too long ago: retry"));
}

void ShardEngine::AwaitOutcome(Lock lock, absl::Duration timeout, LsnCallback done) {
  if (is_stopped_) {
    lock.unlock();
    return done(ShardStopped());
  }
  const uint64_t number = next_wait_++;
  const auto expire = [this, number] {
    Lock expiring(mutex_);
    const auto wait = waits_.extract(number);
    const std::optional<shard::Promise> promise = participant_.promise();
    expiring.unlock();
    if (wait.empty()) return;
    wait.mapped().done(absl::DeadlineExceededError(
        promise.has_value()
            ? Text("this shard waits for shard ", promise->home,
                   " to decide a commit: retry, and check that shard with `sextant status`")
            : "this shard cannot read its first page yet: retry"));
  };
  waits_[number] = {timers_.After(timeout, expire), std::move(done)};
}

// A reply that does not see `is_holding_` has read its VDL before this does.
shard::Answer ShardEngine::Hold(absl::Duration time) {
  const Lock lock(mutex_);
  is_holding_ = true;
  const std::optional<Instant> was_until = participant_.hold_until();
  const Lsn vdl = volume_.vdl();
  const Instant now = run::Now();
  const uint64_t hold = participant_.Hold(vdl, now, time);
  const Lsn shown = participant_.Shown(vdl);
  if (const Instant until = *participant_.hold_until(); until != was_until) {
    timers_.Cancel(hold_timer_);
    hold_timer_ = timers_.After(until - now, [this, until] {
      Lock expiring(mutex_);
      participant_.Expire(until);
      AfterHold(std::move(expiring));
    });
  }
  return {.lsn = shown, .promise = participant_.PromiseAt(shown), .hold = hold};
}

Lsn ShardEngine::Release(uint64_t hold) {
  Lock lock(mutex_);
  const Lsn shown = participant_.Shown(volume_.vdl());
  participant_.Release(hold);
  AfterHold(std::move(lock));
  return shown;
}

void ShardEngine::AfterHold(Lock lock) {
  if (participant_.hold_until().has_value()) return;
  is_holding_ = false;
  const std::vector<DurableCallback> replies = std::exchange(held_back_, {});
  lock.unlock();
  for (const DurableCallback& reply : replies) reply(absl::OkStatus());
}

Lsn ShardEngine::vdl() const {
  const Lsn vdl = volume_.vdl();
  if (!is_holding_) return vdl;
  const Lock lock(mutex_);
  return participant_.Shown(vdl);
}

void ShardEngine::WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) {
  volume_.WhenDurable(lsn, timeout, [this, lsn, done = std::move(done)](absl::Status status) {
    if (status.ok() && is_holding_) {
      const Lock lock(mutex_);
      if (participant_.Shown(lsn) < lsn && !is_stopped_) return held_back_.push_back(done);
    }
    done(std::move(status));
  });
}

}  // namespace sextant::sql
