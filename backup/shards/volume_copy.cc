// See volume_copy.h.
#include "backup/shards/volume_copy.h"

#include <algorithm>
#include <utility>

#include "backup/archive/setting.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/poll.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {
namespace {

constexpr uint64_t kStrideBytes = 1 << 20;  // of one mini-transaction
constexpr absl::Duration kTailPatience = absl::Seconds(10);
constexpr absl::Duration kRetryPause = absl::Milliseconds(200);
// The volume takes pages faster than disks do, and says so.
constexpr client::VolumeOptions kCopyOptions{.patience = absl::Minutes(1),
                                             .append_timeout = absl::Minutes(1)};

// A range that a failover interrupts ends with ABORTED, which must not cost the whole copy.
absl::Status ReadRange(VolumeAccess& volume, uint64_t first, uint64_t count, uint64_t lsn,
                       const client::Volume::TakePage& take) {
  const uint64_t end = first + count;
  absl::Status read;
  for (run::Poll poll(kCopyOptions.patience, kRetryPause); first < end && poll.Next();) {
    read = volume.ReadPages(first, end - first, lsn, [&](uint64_t page, std::string_view bytes) {
      first = page + 1;
      return take(page, bytes);
    });
    if (!absl::IsAborted(read)) break;
  }
  return first < end ? read : absl::OkStatus();
}

absl::StatusOr<uint32_t> ChecksumOfPages(VolumeAccess& volume, uint64_t first, uint64_t count,
                                         uint64_t lsn) {
  std::string bytes;
  RETURN_IF_ERROR(ReadRange(volume, first, count, lsn, [&bytes](uint64_t, std::string_view page) {
    bytes += page;
    return true;
  }));
  return Crc32c(bytes);
}

}  // namespace

VolumeCopy::VolumeCopy(std::vector<std::string> source, std::vector<std::string> target,
                       const OpenVolume& open)
    : source_(open(std::move(source), kCopyOptions)),
      target_(open(std::move(target), kCopyOptions)) {}

VolumeCopy::~VolumeCopy() {
  if (tail_ != nullptr) tail_->Cancel();
  if (follower_.joinable()) follower_.join();
}

absl::Status VolumeCopy::HoldNewest() {
  ASSIGN_OR_RETURN(point_, source_->Hold());
  ASSIGN_OR_RETURN(client::Page first, source_->ReadPage(sql::kPageOne.value(), *point_));
  page_one_ = std::move(first.bytes);
  return absl::OkStatus();
}

absl::Status VolumeCopy::Begin(const Progress& progress) {
  RETURN_IF_ERROR(HoldNewest());
  followed_lsn_ = point_->lsn();
  tail_ = source_->Tail(followed_lsn_);
  follower_ = run::Thread("copy-tail", [this] { Follow(); });
  return ForAllPages(&VolumeCopy::Copy, progress);
}

void VolumeCopy::Follow() {
  for (bool goes_on = true; goes_on;) {
    const absl::StatusOr<client::MiniTransaction> next = tail_->Next();
    std::lock_guard lock(mutex_);
    tail_status_ = next.status();
    goes_on = next.ok();
    if (goes_on) {
      for (const client::LogRecord& record : next->records) changed_[record.page] = next->lsn;
      followed_lsn_ = next->lsn;
    }
    followed_.notify_all();
  }
}

// A page that has changed again after the held point is taken now and next time.
absl::StatusOr<std::set<uint64_t>> VolumeCopy::TakeChanged() {
  const uint64_t lsn = point_->lsn();
  std::unique_lock lock(mutex_);
  followed_.wait_until(lock, run::Now() + kTailPatience,
                       [&] { return followed_lsn_ >= lsn || !tail_status_.ok(); });
  RETURN_IF_ERROR(tail_status_);
  if (followed_lsn_ < lsn) {
    return absl::UnavailableError(Text("the log of the source has not arrived up to LSN ", lsn));
  }
  std::set<uint64_t> pages;
  for (const auto& [page, last] : changed_) pages.insert(page);
  std::erase_if(changed_, [lsn](const auto& entry) { return entry.second <= lsn; });
  return pages;
}

