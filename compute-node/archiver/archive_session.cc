// See archive_session.h.
#include "compute-node/archiver/archive_session.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "backup/archive/maintenance.h"
#include "backup/store/name_mark.h"
#include "backup/store/patient_target.h"
#include "backup/store/secure_mark.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/rpc/tls.h"
#include "common/run/clock.h"
#include "compute-node/archiver/prune.h"
#include "compute-node/archiver/snapshot.h"
#include "compute-node/archiver/starting_point.h"
#include "compute-node/pages/background_pace.h"

namespace sextant::backup {
namespace {

constexpr absl::Duration kMaintenanceInterval = absl::Seconds(5);
constexpr absl::Duration kPruneInterval = absl::Minutes(10);
constexpr absl::Duration kPruneIntervalWhenFull = absl::Seconds(10);
// After a snapshot that could not be taken, or verified.
constexpr absl::Duration kShortestPause = absl::Seconds(2);
constexpr absl::Duration kLongestPause = absl::Hours(1);
// After log that could not be stored.
constexpr absl::Duration kShortestRest = absl::Seconds(1);
constexpr absl::Duration kLongestRest = absl::Seconds(10);

// The size of a sparse snapshot is known only at its end.
constexpr uint64_t kUnknownBytes = UINT64_MAX;

int64_t NowUs() { return absl::ToUnixMicros(run::WallTime()); }

// A snapshot must not seem older than its commit, although the clock was set back after that.
int64_t TimeBeforeSteps(const ArchiveCatalog& catalog, const ArchivedPoint& point) {
  int64_t time_us = point.time_us;
  for (const StepNote& note : catalog.steps) {
    if (note.step.after == point.lsn) time_us = std::max(time_us, note.step.from_us);
  }
  return time_us;
}

}  // namespace

ArchiveSession::ArchiveSession(compute::WriterVolume* volume, SettingKeeper* keeper,
                               ArchiveSetting setting, ArchiverOptions options,
                               std::function<absl::Status()> goes_on)
    : volume_(*volume),
      keeper_(*keeper),
      setting_(std::move(setting)),
      options_(std::move(options)),
      goes_on_(std::move(goes_on)),
      ship_backoff_(kShortestRest, kLongestRest),
      task_backoff_(kShortestPause, kLongestPause) {
  if (setting_.is_suspended) {
    progress_.is_refused = true;
  } else if (auto hold = volume_.OpenArchiveView(volume_.status(/*max_pgs=*/0).progress.pgmrpl);
             hold.ok()) {
    hold_ = *std::move(hold);
  }
}

ArchiveProgress ArchiveSession::progress() const {
  std::lock_guard lock(mutex_);
  ArchiveProgress progress = progress_;
  progress.is_target_silent = progress.listed_at && run::Now() > overdue_at_;
  if (progress.is_target_silent) {
    progress.lsn = Lsn();
    progress.listed_at.reset();
  }
  return progress;
}

absl::Status ArchiveSession::Step() {
  if (setting_.is_suspended) return Refusal(Admission::kCopy, setting_);
  // A split that fails leaves no archive behind.
  if (setting_.split_after() != Lsn() && keeper_.is_unused()) return absl::OkStatus();
  if (archive_ == nullptr) RETURN_IF_ERROR(Open());
  const bool was_well = watch_->verdict().ok();
  if (watch_->Step()) {
    is_assessment_due_ = true;
    const absl::StatusOr<Sealer> key = Sealer::Make(setting_.key_file);
    has_stale_key_ = key.ok() && !key->HasSameKey(archive_->sealer());
    if (!was_well) next_ship_ = next_check_ = Instant();
  }
  if (const std::optional<absl::Status> result = tasks_.TakeResult()) EndTask(*result);
  absl::Status trouble = watch_->verdict();
  if (trouble.ok()) {
    trouble = Ship();
  } else {
    is_assessment_valid_ = false;
  }
  if (watch_->is_refused() && !tasks_.is_busy()) {
    // The storage nodes need not keep log for an archive that belongs to somebody else.
    hold_ = nullptr;
    shipper_ = nullptr;
  }
  Publish();
  ContinueMaintenance(trouble);
  return trouble;
}

absl::Status ArchiveSession::Flush() {
  const bool may_ship = shipper_ != nullptr && watch_->verdict().ok() && !is_log_held_;
  return may_ship ? shipper_->Flush(volume_.vdl()) : absl::OkStatus();
}

absl::Status ArchiveSession::Open() {
  ASSIGN_OR_RETURN(Sealer sealer, Sealer::Make(setting_.key_file));
  ASSIGN_OR_RETURN(std::shared_ptr<Target> target, options_.open_target(setting_.to));
  target_ =
      std::make_shared<PinnedTarget>(std::make_shared<PatientTarget>(std::move(target), goes_on_));
  archive_ = std::make_unique<Archive>(target_, std::move(sealer), volume_.volume());
  watch_ = std::make_unique<TargetWatch>(&volume_, &keeper_, target_.get(), archive_.get(),
                                         setting_, options_.check_interval);
  check_ = std::make_unique<RestoreCheck>(archive_.get());
  return absl::OkStatus();
}

absl::Status ArchiveSession::Ship() {
  if (is_log_gone_ && !tasks_.is_busy()) shipper_ = nullptr;
  const bool is_due = run::Now() >= next_ship_;
  if (is_due) {
    shipped_ = setting_.shard ? Mark(NameOf(*setting_.shard), "shard\n") : absl::OkStatus();
  }
  if (is_due && shipped_.ok() && shipper_ == nullptr) shipped_ = Begin();
  // A loss must show even while the log cannot be stored.
  if (shipper_ != nullptr && (is_due || is_assessment_valid_) && is_assessment_due_) {
    shipped_.Update(Assess());
  }
  if (!is_due) return shipped_;
  is_log_held_ &= needs_snapshot_;
  if (shipped_.ok() && rpc::IsTlsOn()) shipped_ = Mark(kSecureMark, "tls\n");
  if (shipped_.ok() && !options_.database.empty()) {
    shipped_ = Mark(Text(kNameMarkPrefix, options_.database), "database\n");
  }
  if (shipped_.ok() && !is_log_held_) {
    shipped_ = shipper_->Step();
    is_log_gone_ |= absl::IsOutOfRange(shipped_);
  }
  if (shipped_.ok()) ship_backoff_.Reset();
  const absl::Duration pause = shipped_.ok() ? absl::ZeroDuration() : ship_backoff_.Next();
  next_ship_ = run::Now() + pause;
  if (pause == kShortestRest) watch_->CheckSoon();
  return shipped_;
}

absl::Status ArchiveSession::Mark(const std::string& name, std::string_view content) {
  return archive_->Has(name) ? absl::OkStatus() : archive_->Put(name, content);
}

absl::Status ArchiveSession::Begin() {
  ASSIGN_OR_RETURN(StartingPoint start,
                   FindStartingPoint(&volume_, *archive_, is_log_gone_, setting_.split_after()));
  if (start.gap_after != Lsn()) {
    NoteLoss(Text("the log between LSN ", start.gap_after, " and LSN ", start.point.lsn,
                  " is not in the archive, and the volume no longer has it"));
  } else if (start.is_new && watch_->was_emptied()) {
    NoteLoss("the target has lost the archive");
  }
  spdlog::info("log archiving has started{}",
               rpc::Fields("target", setting_.to, "after", start.point.lsn));
  shipper_ = std::make_unique<LogShipper>(&volume_, archive_.get(), options_.interval,
                                          std::move(start.point), start.archived_us,
                                          std::move(start.bases), start.is_sparse);
  needs_snapshot_ = start.needs_snapshot;
  is_log_held_ = start.is_log_held;
  is_log_gone_ = is_whole_ = is_assessment_valid_ = false;
  is_assessment_due_ = true;
  restorable_.reset();
  hold_ = nullptr;
  next_check_ = Instant();
  // The first snapshot does not wait for a pause in the log.
  const bool is_first = start.is_log_held || start.is_new;
  if (is_first && !tasks_.is_busy()) {
    if (const absl::Status started = StartSnapshot(); !started.ok()) EndTask(started);
  }
  return absl::OkStatus();
}

absl::Status ArchiveSession::Assess() {
  is_assessment_due_ = false;
  const absl::StatusOr<Restorable> found = check_->Run();
  is_assessment_valid_ = found.ok();
  if (!found.ok()) {
    is_assessment_due_ = true;
    return found.status();
  }
  const Lsn point = shipper_->point().lsn;
  const bool was_whole = std::exchange(is_whole_, found->reach != Lsn() && found->reach >= point);
  if (was_whole && !is_whole_) {
    NoteLoss(found->reach == Lsn()
                 ? "the target has lost the archive's snapshots"
                 : Text("the target has lost log between LSN ", found->reach, " and LSN ", point));
    next_check_ = Instant();
  } else if (found->has_found_damage ||
             (was_whole && restorable_ && found->holes > restorable_->holes)) {
    NoteLoss("the target has lost objects of the archive");
  }
  restorable_ = *found;
  assessed_at_ = watch_->listed_at();
  return absl::OkStatus();
}

void ArchiveSession::NoteLoss(const std::string& what) {
  spdlog::warn("the archive has a hole{}", rpc::Fields("target", setting_.to, "cause", what));
  std::lock_guard lock(mutex_);
  progress_.loss = Text("at ", UtcText(run::WallTime()), " the writer found that ", what,
                        ": `sextant backup list` shows what can be restored");
}

void ArchiveSession::Publish() {
  const bool is_known = is_assessment_valid_ && restorable_ && shipper_ != nullptr;
  Lsn lsn = is_known ? restorable_->reach : Lsn();
  if (is_known && is_whole_) lsn = std::max(lsn, shipper_->point().lsn);
  std::lock_guard lock(mutex_);
  progress_.lsn = lsn;
  progress_.listed_at = is_known ? std::optional(assessed_at_) : std::nullopt;
  progress_.is_refused = watch_->is_refused();
  if (watch_->verdict().ok()) progress_.timeline = FormatTimeline(keeper_.timeline());
  overdue_at_ = watch_->overdue_at();
}

// `trouble`: why the log is not archived now.
void ArchiveSession::ContinueMaintenance(const absl::Status& trouble) {
  if (const std::optional<absl::Status> result = tasks_.TakeResult()) return EndTask(*result);
  if (tasks_.is_busy() || !watch_->is_admitted()) return;
  const Instant now = run::Now();
  // Deleting does not wait for the rest: it may be what makes room for the rest.
  const bool is_full =
      absl::IsResourceExhausted(trouble) || absl::IsResourceExhausted(task_result_);
  if (!tidied_at_ || now >= *tidied_at_ + (is_full ? kPruneIntervalWhenFull : kPruneInterval)) {
    tidied_at_ = now;
    is_pruning_ = true;
    return tasks_.Start([this, horizon_us = HorizonUs()] {
      return Prune(&volume_, archive_.get(), horizon_us, Tell("deletes what is too old", 0));
    });
  }
  if (!trouble.ok() || is_assessment_due_ || !shipper_->is_even() || now < next_check_) return;
  next_check_ = now + kMaintenanceInterval;
  const ArchiveCatalog catalog = archive_->catalog();
  const MaintenanceTask task =
      needs_snapshot_ || !is_whole_
          ? MaintenanceTask::kTakeSnapshot
          : NextMaintenanceTask(catalog, shipper_->point().lsn, NowUs(), setting_.keep);
  if (task == MaintenanceTask::kTakeSnapshot) {
    if (const absl::Status started = StartSnapshot(); !started.ok()) EndTask(started);
  } else if (task == MaintenanceTask::kVerifySnapshot) {
    const auto unverified =
        std::find_if(catalog.snapshots.rbegin(), catalog.snapshots.rend(),
                     [](const Snapshot& snapshot) { return snapshot.is_usable(); });
    tasks_.Start([this, id = unverified->id] { return Verify(id, Tell("proves a snapshot", 0)); });
  }
}

void ArchiveSession::EndTask(const absl::Status& result) {
  if (!result.ok() && !absl::IsCancelled(result)) {
    spdlog::warn("the archive's snapshots are behind{}",
                 rpc::Fields("target", setting_.to, "error", result));
  }
  if (std::exchange(is_pruning_, false)) {
    if (absl::IsResourceExhausted(task_result_)) next_check_ = Instant();
  } else {
    task_result_ = result;
    is_assessment_due_ = true;
    // The held log is not read, so only the snapshot shows that its point is too old.
    is_log_gone_ |= is_log_held_ && absl::IsOutOfRange(result);
    if (result.ok()) task_backoff_.Reset();
    next_check_ = result.ok() ? Instant() : run::Now() + task_backoff_.Next();
  }
  std::lock_guard lock(mutex_);
  progress_.doing = "";
  progress_.trouble = std::string((result.ok() ? task_result_ : result).message());
}

// A jump of the clock counts only once the archive has a note of it, and then as no time.
int64_t ArchiveSession::HorizonUs() const {
  const int64_t keep_us = absl::ToInt64Microseconds(setting_.keep);
  if (shipper_ != nullptr) return std::min(NowUs(), shipper_->ArchiveClockUs()) - keep_us;
  // A full target can keep the shipper from starting, and deleting is what makes room.
  const std::vector<Window> windows = Windows(archive_->catalog());
  return windows.empty() ? 0 : std::min(NowUs(), windows.back().last_us) - keep_us;
}

// The log that follows has to fit it, so it begins where nothing is on its way.
absl::Status ArchiveSession::StartSnapshot() {
  ArchivedPoint point = shipper_->point();
  std::optional<uint64_t> pages;
  if (!shipper_->is_sparse()) {
    ASSIGN_OR_RETURN(const uint64_t count, CountDatabasePages(&volume_, point));
    shipper_->AddBase({point.lsn, count});
    pages = count;
  }
  const SnapshotId id{.lsn = point.lsn,
                      .epoch = volume_.epoch(),
                      .time_us = TimeBeforeSteps(archive_->catalog(), point),
                      .taken_us = NowUs(),
                      .tag = archive_->tag()};
  tasks_.Start([this, point, pages, id]() mutable -> absl::Status {
    const uint64_t bytes = pages ? *pages * volume_.geometry().page_bytes : kUnknownBytes;
    RETURN_IF_ERROR(
        TakeSnapshot(&volume_, archive_.get(), id, point, pages, Tell("takes a snapshot", bytes)));
    point.view = nullptr;  // The verification holds a newer point.
    needs_snapshot_ = false;
    is_assessment_due_ = true;
    return Verify(id, Tell("proves a snapshot", 0));
  });
  return absl::OkStatus();
}

absl::Status ArchiveSession::Verify(const SnapshotId& id, const Pace& pace) {
  const auto find = [&] {
    const ArchiveCatalog catalog = archive_->catalog();
    const auto found = std::ranges::find(catalog.snapshots, id, &Snapshot::id);
    return found != catalog.snapshots.end() ? *found : Snapshot{.id = id};  // the target lost it
  };
  RETURN_IF_ERROR(VerifySnapshot(
      &volume_, archive_.get(), find(), [this] { return shipper_->point(); }, pace));
  if (!find().is_verified) {
    return absl::DataLossError(
        "a snapshot is damaged, or the log after it is: see `sextant backup list` for details. A "
        "new snapshot will be taken");
  }
  if (progress().is_refused) return absl::OkStatus();
  return Prune(&volume_, archive_.get(), HorizonUs(), pace);
}

// The pace shows the bytes that are done. While commits come in, it works half of the time.
Pace ArchiveSession::Tell(const std::string& what, uint64_t of) {
  Say(what);
  return [this, what, of, last = run::Now(), head = volume_.head(),
          done = uint64_t{0}](uint64_t bytes) mutable {
    constexpr compute::BackgroundPace kPace{.longest = absl::Seconds(1)};
    done += bytes;
    if (of == kUnknownBytes) {
      Say(Text(what, ", ", done / 1'000'000, " MB"));
    } else if (of > 0) {
      Say(Text(what, ", ", done * 100 / of, " %"));
    }
    const bool is_under_load = volume_.head() != head;
    if (is_under_load) run::Pause(kPace.RestAfter(run::Now() - last, is_under_load));
    head = volume_.head();
    last = run::Now();
    return goes_on_();
  };
}

void ArchiveSession::Say(std::string doing) {
  std::lock_guard lock(mutex_);
  progress_.doing = std::move(doing);
}

}  // namespace sextant::backup
