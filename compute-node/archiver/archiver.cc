// See archiver.h.
#include "compute-node/archiver/archiver.h"

#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/rpc/logging.h"
#include "common/run/clock.h"

namespace sextant::backup {
namespace {

constexpr absl::Duration kStepInterval = absl::Milliseconds(200);
constexpr absl::Duration kSettingInterval = absl::Seconds(1);  // at the setting
constexpr absl::Duration kFlushTimeout = absl::Seconds(5);

// Commits go first, also before threads that this one starts. Linux has a niceness for each thread.
void BeNice() {
  constexpr int kNiceness = 10;
  (void)setpriority(PRIO_PROCESS, static_cast<id_t>(gettid()), kNiceness);
}

}  // namespace

Archiver::Archiver(compute::WriterVolume* volume, compute::WriteLock* write_lock,
                   ArchiverOptions options)
    : volume_(*volume),
      options_(std::move(options)),
      keeper_(volume, write_lock),
      thread_("archiver", [this] { Run(); }) {}

void Archiver::Stop() {
  Finish(absl::ZeroDuration());
  if (thread_.joinable()) thread_.join();
}

void Archiver::Finish(absl::Duration patience) {
  std::unique_lock lock(mutex_);
  if (!is_stopping_) stop_by_ = run::Now() + patience;
  is_stopping_ = true;
  changed_.notify_all();
  changed_.wait_until(lock, stop_by_, [this] { return is_finished_; });
}

bool Archiver::AwaitEnd(absl::Duration patience) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, patience, [this] { return has_ended_; });
  return has_ended_;
}

ArchiverStatus Archiver::status() const {
  std::lock_guard lock(mutex_);
  ArchiverStatus status{.setting = setting_};
  // Without a setting, the only trouble of the archive is a setting that cannot be understood.
  if (setting_ || absl::IsDataLoss(trouble_) || absl::IsUnimplemented(trouble_)) {
    status.trouble = std::string(trouble_.message());
  }
  if (session_ != nullptr) status.progress = session_->progress();
  if (status.progress.is_target_silent) status.trouble = "the target does not answer";
  if (setting_ && status.progress.lsn < volume_.vdl()) status.behind = run::Now() - even_at_;
  return status;
}

void Archiver::Run() {
  BeNice();
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    lock.unlock();
    const absl::Status done = Step();
    lock.lock();
    const bool is_news = done.message() != trouble_.message();
    trouble_ = absl::IsCancelled(done) ? absl::OkStatus() : done;
    if (!trouble_.ok() && is_news) {
      spdlog::warn("log archiving is interrupted{}", rpc::Fields("error", trouble_));
    } else if (done.ok() && is_news && setting_) {
      spdlog::info("log archiving has resumed{}", rpc::Fields("target", setting_->to));
    }
    // A pause after each chunk would limit the archive to 20 MB of log a second.
    if (session_ != nullptr && session_->TakeBacklog()) continue;
    changed_.wait_for(lock, kStepInterval, [this] { return is_stopping_; });
  }
  const bool is_well = session_ != nullptr && trouble_.ok();
  lock.unlock();
  if (is_well && volume_.CheckOpen().ok()) session_->Flush().IgnoreError();
  lock.lock();
  is_finished_ = true;
  changed_.notify_all();
  std::shared_ptr<ArchiveSession> session = std::move(session_);
  ++session_number_;
  lock.unlock();
  session = nullptr;
  lock.lock();
  has_ended_ = true;
  changed_.notify_all();
}

absl::Status Archiver::Step() {
  if (!volume_.CheckOpen().ok()) return absl::OkStatus();  // its status says why
  absl::Status status = CheckSetting();
  if (session_ == nullptr) return status;
  const Instant before = run::Now();
  const Lsn vdl = volume_.vdl();
  status.Update(session_->Step());
  std::lock_guard lock(mutex_);
  if (session_->progress().lsn >= vdl) even_at_ = before;
  return status;
}

// Begins and ends what the setting says.
absl::Status Archiver::CheckSetting() {
  {
    std::lock_guard lock(mutex_);
    if (run::Now() < next_check_ && !absl::IsCancelled(checked_)) return checked_;
    next_check_ = run::Now() + kSettingInterval;
  }
  const absl::StatusOr<std::optional<ArchiveSetting>> setting = keeper_.Poll();
  checked_ = setting.status();
  if (setting.ok() && (*setting != setting_ || (session_ && session_->has_stale_key()))) {
    ChangeSession(*setting);
  }
  return checked_;
}

void Archiver::ChangeSession(const std::optional<ArchiveSetting>& setting) {
  std::unique_lock lock(mutex_);
  const bool is_well = session_ != nullptr && trouble_.ok();
  const uint64_t number = session_number_ + 1;
  flush_by_ = run::Now() + kFlushTimeout;
  lock.unlock();
  // A new session in the same target continues the log anyway, and may have a new key for it.
  if (is_well && (!setting || setting->to != setting_->to)) {
    if (const absl::Status flushed = session_->Flush(); !flushed.ok()) {
      spdlog::warn("archiving has ended without the last commits{}",
                   rpc::Fields("target", setting_->to, "error", flushed));
    }
  }
  std::shared_ptr<ArchiveSession> session;  // the old one ends last, without the lock
  if (setting) {
    session = std::make_shared<ArchiveSession>(&volume_, &keeper_, *setting, options_,
                                               [this, number] { return CheckGoesOn(number); });
  }
  lock.lock();
  if (!setting || !setting_ || setting->to != setting_->to) even_at_ = run::Now();
  setting_ = setting;
  session_number_ = number;
  flush_by_ = Instant();
  trouble_ = absl::OkStatus();
  std::swap(session_, session);
  lock.unlock();
}

// For whoever waits for a target, or works for long, in the session with that number.
absl::Status Archiver::CheckGoesOn(uint64_t session) {
  const absl::Status changed = absl::CancelledError("the archive's setting has changed");
  std::optional<ArchiveSetting> setting;
  {
    std::lock_guard lock(mutex_);
    if (session != session_number_) return changed;
    if (is_stopping_ && run::Now() >= stop_by_) return absl::CancelledError("the node is stopping");
    if (is_stopping_ || run::Now() < std::max(next_check_, flush_by_)) return absl::OkStatus();
    setting = setting_;
  }
  const absl::StatusOr<std::optional<ArchiveSetting>> now = keeper_.Read();
  return !now.ok() || *now == setting ? absl::OkStatus() : changed;
}

}  // namespace sextant::backup