absl::StatusOr<size_t> VolumeCopy::CatchUp() {
  const uint64_t old_end = sql::DatabasePages(page_one_);
  RETURN_IF_ERROR(HoldNewest());
  const uint64_t end = sql::DatabasePages(page_one_);
  ASSIGN_OR_RETURN(std::set<uint64_t> pages, TakeChanged());
  pages.erase(pages.lower_bound(end), pages.end());
  // A page that joins the database has no record if it already had the right content.
  for (uint64_t page = old_end; page < end; ++page) pages.insert(page);
  const std::vector<Run> runs = RunsOf(pages);
  RETURN_IF_ERROR(Copy(runs));
  RETURN_IF_ERROR(Compare(runs));
  return pages.size();
}

absl::Status VolumeCopy::Verify(const Progress& progress) {
  return ForAllPages(&VolumeCopy::Compare, progress);
}

absl::Status VolumeCopy::ForAllPages(Work work, const Progress& progress) {
  const uint64_t pages = sql::DatabasePages(page_one_);
  for (uint64_t done = 0; done < pages;) {
    const std::set<uint64_t> stride = Stride(done);
    RETURN_IF_ERROR((this->*work)(RunsOf(stride)));
    done += stride.size();
    if (progress) progress(done * page_one_.size(), pages * page_one_.size());
  }
  return absl::OkStatus();
}

absl::Status VolumeCopy::Finish(const std::function<void()>& is_database) {
  RETURN_IF_ERROR(CatchUp().status());
  RETURN_IF_ERROR(target_->Append({{.page = sql::kPageOne.value(), .image = page_one_}}).status());
  is_database();
  return Compare({{sql::kPageOne.value(), 1}});
}

std::set<uint64_t> VolumeCopy::Stride(uint64_t first) const {
  const uint64_t end =
      std::min(sql::DatabasePages(page_one_), first + kStrideBytes / page_one_.size());
  std::set<uint64_t> pages;
  for (uint64_t page = first; page < end; ++page) pages.insert(pages.end(), page);
  return pages;
}

std::vector<VolumeCopy::Run> VolumeCopy::RunsOf(const std::set<uint64_t>& pages) const {
  const uint64_t setting = SettingPage(static_cast<uint32_t>(page_one_.size())).value();
  std::vector<Run> runs;
  for (const uint64_t page : pages) {
    if (page == sql::kPageOne.value() || page == setting) continue;
    const bool continues = !runs.empty() && runs.back().first + runs.back().count == page &&
                           runs.back().count * page_one_.size() < kStrideBytes;
    if (!continues) runs.push_back({.first = page});
    ++runs.back().count;
  }
  return runs;
}

absl::Status VolumeCopy::Copy(const std::vector<Run>& runs) {
  std::vector<client::PageEdit> edits;
  const auto take = [&edits](uint64_t page, std::string_view bytes) {
    edits.push_back({.page = page, .image = std::string(bytes)});
    return true;
  };
  for (const Run& run : runs) {
    RETURN_IF_ERROR(ReadRange(*source_, run.first, run.count, point_->lsn(), take));
    if (edits.size() * page_one_.size() < kStrideBytes && &run != &runs.back()) continue;
    RETURN_IF_ERROR(target_->Append(std::exchange(edits, {})).status());
  }
  return absl::OkStatus();
}

absl::Status VolumeCopy::Compare(const std::vector<Run>& runs) {
  if (runs.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto target_point, target_->Hold());
  for (const auto& [first, count] : runs) {
    ASSIGN_OR_RETURN(const uint32_t wanted, ChecksumOfPages(*source_, first, count, point_->lsn()));
    ASSIGN_OR_RETURN(const uint32_t found,
                     ChecksumOfPages(*target_, first, count, target_point->lsn()));
    if (found == wanted) continue;
    return absl::DataLossError(
        Text("the copy differs from its source in pages ", first, " to ", first + count - 1));
  }
  return absl::OkStatus();
}

}  // namespace sextant::backup
