// The commit of a VolumeFile whose overlay has spilled: it connects staged_commit.h to the volume.
#include <algorithm>
#include <atomic>
#include <string>

#include "common/base/status.h"
#include "compute-node/sql/growth_guard.h"
#include "compute-node/sql/page_appender.h"
#include "compute-node/sql/space_check.h"
#include "compute-node/sql/staged_commit.h"
#include "compute-node/sql/volume_file.h"

namespace sextant::sql {
namespace {

// The pages in place may take this fraction of the threshold, and of a mini-transaction.
constexpr uint64_t kInPlaceDivisor = 4;

std::atomic<uint64_t> staged_commit_count{0};

}  // namespace

uint64_t VolumeFile::staged_commits() { return staged_commit_count; }

// A raw volume has no space behind its database, and a prepared commit lies there itself.
bool VolumeFile::MustStage() const {
  return overlay_.is_spilled() && may_stage_ && !is_raw() && diverted_ == nullptr;
}

absl::Status VolumeFile::Stage() {
  ASSIGN_OR_RETURN(const compute::ReadView* view, View());
  const auto check_stopped = [this] {
    return is_cancelled_ && is_cancelled_() ? absl::CancelledError("cancelled") : absl::OkStatus();
  };
  const uint64_t threshold = overlay_.spill_bytes();
  PageAppender appender(
      &volume_, {.timeout = view->patience(),
                 .check_stopped = check_stopped,
                 .progress = &progress(),
                 .bytes_per_commit = std::min(threshold, StagingOptions::kMaxBytesPerCommit)});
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
    return CheckSpace(volume_, {.written_pages = pages, .database_pages = end.value(), .use = use});
  };
  const LargeTransaction transaction{
      .pages = overlay_.Pages(),
      .read = read,
      .pinned = note_page_,
      .max_in_place = appender.LimitToOneCommit(threshold / page_bytes_) / kInPlaceDivisor,
      .check_fits = check_fits,
      .on_staging = [&](uint64_t pages) { appender.BeginStaging(pages); }};
  progress().SetPhase(compute::WriteProgress::Phase::kPlanning);
  is_staging_ = true;
  absl::Status status = CommitInStages(transaction, &appender);
  is_staging_ = false;
  progress().SetPhase(compute::WriteProgress::Phase::kExecuting);
  if (status.ok()) ++staged_commit_count;
  return status;
}

}  // namespace sextant::sql
