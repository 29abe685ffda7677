// See branch_copier.h.
#include "compute-node/branch/branch_copier.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/failpoint/failpoint.h"
#include "common/raw/layout.h"
#include "common/rpc/logging.h"
#include "common/run/await.h"
#include "common/run/clock.h"
#include "compute-node/pages/background_pace.h"
#include "compute-node/pages/inherited_pages.h"
#include "sql/sqlite/page_one.h"

namespace sextant::compute {
namespace {

// The redo of one step is small enough for the journal of a storage node.
constexpr size_t kCopiedBytesPerStep = 192 << 10;
// While others commit, the copy rests so many times as long as it has worked. Most of their commits
// then meet no step, even if the storage nodes' later compactions are counted.
constexpr BackgroundPace kCopyPace{.rest_per_work = 9, .longest = absl::Milliseconds(500)};
constexpr absl::Duration kLoadMemory = absl::Seconds(2);
// Each step asks for room for the rest of the copy, but for no more than this. A long copy thus
// leaves up to 576 MiB of the disks to the other databases (writer/log_budget.cc).
constexpr uint64_t kMostReservedBytes = 160 << 20;
// Reads from before the end of the copy still need the parent. They get at most this long, because
// a consumer of the branch may keep their log for days.
constexpr absl::Duration kOldReadsTime = absl::Minutes(5);
constexpr absl::Duration kCopyTimeout = absl::Seconds(10);
constexpr absl::Duration kCopyRetryInterval = absl::Milliseconds(200);
constexpr absl::Duration kOpenInterval = absl::Milliseconds(20);
constexpr absl::Duration kReleaseInterval = absl::Seconds(1);

Failpoint branch_copy("branch-copy");  // before each append of the copy

// A page of zeros is appended only over an inherited base.
PageWrite MarkOfCopy(const volume::Geometry& geometry) {
  return {CopyMarkPage(geometry),
          std::make_shared<page::PageImage>(
              page::PageImage{Lsn(), std::string(geometry.page_bytes, '\1')}),
          std::string(geometry.page_bytes, '\0')};
}

}  // namespace

BranchCopier::BranchCopier(WriterVolume* volume, PageVolume* pages, WriteLock* write_lock,
                           ParentVolume* parent)
    : volume_(*volume), pages_(*pages), write_lock_(*write_lock), parent_(*parent) {
  task_.Start("branch-copy", [this] { return Step(); });
}

BranchCopier::Progress BranchCopier::progress() const {
  const std::lock_guard lock(mutex_);
  return published_;
}

absl::Duration BranchCopier::Step() {
  if (!volume_.CheckOpen().ok()) return kOpenInterval;
  if (now_.copied_lsn.has_value()) return ReleaseParent(*now_.copied_lsn);
  const absl::StatusOr<absl::Duration> rest = Copy();
  if (!rest.ok() && rest.status().code() != now_.trouble.code()) {
    spdlog::warn("the copy of the branch is interrupted{}", rpc::Fields("error", rest.status()));
  }
  now_.trouble = rest.status();
  Publish();
  return rest.value_or(kCopyRetryInterval);
}

void BranchCopier::Publish() {
  const std::lock_guard lock(mutex_);
  published_ = now_;
}

absl::StatusOr<absl::Duration> BranchCopier::Copy() {
  const Instant began = run::Now();
  if (queue_.empty()) RETURN_IF_ERROR(FillQueue());
  if (!queue_.empty()) {
    RETURN_IF_ERROR(branch_copy.Hit());
    ASSIGN_OR_RETURN(own_commit_, AppendFromQueue());
    RETURN_IF_ERROR(
        run::Await([&](const auto& done) { pages_.WhenDurable(own_commit_, kCopyTimeout, done); }));
  }
  const Instant now = run::Now();
  return kCopyPace.RestAfter(now - began, now < busy_until_);
}

// The view is durable, so a mark that it shows cannot be lost in a failover.
absl::Status BranchCopier::FillQueue() {
  const volume::Geometry geometry = volume_.geometry();
  ASSIGN_OR_RETURN(const std::unique_ptr<ReadView> view, volume_.OpenView(volume_.vdl()));
  if (const PageNo mark = CopyMarkPage(geometry); geometry.Contains(mark)) {
    ASSIGN_OR_RETURN(const PageRef image, volume_.ReadPage(*view, mark));
    if (image->lsn != Lsn()) now_.copied_lsn = image->lsn;
  }
  now_.is_known = true;
  Publish();
  if (now_.copied_lsn.has_value()) return absl::OkStatus();
  if (!geometry.Contains(next_)) {
    queue_.push_back(MarkOfCopy(geometry));
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const ParentPages parent, ReadParent(&parent_, {.pages = {sql::kPageOne}}));
  const Lsn before = std::exchange(parent_vdl_, parent.vdl);
  if (before != Lsn() && before != parent.vdl) busy_until_ = run::Now() + kLoadMemory;
  now_.total_bytes = parent.database_pages * geometry.page_bytes;

  ASSIGN_OR_RETURN(WrittenPages listed, volume_.ReadWritten(*view, next_));
  next_ = listed.next;
  now_.copied_bytes += listed.pages.size() * geometry.page_bytes;
  if (now_.total_bytes > 0) {
    now_.copied_bytes = std::min(next_.value() * geometry.page_bytes, now_.total_bytes);
  }
  for (auto& [page, image] : listed.pages) {
    if (!IsInherited(image)) continue;
    const auto base = std::make_shared<const page::PageImage>(std::move(image));
    queue_.push_back({page, base, base->bytes});
  }
  return absl::OkStatus();
}

absl::StatusOr<PageNo> BranchCopier::EndOfUsedPages(absl::Duration timeout) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ReadView> view, volume_.OpenView(volume_.head()));
  view->SetPatience(timeout);
  ASSIGN_OR_RETURN(const PageRef header, volume_.ReadPage(*view, sql::kPageOne));
  const bool is_sql = sql::IsSqliteDatabase(header->bytes) && !raw::IsRawHeader(header->bytes);
  return PageNo(is_sql ? sql::DatabasePages(header->bytes) : UINT64_MAX);
}

