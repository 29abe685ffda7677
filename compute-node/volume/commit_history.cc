// See commit_history.h.
#include "compute-node/volume/commit_history.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "compute-node/volume/log_tail.h"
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

void CommitHistory::Open() {
  const WriterVolumeOptions& options = state_.options();
  opened_ = {state_.recovered().vdl, WallMicros()};
  times_.Resume(options.history, opened_.vdl, opened_.time_us);
  clock_ = CommitClock(times_.newest_time_us());
  origin_heard_at_ = run::Now();
  clock_.NoteJump(opened_.time_us, run::Now());
  is_loading_ =
      options.retain > absl::ZeroDuration() && opened_.vdl > Lsn() && !times_.TimeOf(opened_.vdl);
  WakeLoader();
}

void CommitHistory::StartLoader(WriterVolume* volume) {
  if (state_.options().retain <= absl::ZeroDuration()) return;
  loader_ = run::Thread("commit-times", [this, volume] { Load(volume); });
}

void CommitHistory::JoinLoader() {
  if (loader_.joinable()) loader_.join();
}

void CommitHistory::Load(WriterVolume* volume) {
  WriterState::Lock lock = state_.lock();
  wake_.wait(lock, [this] { return state_.is_shut_down() || state_.has_writer(); });
  if (!is_loading_) return;
  const Lsn floor = state_.recovered().pgmrpl;
  CommitTimes earlier;
  for (const protocol::DurableStep& known : state_.options().history) {
    if (known.vdl <= opened_.vdl) earlier.Committed(known);
  }
  earlier.ForgetUnrecordedEnd();
  if (!earlier.is_empty() && earlier.newest() < floor) earlier.Begin({});
  absl::Status read = TimesLoadingError();
  for (int attempt = 0; attempt < kTimesAttempts && !state_.is_shut_down(); ++attempt) {
    lock.unlock();
    read = ReadMissingTimes(volume, floor, opened_, &earlier);
    lock.lock();
    if (!absl::IsUnavailable(read) && !absl::IsDeadlineExceeded(read)) break;
    wake_.wait_for(lock, kTimesPause, [this] { return state_.is_shut_down(); });
  }
  is_loading_ = false;
  if (read.ok()) {
    times_.Prepend(std::move(earlier));
  } else if (!state_.is_shut_down()) {
    spdlog::info("time travel cannot reach commits from before the volume was opened{}",
                 rpc::Fields("vdl", opened_.vdl, "error", read));
  }
}

protocol::DurableStep CommitHistory::Stamp(std::string_view after, page::PageChange* last) {
  const int64_t now_us = WallMicros();
  if (clock_.NoteJump(now_us, run::Now())) return {.time_us = now_us, .is_upper_bound = true};
  return {.time_us = clock_.Stamp(now_us, after, last)};
}

void CommitHistory::Tick() {
  if (!state_.is_mirror() && undurable_.empty()) times_.NoteClock(WallMicros());
}

void CommitHistory::Advance() {
  const Lsn vdl = state_.writer().vdl();
  if (!undurable_.empty() && undurable_.front().vdl <= vdl) {
    const int64_t now_us = WallMicros();
    for (; !undurable_.empty() && undurable_.front().vdl <= vdl; undurable_.pop_front()) {
      undurable_.front().durable_after_us = now_us - undurable_.front().time_us;
      times_.Committed(undurable_.front());
    }
    if (state_.is_mirror()) origin_heard_at_ = run::Now();
  }
  for (; !origin_marks_.empty() && origin_marks_.front().vdl <= vdl; origin_marks_.pop_front()) {
    const protocol::DurableStep& mark = origin_marks_.front();
    if (mark.vdl >= times_.newest()) times_.NoteComplete(mark.time_us, origin_complete_us_);
    if (mark.time_us != origin_complete_us_) origin_heard_at_ = run::Now();
    origin_complete_us_ = mark.time_us;
  }
}

absl::Duration CommitHistory::OriginSilence() const {
  const WriterState::Lock lock = state_.lock();
  return run::Now() - origin_heard_at_;
}

void CommitHistory::NoteOriginComplete(int64_t time_us) {
  const WriterState::Lock lock = state_.lock();
  if (!state_.has_writer() || time_us == 0) return;
  const Lsn head = state_.published_head();
  if (!origin_marks_.empty() && origin_marks_.back().vdl == head) origin_marks_.pop_back();
  origin_marks_.push_back({head, time_us});
}

int64_t CommitHistory::CompleteMicros() const {
  if (state_.is_mirror()) return origin_complete_us_;
  const int64_t now_us = WallMicros();
  return undurable_.empty() ? now_us : std::min(now_us, undurable_.front().time_us - 1);
}

protocol::DurableStep CommitHistory::CompleteThrough() const {
  const WriterState::Lock lock = state_.lock();
  return {state_.published_vdl(), CompleteMicros()};
}

std::optional<Lsn> CommitHistory::RetainedFrom(Lsn expired) const {
  const absl::Duration retain = state_.options().retain;
  if (retain <= absl::ZeroDuration()) return std::nullopt;
  if (is_loading_) return state_.recovered().pgmrpl;
  // Only their stamps tell the age of the commits before the opening.
  const absl::Duration elapsed = run::Now() - state_.opened_at();
  const Lsn inherited =
      times_.NeededFrom(opened_.time_us + absl::ToInt64Microseconds(elapsed - retain));
  return std::max({std::min(inherited, opened_.vdl), expired, state_.writer().pgmrpl()});
}

absl::StatusOr<int64_t> CommitHistory::CommitTimeOf(Lsn commit) const {
  const WriterState::Lock lock = state_.lock();
  if (const std::optional<int64_t> time_us = times_.TimeOf(commit)) return *time_us;
  if (is_loading_) return TimesLoadingError();
  return absl::NotFoundError(Text("the time of lsn ", commit, " is not known"));
}

absl::StatusOr<Lsn> CommitHistory::AsOfLsn(Lsn lsn) const {
  RETURN_IF_ERROR(state_.CheckOpen());
  const WriterState::Lock lock = state_.lock();
  if (is_loading_ && lsn < times_.oldest()) return TimesLoadingError();
  return times_.AtLsn(lsn);
}

absl::StatusOr<Lsn> CommitHistory::AsOfTime(absl::Time time) const {
  RETURN_IF_ERROR(state_.CheckOpen());
  const int64_t time_us = absl::ToUnixMicros(time);
  const WriterState::Lock lock = state_.lock();
  const absl::StatusOr<Lsn> commit = times_.AtTime(time_us);
  if (!commit.ok()) return is_loading_ ? TimesLoadingError() : commit;
  if (state_.is_mirror()) {
    RETURN_IF_ERROR(times_.CheckArrived(time_us, origin_complete_us_, WallMicros()));
  }
  return commit;
}

}  // namespace sextant::compute
