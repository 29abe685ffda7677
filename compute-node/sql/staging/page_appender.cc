// See page_appender.h.
#include "compute-node/sql/staging/page_appender.h"

#include <algorithm>
#include <utility>

#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/await.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "compute-node/pages/redo_bytes.h"
#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/space/space_check.h"

namespace sextant::sql {
namespace {

constexpr size_t kCommitsInFlight = 8;
constexpr absl::Duration kBackPressurePause = absl::Milliseconds(5);

std::vector<PageNo> NumbersOfImages(const PageImages& images) {
  std::vector<PageNo> pages;
  for (const auto& [page, bytes] : images) pages.push_back(page);
  return pages;
}

}  // namespace

PageAppender::PageAppender(compute::PageVolume* volume, StagingOptions options)
    : volume_(*volume),
      options_(std::move(options)),
      page_bytes_(volume->geometry().page_bytes),
      pages_per_commit_(LimitToOneCommit(options_.bytes_per_commit / page_bytes_)) {}

// No payload is larger than its page.
uint64_t PageAppender::RedoOf(size_t pages) const {
  return pages * compute::RedoBytesOfRecord(page_bytes_);
}

bool PageAppender::FitsOneCommit(size_t pages) const {
  return !absl::IsInvalidArgument(volume_.CheckAppend(RedoOf(pages), {}));
}

size_t PageAppender::LimitToOneCommit(size_t pages) const {
  while (pages > 1 && !FitsOneCommit(pages)) pages /= 2;
  return std::max<size_t>(pages, 1);
}

void PageAppender::BeginStaging(uint64_t pages) const {
  if (options_.progress == nullptr) return;
  options_.progress->SetPhase(compute::WriteProgress::Phase::kStaging, pages * page_bytes_);
}

absl::Status PageAppender::Advance(uint64_t bytes) const {
  if (options_.progress != nullptr) options_.progress->Advance(bytes);
  return options_.check_stopped();
}

absl::StatusOr<const compute::ReadView*> PageAppender::Head() {
  if (head_ == nullptr || !volume_.CheckView(*head_).ok()) {
    ASSIGN_OR_RETURN(head_, volume_.OpenView(volume_.head()));
    head_->SetPatience(options_.timeout);
  }
  return head_.get();
}

absl::StatusOr<compute::PageRef> PageAppender::Read(PageNo page) {
  RETURN_IF_ERROR(Advance());
  ASSIGN_OR_RETURN(const compute::ReadView* head, Head());
  return volume_.ReadPage(*head, page);
}

void PageAppender::Prefetch(const std::vector<PageNo>& pages) {
  if (pages.empty()) return;
  if (const auto head = Head(); head.ok()) volume_.Prefetch(**head, pages);
}

absl::Status PageAppender::ReadEach(
    uint64_t count, const std::function<PageNo(uint64_t)>& page_at,
    const std::function<absl::Status(PageNo, compute::PageRef)>& take) {
  const uint64_t window = StagingOptions::kMaxBytesPerCommit / page_bytes_;
  for (uint64_t i = 0, fetched = 0; i < count; ++i) {
    if (i % window == 0) {
      std::vector<PageNo> ahead;
      while (fetched < std::min(count, i + 2 * window)) ahead.push_back(page_at(fetched++));
      Prefetch(ahead);
    }
    ASSIGN_OR_RETURN(compute::PageRef image, Read(page_at(i)));
    RETURN_IF_ERROR(take(page_at(i), std::move(image)));
  }
  return absl::OkStatus();
}

absl::Status PageAppender::Reach(PageNo begin, PageNo end) {
  RETURN_IF_ERROR(AwaitAdmission(0, {PageNo(end.value() - 1)}));
  const auto check = [this](PageNo page, const compute::PageRef& image) {
    const bool is_harmless = image->lsn == Lsn() || page == LockBytePage(page_bytes_);
    return is_harmless ? absl::OkStatus() : check_is_own_(page, *image);
  };
  const auto page_at = [begin](uint64_t i) { return begin + i; };
  return ReadEach(end - begin, page_at, check);
}

absl::Status PageAppender::Put(PageNo page, std::string bytes, compute::RoomUse use) {
  filling_[page] = std::move(bytes);
  return filling_.size() < pages_per_commit_ ? absl::OkStatus() : Rotate(use);
}

absl::Status PageAppender::Rotate(compute::RoomUse use) {
  Prefetch(NumbersOfImages(filling_));
  const uint64_t bytes = fetching_.size() * page_bytes_;
  RETURN_IF_ERROR(Commit(std::exchange(fetching_, std::exchange(filling_, {})), use, {}));
  return Advance(bytes);
}

absl::Status PageAppender::Flush(compute::RoomUse use) {
  while (!filling_.empty() || !fetching_.empty()) RETURN_IF_ERROR(Rotate(use));
  return AwaitDurable(0);
}

absl::Status PageAppender::Commit(PageImages images, compute::RoomUse use, CutPages cut) {
  if (images.empty()) return absl::OkStatus();
  std::vector<PageNo> pages = NumbersOfImages(images);
  std::vector<compute::PageWrite> writes;
  const auto page_at = [&](uint64_t i) { return pages[i]; };
  const auto add = [&](PageNo page, compute::PageRef base) {
    writes.push_back({page, std::move(base), std::move(images[page])});
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ReadEach(pages.size(), page_at, add));
  ASSIGN_OR_RETURN(auto note, WriteTruncationNote(cut, std::bind_front(&PageAppender::Read, this)));
  for (compute::PageWrite& write : note) {
    pages.push_back(write.page);
    writes.push_back(std::move(write));
  }
  RETURN_IF_ERROR(AwaitDurable(kCommitsInFlight - 1));
  RETURN_IF_ERROR(AwaitAdmission(RedoOf(pages.size()), pages));
  RETURN_IF_ERROR(AwaitRoom(volume_, RedoOf(pages.size()), use, pages));
  ASSIGN_OR_RETURN(const Lsn commit, volume_.Append(std::move(writes)));
  volume_.EndCommitGroup();  // those who wait for the write lock will not join it
  in_flight_.push_back(commit);
  head_ = nullptr;
  return absl::OkStatus();
}

absl::Status PageAppender::AwaitAdmission(uint64_t bytes, const std::vector<PageNo>& pages) {
  const Instant deadline = run::Now() + options_.timeout;
  for (;; run::Pause(kBackPressurePause)) {
    RETURN_IF_ERROR(options_.check_stopped());
    absl::Status status = volume_.CheckAppend(bytes, pages);
    if (!absl::IsResourceExhausted(status) || run::Now() >= deadline) return status;
  }
}

absl::Status PageAppender::AwaitDurable(size_t commits_left) {
  for (; in_flight_.size() > commits_left; in_flight_.pop_front()) {
    const absl::Status status = run::Await(
        [&](const auto& done) { volume_.WhenDurable(in_flight_.front(), options_.timeout, done); });
    // No commit that is awaited here changes a row, so the client's outcome is known.
    if (absl::IsDeadlineExceeded(status)) {
      return absl::DeadlineExceededError(
          Text("the staged pages did not reach a write quorum within ",
               absl::FormatDuration(options_.timeout), ": check `sextant cluster status`"));
    }
    if (!status.ok()) {
      return {status.code(), absl::StripPrefix(status.message(), "outcome unknown: ")};
    }
    if (options_.progress != nullptr) options_.progress->Advance();
  }
  return absl::OkStatus();
}

}  // namespace sextant::sql