absl::Status BranchCopier::MakeRoom() {
  const uint64_t queued = queue_.size() * queue_.front().after.size();
  // The size of a raw volume is not known.
  const uint64_t rest =
      now_.total_bytes > 0 ? now_.total_bytes - now_.copied_bytes + queued : UINT64_MAX;
  absl::Status room =
      volume_.MakeRoom(std::min(rest, kMostReservedBytes), RoomUse::kCopies, {queue_.front().page});
  // Only a read shows that the parent has ended the hold meanwhile.
  if (!room.ok()) RETURN_IF_ERROR(ReadParent(&parent_, {.pages = {sql::kPageOne}}).status());
  return room;
}

absl::StatusOr<Lsn> BranchCopier::AppendFromQueue() {
  const size_t page_bytes = queue_.front().after.size();
  size_t count = std::min(queue_.size(), kCopiedBytesPerStep / page_bytes);
  // --max-mtr may be smaller. It also counts the headers of records.
  while (count > 1 && absl::IsInvalidArgument(volume_.CheckAppend(2 * count * page_bytes, {}))) {
    count /= 2;
  }
  RETURN_IF_ERROR(run::Await([&](const auto& done) {
    volume_.growth().WhenGrown(queue_[count - 1].page, kCopyTimeout, done);
  }));
  RETURN_IF_ERROR(MakeRoom());
  // This brings page one into the cache, so that the lock is not held during a read.
  RETURN_IF_ERROR(EndOfUsedPages(kCopyTimeout).status());

  const absl::StatusOr<WriteLock::Guard> guard = write_lock_.AcquireBlocking(kCopyTimeout);
  if (!guard.ok()) return ErrorAbout("it waits for a transaction", guard.status());
  if (volume_.head() != own_commit_ && own_commit_ != Lsn()) busy_until_ = run::Now() + kLoadMemory;
  ASSIGN_OR_RETURN(const PageNo end, EndOfUsedPages(kCopyRetryInterval));
  std::vector<PageWrite> writes;
  for (size_t i = 0; i < count; ++i) {
    if (!volume_.IsNewest(queue_[i].page, Lsn())) continue;
    PageWrite& write = writes.emplace_back(queue_[i]);
    // The branch has shrunk since. Old bytes with a new LSN would pass for another engine's.
    if (write.page >= end) write.after.assign(page_bytes, '\0');
  }
  ASSIGN_OR_RETURN(const Lsn commit, pages_.Append(std::move(writes)));
  queue_.erase(queue_.begin(), queue_.begin() + static_cast<ptrdiff_t>(count));
  return commit;
}

absl::Duration BranchCopier::ReleaseParent(Lsn copied_lsn) {
  release_by_ = std::min(release_by_, run::Now() + kOldReadsTime);
  const bool has_old_reads = volume_.status(/*max_pgs=*/0).progress.pgmrpl < copied_lsn;
  if (has_old_reads && run::Now() < release_by_) return kReleaseInterval;
  return parent_.Release().ok() ? absl::InfiniteDuration() : kReleaseInterval;
}

}  // namespace sextant::compute
