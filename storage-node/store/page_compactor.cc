// See page_compactor.h.
#include "storage-node/store/page_compactor.h"

#include <algorithm>
#include <string>

#include "common/run/clock.h"
#include "storage-node/store/store_codec.h"

namespace sextant::storage {
namespace {

constexpr uint64_t kStretchBytes = 64 << 20;
// A compaction must free so much, and such a share of what it reads.
constexpr uint64_t kMinGarbageBytes = 4 << 20;
constexpr uint64_t kMaxBytesPerGarbageByte = 8;
// The next round may erase more pages of the same stretch.
constexpr absl::Duration kCompactionDelay = absl::Seconds(2);

std::string FirstKeyOfPage(SegmentId segment, PageNo page) {
  return PageKey(segment, page, Lsn(UINT64_MAX));
}

}  // namespace

PageCompactor::PageCompactor(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* pages)
    : db_(db), pages_(pages) {
  task_.Start(
      "page-compactor", [this] { return Step(); }, absl::InfiniteDuration());
}

PageCompactor::~PageCompactor() { is_cancelled_ = true; }

void PageCompactor::NoteWritten(SegmentId segment, PageNo page, std::string_view bytes) {
  if (bytes.empty() || bytes.find_first_not_of('\0') != std::string_view::npos) return;
  const std::lock_guard lock(mutex_);
  Round& round = rounds_[segment];
  if (!round.pages.empty() && round.pages.back() >= page) round.pages.clear();
  round.pages.push_back(page);
  round.page_bytes = bytes.size();
}

void PageCompactor::NoteDropped(SegmentId segment, std::span<const PageVersion> kept) {
  const std::lock_guard lock(mutex_);
  const auto found = rounds_.find(segment);
  if (found == rounds_.end() || kept.empty()) return;
  const Round& round = found->second;
  const uint64_t pages = kStretchBytes / round.page_bytes;
  const Instant due = run::Now() + kCompactionDelay;
  for (const PageVersion& version : kept) {
    if (!std::ranges::binary_search(round.pages, version.page)) continue;
    const PageNo begin(version.page.value() / pages * pages);
    Garbage& garbage = garbage_[{segment, begin, begin + pages}];
    garbage = {garbage.bytes + round.page_bytes, due};
  }
  if (kept.back().page >= round.pages.back()) rounds_.erase(found);
  task_.WakeNow();
}

absl::Duration PageCompactor::Step() {
  std::unique_lock lock(mutex_);
  const auto next =
      std::ranges::min_element(garbage_, {}, [](const auto& entry) { return entry.second.due; });
  if (next == garbage_.end() || next->second.due == Instant::Max()) return absl::InfiniteDuration();
  if (const Instant now = run::Now(); next->second.due > now) return next->second.due - now;
  const Stretch stretch = next->first;
  const uint64_t bytes = next->second.bytes;
  next->second.due = Instant::Max();
  lock.unlock();
  if (!IsWorthCompacting(stretch, bytes)) return absl::ZeroDuration();
  // The store's listener hears of damage and of failed writes, as with any compaction.
  const bool lacks_space = Compact(stretch).IsCompactionTooLarge();
  lock.lock();
  Garbage& garbage = garbage_[stretch];
  if (lacks_space) {
    garbage.due = run::Now() + kCompactionDelay;
  } else if ((garbage.bytes -= bytes) == 0) {
    garbage_.erase(stretch);
  }
  return absl::ZeroDuration();
}

bool PageCompactor::IsWorthCompacting(const Stretch& stretch, uint64_t garbage_bytes) const {
  if (garbage_bytes < kMinGarbageBytes) return false;
  const std::string begin = FirstKeyOfPage(stretch.segment, stretch.begin);
  const std::string end = FirstKeyOfPage(stretch.segment, stretch.end);
  const rocksdb::Range range(begin, end);
  uint64_t stored = 0;
  return db_->GetApproximateSizes(pages_, &range, 1, &stored).ok() &&
         stored <= kMaxBytesPerGarbageByte * garbage_bytes;
}

rocksdb::Status PageCompactor::Compact(const Stretch& stretch) {
  const std::string begin = FirstKeyOfPage(stretch.segment, stretch.begin);
  const std::string end = FirstKeyOfPage(stretch.segment, stretch.end);
  const rocksdb::Slice begin_key(begin);
  const rocksdb::Slice end_key(end);
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.allow_write_stall = true;
  how.canceled = &is_cancelled_;
  return db_->CompactRange(how, pages_, &begin_key, &end_key);
}

}  // namespace sextant::storage
