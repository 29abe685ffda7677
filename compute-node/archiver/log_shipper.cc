// See log_shipper.h.
#include "compute-node/archiver/log_shipper.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/page/time_stamp.h"
#include "common/run/clock.h"
#include "compute-node/archiver/foreign_page_check.h"
#include "compute-node/archiver/target_watch.h"

namespace sextant::backup {
namespace {

constexpr absl::Duration kSignInterval = absl::Seconds(10);
constexpr absl::Duration kAnswerTimeout = absl::Seconds(10);
constexpr size_t kChunkBytes = 4 << 20;  // before compression
constexpr size_t kMostSmallChunks = 100;

}  // namespace

LogShipper::LogShipper(compute::WriterVolume* volume, Archive* archive, absl::Duration interval,
                       ArchivedPoint from, int64_t archived_us, std::vector<LogBase> bases,
                       bool is_sparse)
    : volume_(*volume),
      archive_(*archive),
      interval_(interval),
      page_bytes_(volume->geometry().page_bytes),
      is_sparse_(is_sparse),
      bases_(std::move(bases)),
      clock_{.stamps = compute::StampReader(), .time_us = archived_us},
      gathered_after_(from.lsn),
      point_(std::move(from)),
      archived_us_(archived_us),
      archived_at_(run::Now()) {
  clock_.Read(point_.lsn, point_.time_us);
  clock_at_point_ = clock_;
  tail_.emplace(volume, point_.lsn);
}

void LogShipper::Clock::Read(Lsn after, int64_t reading_us) {
  const bool is_step = log::IsClockStep(time_us, reading_us);
  if (is_step) steps.push_back({after, time_us, reading_us});
  time_us = is_step ? reading_us : std::max(time_us, reading_us);
}

int64_t LogShipper::ArchiveClockUs() const {
  std::lock_guard lock(mutex_);
  return archived_us_ + absl::ToInt64Microseconds(run::Now() - archived_at_);
}

ArchivedPoint LogShipper::point() const {
  std::lock_guard lock(mutex_);
  return point_;
}

absl::Status LogShipper::Step() {
  RETURN_IF_ERROR(Take());
  const Instant now = run::Now();
  if (!fresh_.records.empty()) {
    const bool is_full = fresh_.records.size() >= kChunkBytes;
    if (is_full || now >= fresh_since_ + interval_) RETURN_IF_ERROR(PutFresh());
    has_backlog_ = is_full;
    return absl::OkStatus();
  }
  return now >= next_sign_ || clock_.is_behind ? PutSignOfLife() : absl::OkStatus();
}

absl::Status LogShipper::Flush(Lsn through) {
  do {
    RETURN_IF_ERROR(Take());
    if (!fresh_.records.empty()) RETURN_IF_ERROR(PutFresh());
  } while (tail_->position() < through);
  return absl::OkStatus();
}

absl::Status LogShipper::Take() {
  while (volume_.vdl() > tail_->position() && fresh_.records.size() < kChunkBytes) {
    if (fresh_.records.empty()) fresh_since_ = run::Now();
    const absl::Status taken = TakeRecords();
    if (!taken.ok()) {
      fresh_.Clear();
      clock_ = clock_at_point_;
      tail_.emplace(&volume_, point_.lsn);
      return taken;
    }
  }
  return absl::OkStatus();
}

absl::Status LogShipper::TakeRecords() {
  ASSIGN_OR_RETURN(std::vector<log::RedoRecord> records, tail_->Next(absl::ZeroDuration()));
  RETURN_IF_ERROR(CheckLogHasOnlyDatabase(&volume_, records, is_sparse_));
  auto commit = records.begin();
  for (auto it = records.begin(); it != records.end(); ++it) {
    while (commit < it || !commit->header.is_cpl) ++commit;
    if (it == commit) RETURN_IF_ERROR(TakeTime(&*it));
    log::RecordHeader header = it->header;
    if (!NeedsImage(header)) {
      fresh_.Append(archive_.volume(), header, it->payload);
      continue;
    }
    ASSIGN_OR_RETURN(const std::string image, PageAsOf(commit->header.lsn, header.page));
    header.is_full_image = true;
    fresh_.Append(archive_.volume(), header, image);
  }
  return absl::OkStatus();
}

// Where a page behind the end of a snapshot's database is changed for the first time since, what it
// held before is nowhere in the archive. A sparse snapshot has no end.
bool LogShipper::NeedsImage(const log::RecordHeader& header) const {
  if (is_sparse_ || header.is_full_image || header.prev_page_lsn == Lsn()) return false;
  return std::any_of(bases_.begin(), bases_.end(), [&header](const LogBase& base) {
    return header.page.value() >= base.pages && header.prev_page_lsn <= base.lsn;
  });
}

absl::StatusOr<std::string> LogShipper::PageAsOf(Lsn commit, PageNo page) const {
  ASSIGN_OR_RETURN(const std::unique_ptr<compute::ReadView> view, volume_.OpenView(commit));
  view->SetPatience(kAnswerTimeout);
  ASSIGN_OR_RETURN(const compute::PageRef image, volume_.ReadPage(*view, page));
  return image->bytes;
}

// Moves the time of a commit from its last record to the list of times.
absl::Status LogShipper::TakeTime(log::RedoRecord* last) {
  const std::optional<uint64_t> stamp =
      page::RemoveTimeStamp(page_bytes_, &last->payload, &last->header.is_full_image);
  if (fresh_.times.empty() && clock_.stamps.LacksBase(stamp)) {
    ASSIGN_OR_RETURN(const std::optional<int64_t> base_us, TimeOfPoint());
    clock_.stamps = compute::StampReader(base_us);
  }
  const std::optional<int64_t> time_us = clock_.stamps.Next(stamp);
  clock_.is_behind = !time_us;
  if (!time_us) {
    const int64_t latest_us = std::max(absl::ToUnixMicros(run::WallTime()), clock_.time_us);
    if (!fresh_.times.empty() && fresh_.times.back().earliest_us) fresh_.times.pop_back();
    fresh_.times.push_back({last->header.lsn, latest_us, clock_.time_us});
    return absl::OkStatus();
  }
  const int64_t before_us = clock_.time_us;
  clock_.Read(fresh_.times.empty() ? point_.lsn : fresh_.times.back().through, *time_us);
  if (!fresh_.times.empty() && clock_.time_us >= before_us) {
    fresh_.times.back().time_us = std::min(fresh_.times.back().time_us, clock_.time_us);
  }
  fresh_.times.push_back({last->header.lsn, clock_.time_us});
  return absl::OkStatus();
}

// The recorded time of the commit at point(), which the next stamp counts from. The log may have
// been collected through that commit, but then a chunk or a sign of life in the archive has it.
absl::StatusOr<std::optional<int64_t>> LogShipper::TimeOfPoint() const {
  const absl::StatusOr<int64_t> known = volume_.history().CommitTimeOf(point_.lsn);
  if (known.ok()) return *known;
  const ArchiveCatalog catalog = archive_.catalog();
  for (const LogChunk& chunk : catalog.log) {
    if (chunk.through != point_.lsn) continue;
    const absl::StatusOr<std::string> bytes = archive_.Get(NameOf(chunk));
    if (absl::IsDataLoss(bytes.status()) || absl::IsFailedPrecondition(bytes.status())) continue;
    RETURN_IF_ERROR(bytes.status());
    const absl::StatusOr<LogRun> run = DecodeLogRun(*bytes);
    if (!run.ok() || run->are_times_from_memory || run->times.empty()) continue;
    const CommitTime& last = run->times.back();
    if (last.through == point_.lsn && !last.earliest_us) return last.time_us;
  }
  if (absl::IsNotFound(known.status())) return std::nullopt;
  return known.status();
}

absl::Status LogShipper::PutSteps() {
  for (; !clock_.steps.empty(); clock_.steps.erase(clock_.steps.begin())) {
    const log::ClockStep& step = clock_.steps.front();
    const StepNote note{.step = step,
                        .sequence = archive_.NamesWith(PrefixOfSteps(step.after)).size(),
                        .timeline = {volume_.epoch(), archive_.tag()}};
    RETURN_IF_ERROR(archive_.Put(NameOf(note), ""));
  }
  return absl::OkStatus();
}

absl::Status LogShipper::PutFresh() {
  RETURN_IF_ERROR(PutSteps());
  const LogChunk chunk{.after = point_.lsn,
                       .through = tail_->position(),
                       .epoch = volume_.epoch(),
                       .time_us = clock_.time_us,
                       .tag = archive_.tag()};
  const size_t bytes = gathered_.records.size() + fresh_.records.size();
  if (bytes >= kChunkBytes || small_.size() >= kMostSmallChunks) return PutWhole(chunk);
  RETURN_IF_ERROR(archive_.Put(NameOf(chunk), EncodeLogRun(fresh_)));
  small_.push_back(chunk);
  gathered_.Append(fresh_);
  MoveTo(chunk.through);
  return absl::OkStatus();
}

absl::Status LogShipper::PutWhole(LogChunk chunk) {
  LogRun all = gathered_;
  all.Append(fresh_);
  chunk.after = gathered_after_;
  RETURN_IF_ERROR(archive_.Put(NameOf(chunk), EncodeLogRun(all)));
  gathered_.Clear();
  gathered_after_ = chunk.through;
  MoveTo(chunk.through);
  // What stays after an error does no harm, and goes later (backup/archive/maintenance.h).
  for (const LogChunk& small : std::exchange(small_, {})) {
    RETURN_IF_ERROR(archive_.Delete(NameOf(small)));
  }
  return absl::OkStatus();
}

// Without it, a time after the last commit would look like one that the archive does not reach.
absl::Status LogShipper::PutSignOfLife() {
  const protocol::DurableStep complete = volume_.history().CompleteThrough();
  // A writer that was succeeded does not know what has been committed since.
  RETURN_IF_ERROR(ConfirmWriter(&volume_));
  if (complete.vdl != point_.lsn) return absl::OkStatus();
  clock_.Read(point_.lsn, complete.time_us);
  RETURN_IF_ERROR(PutSteps());
  const LogChunk sign{.after = point_.lsn,
                      .through = point_.lsn,
                      .epoch = volume_.epoch(),
                      .time_us = clock_.time_us,
                      .tag = archive_.tag()};
  // Where the archive begins with a snapshot, no other object has the time of that commit.
  LogRun run;
  if (const std::optional<int64_t> commit_us = TimeOfPoint().value_or(std::nullopt)) {
    run.times.push_back({point_.lsn, *commit_us});
  }
  RETURN_IF_ERROR(archive_.Put(NameOf(sign), EncodeLogRun(run)));
  clock_.is_behind = false;
  MoveTo(point_.lsn);
  const std::string last = std::exchange(last_sign_, NameOf(sign));
  return last.empty() || last == last_sign_ ? absl::OkStatus() : archive_.Delete(last);
}

void LogShipper::MoveTo(Lsn lsn) {
  fresh_.Clear();
  next_sign_ = run::Now() + kSignInterval;
  clock_at_point_ = clock_;
  ArchivedPoint point{.lsn = lsn, .time_us = clock_.time_us};
  if (auto view = volume_.OpenArchiveView(lsn); view.ok()) point.view = *std::move(view);
  point.Renew();
  std::lock_guard lock(mutex_);
  std::swap(point_, point);
  archived_us_ = clock_.time_us;
  archived_at_ = run::Now();
}

}  // namespace sextant::backup
