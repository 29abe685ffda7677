// See time_index.h.
#include "compute-node/records/time_index.h"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "common/base/check.h"
#include "common/base/status.h"
#include "compute-node/records/record_index.h"
#include "compute-node/records/record_log.h"

namespace sextant::records {
namespace {

Mark MarkOfEntry(uint64_t number) { return {number, number * sizeof(TimeEntry)}; }

}  // namespace

absl::StatusOr<uint64_t> TimeIndex::Locate(uint64_t number) {
  if (number < moved()) return ChunkIndex(&space_, times_.home).Locate(MarkOfEntry(number).offset);
  return AddressOf(home_) + kNewestTimesOffset + number % kTimesPerBlock * sizeof(TimeEntry);
}

absl::StatusOr<TimeEntry> TimeIndex::Get(uint64_t number) {
  SEXTANT_CHECK(times_.first <= number && number < times_.count) << number;
  ASSIGN_OR_RETURN(const uint64_t address, Locate(number));
  return space_.Load<TimeEntry>(address);
}

absl::Status TimeIndex::Add(uint64_t begin, uint64_t end, int64_t time_us) {
  if (begin < times_.end) return DamagedError("the times of a log");
  time_us = std::max(time_us, std::abs(times_.last_us));
  if (begin > times_.end) RETURN_IF_ERROR(Push({times_.end, -time_us}));
  if (begin < end && time_us != times_.last_us) RETURN_IF_ERROR(Push({begin, time_us}));
  times_.end = end;
  return absl::OkStatus();
}

absl::Status TimeIndex::Push(TimeEntry entry) {
  ASSIGN_OR_RETURN(const uint64_t address, Locate(times_.count));
  RETURN_IF_ERROR(space_.Store(address, entry));
  times_.last_us = entry.time_us;
  return ++times_.count % kTimesPerBlock == 0 ? MoveBlock() : absl::OkStatus();
}

absl::Status TimeIndex::MoveBlock() {
  if (times_.home == kNoExtent) {
    ASSIGN_OR_RETURN(times_.home, space_.Allocate());
  }
  ASSIGN_OR_RETURN(RecordLog stream, RecordLog::Load(&space_, times_.home));
  Head head = stream.head();
  if (head.end.offset % kExtentBytes == 0) {
    const uint64_t chunk = head.end.offset / kExtentBytes;
    if (chunk - head.first_chunk >= kMaxChunks) {
      return absl::ResourceExhaustedError("the times of this log have reached 16 TiB: trim it");
    }
    RETURN_IF_ERROR(ChunkIndex(&space_, times_.home).Add(chunk, head.end));
  }
  using Block = std::array<TimeEntry, kTimesPerBlock>;
  ASSIGN_OR_RETURN(const Block block, space_.Load<Block>(AddressOf(home_) + kNewestTimesOffset));
  ASSIGN_OR_RETURN(const uint64_t address, Locate(times_.count - kTimesPerBlock));
  RETURN_IF_ERROR(space_.Store(address, block));
  head.id = 1;
  head.end = MarkOfEntry(times_.count);
  return stream.SetHead(head);
}

absl::Status TimeIndex::DropBefore(uint64_t position) {
  if (times_.home == kNoExtent) return absl::OkStatus();
  ASSIGN_OR_RETURN(times_.first, EntryOf(position));
  ASSIGN_OR_RETURN(RecordLog stream, RecordLog::Load(&space_, times_.home));
  Head head = stream.head();
  head.start = MarkOfEntry(std::min(times_.first, moved()));
  if (head.start.offset / kExtentBytes == head.first_chunk) return absl::OkStatus();
  RETURN_IF_ERROR(stream.SetHead(head));
  return stream.AskForReclaim();
}

absl::Status TimeIndex::DropAll() {
  if (times_.home == kNoExtent) return absl::OkStatus();
  ASSIGN_OR_RETURN(RecordLog stream, RecordLog::Load(&space_, times_.home));
  times_ = {};
  Head head = stream.head();
  head.id = 0;
  RETURN_IF_ERROR(stream.SetHead(head));
  return stream.AskForReclaim();
}

// The first probe is in the page of the head, where the search of a follower usually ends.
absl::StatusOr<uint64_t> TimeIndex::Search(const std::function<bool(const TimeEntry&)>& is_before) {
  uint64_t low = times_.first, high = times_.count;
  for (uint64_t probe = std::max(low, std::min(moved(), high - 1)); low < high;
       probe = low + (high - low) / 2) {
    ASSIGN_OR_RETURN(const TimeEntry entry, Get(probe));
    if (is_before(entry)) {
      low = probe + 1;
    } else {
      high = probe;
    }
  }
  return low;
}

absl::StatusOr<uint64_t> TimeIndex::EntryOf(uint64_t position) {
  const auto is_begun = [position](const TimeEntry& entry) { return entry.position <= position; };
  ASSIGN_OR_RETURN(const uint64_t later, Search(is_begun));
  return later > times_.first ? later - 1 : later;
}

absl::StatusOr<std::vector<int64_t>> TimeIndex::TimesOf(uint64_t begin, uint64_t end) {
  std::vector<int64_t> times;
  if (begin == end) return times;
  ASSIGN_OR_RETURN(uint64_t number, EntryOf(begin));
  if (number < moved()) {
    ASSIGN_OR_RETURN(const uint64_t address, Locate(number));
    const uint64_t most = std::min(end - begin, moved() - number) * sizeof(TimeEntry);
    space_.Prefetch(address, std::min(most, kExtentBytes - address % kExtentBytes));
  }
  int64_t time_us = 0;
  for (; number < times_.count; ++number) {
    ASSIGN_OR_RETURN(const TimeEntry entry, Get(number));
    if (entry.position >= end) break;
    times.resize(std::max(entry.position, begin) - begin, time_us);
    time_us = std::max<int64_t>(entry.time_us, 0);
  }
  times.resize(std::clamp(times_.end, begin, end) - begin, time_us);
  times.resize(end - begin, 0);
  return times;
}

absl::StatusOr<uint64_t> TimeIndex::FirstSince(int64_t time_us) {
  const auto is_older = [time_us](const TimeEntry& entry) {
    return std::abs(entry.time_us) < time_us;
  };
  ASSIGN_OR_RETURN(const uint64_t number, Search(is_older));
  if (number == times_.count) return times_.end;
  ASSIGN_OR_RETURN(const TimeEntry entry, Get(number));
  return entry.position;
}

}  // namespace sextant::records
