// WriterVolume and the times of its commits: noting them, reading them back from the log after an
// opening, and resolving a point in time. docs/PROTOCOL.md, "Commit times".
#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "compute-node/volume/log_tail.h"
#include "compute-node/volume/writer_volume.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

// While no complete segment answers.
constexpr int kTimesAttempts = 20;
constexpr absl::Duration kTimesPause = absl::Milliseconds(250);

int64_t WallMicros() { return absl::ToUnixMicros(run::WallTime()); }

absl::Status TimesLoadingError() {
  return absl::UnavailableError(
      "this node is still reading earlier commit times from the log: retry in a moment");
}

// Adds the commits in (after, opened.vdl] to `times`. One whose time the log does not tell was made
// before the opening.
absl::Status ReadTimes(WriterVolume* volume, Lsn after, const protocol::DurableStep& opened,
                       CommitTimes* times) {
  StampReader stamps(times->TimeOf(after));
  for (LogTail tail(volume, after); tail.position() < opened.vdl;) {
    ASSIGN_OR_RETURN(const std::vector<log::RedoRecord> records, tail.Next(absl::ZeroDuration()));
    for (const auto& [header, payload] : records) {
      if (!header.is_cpl || header.lsn > opened.vdl) continue;
      const auto time_us = stamps.Next(page::ReadTimeStamp(payload, header.is_full_image));
      times->Committed({header.lsn, time_us.value_or(opened.time_us), !time_us});
    }
  }
  return absl::OkStatus();
}

// Goes on where `times` ends. If it is empty, begins at `floor`, with the commit there if the log
// still holds that.
absl::Status ReadMissingTimes(WriterVolume* volume, Lsn floor, const protocol::DurableStep& opened,
                              CommitTimes* times) {
  if (!times->is_empty()) return ReadTimes(volume, times->newest(), opened, times);
  if (floor > Lsn()) {
    const absl::Status read = ReadTimes(volume, Lsn(floor.value() - 1), opened, times);
    if (!absl::IsOutOfRange(read) || !times->is_empty()) return read;
  }
  return ReadTimes(volume, floor, opened, times);
}

}  // namespace

void WriterVolume::ResumeTimes() {
  const int64_t now_us = WallMicros();
  times_.Resume(options_.history, recovered_->vdl, now_us);
  clock_ = CommitClock(times_.newest_time_us());
  opened_ = {recovered_->vdl, now_us};
  is_loading_times_ =
      options_.retain > absl::ZeroDuration() && opened_.vdl > Lsn() && !times_.TimeOf(opened_.vdl);
  times_wake_.notify_all();
}

// On a thread of its own, so that neither the opening nor a commit waits for the log to be read.
void WriterVolume::LoadTimes() {
  std::unique_lock lock(mutex_);
  times_wake_.wait(lock, [this] { return is_shut_down_ || writer_ != nullptr; });
  if (!is_loading_times_) return;
  const Lsn floor = opening_pgmrpl_;
  CommitTimes earlier;
  for (const protocol::DurableStep& known : options_.history) {
    if (known.vdl <= opened_.vdl) earlier.Committed(known);
  }
  earlier.ForgetUnrecordedEnd();
  if (!earlier.is_empty() && earlier.newest() < floor) earlier.Begin({});
  absl::Status read = TimesLoadingError();
  for (int attempt = 0; attempt < kTimesAttempts && !is_shut_down_; ++attempt) {
    lock.unlock();
    read = ReadMissingTimes(this, floor, opened_, &earlier);
    lock.lock();
    if (!absl::IsUnavailable(read) && !absl::IsDeadlineExceeded(read)) break;
    times_wake_.wait_for(lock, kTimesPause, [this] { return is_shut_down_; });
  }
  is_loading_times_ = false;
  if (read.ok()) {
    times_.Prepend(std::move(earlier));
  } else if (!is_shut_down_) {
    spdlog::info("time travel does not reach back before this opening{}",
                 rpc::Fields("vdl", opened_.vdl, "error", read));
  }
}

protocol::DurableStep WriterVolume::TimeOfCopy(Lsn commit, const page::PageChange& last) {
  const auto time_us = copied_stamps_.Next(page::ReadTimeStamp(last.payload, last.is_full_image));
  return {commit, time_us.value_or(WallMicros()), !time_us};
}

void WriterVolume::NoteCommitTimes() {
  for (; !origin_marks_.empty() && origin_marks_.front().vdl <= writer_->vdl();
       origin_marks_.pop_front()) {
    origin_complete_us_ = std::max(origin_complete_us_, origin_marks_.front().time_us);
  }
  if (undurable_.empty() || undurable_.front().vdl > writer_->vdl()) return;
  const int64_t now_us = WallMicros();
  for (; !undurable_.empty() && undurable_.front().vdl <= writer_->vdl(); undurable_.pop_front()) {
    undurable_.front().durable_after_us = now_us - undurable_.front().time_us;
    times_.Committed(undurable_.front());
  }
}

void WriterVolume::NoteOriginComplete(int64_t time_us) {
  std::lock_guard lock(mutex_);
  if (writer_ == nullptr || time_us == 0) return;
  if (!origin_marks_.empty() && origin_marks_.back().vdl == head()) origin_marks_.pop_back();
  origin_marks_.push_back({head(), time_us});
}

int64_t WriterVolume::CompleteMicros() const {
  if (options_.recovery.adoption) return origin_complete_us_;
  const int64_t now_us = WallMicros();
  return undurable_.empty() ? now_us : std::min(now_us, undurable_.front().time_us - 1);
}

protocol::DurableStep WriterVolume::CompleteThrough() const {
  std::lock_guard lock(mutex_);
  return {vdl(), CompleteMicros()};
}

absl::StatusOr<int64_t> WriterVolume::CommitTimeOf(Lsn commit) const {
  std::lock_guard lock(mutex_);
  if (const std::optional<int64_t> time_us = times_.TimeOf(commit)) return *time_us;
  if (is_loading_times_) return TimesLoadingError();
  return absl::NotFoundError(Text("the time of lsn ", commit, " is not known"));
}

absl::StatusOr<Lsn> WriterVolume::AsOfLsn(Lsn lsn) const {
  RETURN_IF_ERROR(CheckOpen());
  std::lock_guard lock(mutex_);
  if (is_loading_times_ && lsn < times_.oldest()) return TimesLoadingError();
  return times_.AtLsn(lsn);
}

absl::StatusOr<Lsn> WriterVolume::AsOfTime(absl::Time time) const {
  RETURN_IF_ERROR(CheckOpen());
  const int64_t time_us = absl::ToUnixMicros(time);
  std::lock_guard lock(mutex_);
  const absl::StatusOr<Lsn> commit = times_.AtTime(time_us);
  if (!commit.ok()) return is_loading_times_ ? TimesLoadingError() : commit;
  if (options_.recovery.adoption) {
    RETURN_IF_ERROR(times_.CheckArrived(time_us, origin_complete_us_, WallMicros()));
  }
  return commit;
}

}  // namespace sextant::compute
