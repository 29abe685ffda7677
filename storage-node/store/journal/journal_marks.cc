// See journal_marks.h.
#include "storage-node/store/journal/journal_marks.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "common/base/check.h"

namespace sextant::storage {

std::vector<JournalMark> JournalMarks::ForFrame(std::vector<JournalMark> own) const {
  absl::InlinedVector<SegmentId, 4> newer;
  for (const JournalMark& mark : own) newer.push_back(mark.mark.segment);
  std::ranges::sort(newer);
  for (const JournalMark& earlier : repeated_) {
    if (!std::ranges::binary_search(newer, earlier.mark.segment)) own.push_back(earlier);
  }
  return own;
}

void JournalMarks::Written(std::vector<JournalMark> marks, size_t own) {
  SEXTANT_CHECK(own <= marks.size());
  for (size_t i = 0; i < own; ++i) Raise(marks[i].mark);
  marks.resize(std::min(marks.size(), std::max(own, kRepeated)));
  repeated_ = std::move(marks);
}

void JournalMarks::Raise(const LogHighWater& mark) {
  LogHighWater& known = unstored_.try_emplace(mark.segment, mark).first->second;
  known = HigherMark(known, mark);
}

std::optional<LogHighWater> JournalMarks::Unstored(SegmentId segment) const {
  const auto mark = unstored_.find(segment);
  if (mark == unstored_.end()) return std::nullopt;
  return mark->second;
}

std::vector<LogHighWater> JournalMarks::AllUnstored(std::span<const SegmentId> dropped) const {
  std::vector<SegmentId> sorted(dropped.begin(), dropped.end());
  std::ranges::sort(sorted);
  std::vector<LogHighWater> marks;
  for (const auto& [segment, mark] : unstored_) {
    if (!std::ranges::binary_search(sorted, segment)) marks.push_back(mark);
  }
  return marks;
}

void JournalMarks::Stored(const StoreWrite& write) {
  for (const SegmentId segment : write.dropped_segments) unstored_.erase(segment);
  for (const LogHighWater& stored : write.high_water) {
    // A frame may have raised the mark while the write was under way.
    const auto known = unstored_.find(stored.segment);
    if (known != unstored_.end() && HigherMark(known->second, stored) == stored) {
      unstored_.erase(known);
    }
  }
}

}  // namespace sextant::storage
