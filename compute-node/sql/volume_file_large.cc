// The commit of a VolumeFile's large transaction: the choice of its way, its staging and its waits.
#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "common/base/status.h"
#include "common/run/clock.h"
#include "common/run/outcome.h"
#include "compute-node/sql/space/growth_guard.h"
#include "compute-node/sql/space/space_check.h"
#include "compute-node/sql/staging/page_appender.h"
#include "compute-node/sql/staging/staged_commit.h"
#include "compute-node/sql/volume_file.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

// The pages in place may take this fraction of the memory, and of a mini-transaction.
constexpr uint64_t kInPlaceDivisor = 4;
// A commit gets another timeout for each so much of its redo.
constexpr uint64_t kRedoBytesPerTimeout = 32 << 20;
// A commit that waits until it is durable reports progress, and notices a KILL, at this interval.
constexpr absl::Duration kWaitReportInterval = absl::Milliseconds(10);

std::atomic<uint64_t> staged_commit_count{0};

// At least about so many pages of the new state were free in the old one, or behind its end.
uint64_t CountAddedPages(std::string_view old_page_one, std::string_view new_page_one) {
  const auto rise = [&](uint64_t (*count)(std::string_view)) {
    return count(new_page_one) - std::min(count(new_page_one), count(old_page_one));
  };
  return std::max(rise(DatabasePages), rise(CountUsedPages));
}

}  // namespace

uint64_t VolumeFile::staged_commits() { return staged_commit_count; }

absl::Duration VolumeFile::LargeCommitTimeout() const {
  return std::max(reader_.patience().value_or(absl::ZeroDuration()),
                  overlay_.limits().commit_timeout);
}

// In this mode only staging leaves free pages. To give them back may move a whole table, so a
// commit does that only if it has freed as many itself.
uint32_t VolumeFile::PagesToVacuum(uint32_t free_pages) const {
  constexpr size_t kIncrementalOffset = 64;
  if (!has_database() || ReadBigEndian32(&page_one_->bytes[kIncrementalOffset]) != 0) {
    return free_pages;  // This commit turns the mode on.
  }
  const uint32_t left_over = std::min<uint64_t>(CountFreePages(page_one_->bytes), free_pages);
  const uint32_t own = free_pages - left_over;
  return own >= left_over ? free_pages : own;
}

PageAppender VolumeFile::MakeAppender() {
  const auto check_stopped = [this] {
    return is_cancelled_ && is_cancelled_() ? absl::CancelledError("cancelled") : absl::OkStatus();
  };
  return {&volume_,
          {.timeout = LargeCommitTimeout(),
           .check_stopped = check_stopped,
           .progress = &progress(),
           .bytes_per_commit =
               std::min(overlay_.limits().large_bytes(), StagingOptions::kMaxBytesPerCommit)}};
}

uint64_t VolumeFile::MaxPagesInPlace(const PageAppender& appender) const {
  const uint64_t bytes =
      std::min<uint64_t>(overlay_.limits().spill_bytes, HeapBudget().limit() / 4);
  return appender.LimitToOneCommit(bytes / page_bytes_) / kInPlaceDivisor;
}

// Staging writes an added page once, as one mini-transaction does, but no node has to hold them
// all. A page that moves costs far more: its whole image, those of its parents, and their erasure.
absl::StatusOr<VolumeFile::CommitWay> VolumeFile::ChooseWayOfLargeCommit() {
  SetPatience(LargeCommitTimeout());
  progress().SetPhase(compute::WriteProgress::Phase::kPlanning);
  // A raw volume has no space behind its database, and a prepared commit lies there itself.
  if (!may_stage_ || is_raw() || diverted_ != nullptr) return CommitWay::kWhole;
  PageAppender appender = MakeAppender();
  ASSIGN_OR_RETURN(const std::string page_one, overlay_.Read(kPageOne));
  const uint64_t pages = overlay_.page_count();
  const uint64_t added = std::min(pages, CountAddedPages(page_one_->bytes, page_one));
  const bool is_staging_cheaper = pages - added <= std::min(added, MaxPagesInPlace(appender));
  if (is_staging_cheaper || !appender.FitsOneCommit(added) || !overlay_.FitsMemory(0)) {
    return CommitWay::kStaged;
  }
  // Only the bases tell the size of the redo, and the volume must reach them first.
  RETURN_IF_ERROR(appender.AwaitAdmission(0, {PageNo(overlay_.size_pages() - 1)}));
  ASSIGN_OR_RETURN(const compute::ReadView* view, View());
  const auto read = [&](PageNo page, uint64_t redo_bytes) -> absl::StatusOr<compute::PageRef> {
    RETURN_IF_ERROR(appender.Advance());
    if (!overlay_.FitsMemory(redo_bytes)) return absl::InvalidArgumentError("it does not fit");
    RETURN_IF_ERROR(appender.AwaitAdmission(redo_bytes, {}));
    return reader_.Read(*view_, page);
  };
  absl::Status fits = overlay_.ResolveBases(volume_, *view, read);
  if (fits.ok()) {
    const WriteOverlay::Redo redo = overlay_.Estimate();
    fits = appender.AwaitAdmission(redo.bytes, redo.pages);
  }
  if (fits.ok()) return CommitWay::kWhole;
  if (!absl::IsInvalidArgument(fits)) return fits;
  overlay_.ForgetBases();
  return CommitWay::kStaged;
}

// The wait counts as work of the write lock's holder. Otherwise the next writers would spend their
// timeouts behind this redo. Whatever ends the wait, the reply finds out the outcome.
void VolumeFile::AwaitLargeCommit(uint64_t redo_bytes) {
  volume_.EndCommitGroup();
  const PageAppender appender = MakeAppender();
  const absl::Duration timeout =
      LargeCommitTimeout() * static_cast<int64_t>(1 + redo_bytes / kRedoBytesPerTimeout);
  const run::Outcome<absl::Status> answer;
  volume_.WhenDurable(last_commit_, timeout,
                      [answer](absl::Status status) { answer.Set(std::move(status)); });
  while (appender.Advance().ok()) {
    if (answer.TakeUntil(run::Now() + kWaitReportInterval).has_value()) return;
  }
}

absl::Status VolumeFile::Stage() {
  PageAppender appender = MakeAppender();
  SetView(nullptr);  // It would keep the old version of every staged page.
  appender.SetCheckIsOwn([this](PageNo page, const page::PageImage& image) {
    const GrowthGuard guard(*page_one_, volume_.geometry().PageCount(), is_shard_);
    return guard.IsForeign(page, image) ? WouldOverwrite(page) : absl::OkStatus();
  });
  const auto read = [&](PageNo page) -> absl::StatusOr<std::string> {
    RETURN_IF_ERROR(appender.Advance());
    return overlay_.Read(page);
  };
  const auto check_fits = [this](uint64_t pages, PageNo end, compute::RoomUse use) {
    return ReserveSpace(volume_,
                        {.written_pages = pages, .database_pages = end.value(), .use = use});
  };
  const LargeTransaction transaction{
      .pages = overlay_.Pages(),
      .read = read,
      .pinned = note_page_,
      .max_in_place = MaxPagesInPlace(appender),
      .check_fits = check_fits,
      .on_staging = [&](uint64_t pages) { appender.BeginStaging(pages); }};
  absl::Status status = CommitInStages(transaction, &appender);
  if (status.ok()) ++staged_commit_count;
  return status;
}

}  // namespace sextant::sql
