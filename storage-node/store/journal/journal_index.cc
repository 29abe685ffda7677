// See journal_index.h.
#include "storage-node/store/journal/journal_index.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/check.h"

namespace sextant::storage {

void JournalIndex::Apply(const StoreWrite& write) {
  for (const SegmentId segment : write.dropped_segments) DropSegment(segment);
  for (const SegmentState& state : write.states) {
    if (state.is_dropped || IncarnationOf(state.segment) != state.incarnation) {
      DropSegment(state.segment);
    }
    if (state.is_dropped) continue;
    logs_[state.segment].incarnation = state.incarnation;
    DropBefore(state.segment, state.first_position);
  }
  for (const LogDrop& drop : write.log_drops) DropBefore(drop.segment, drop.before);
}

void JournalIndex::DropSegment(SegmentId segment) {
  DropBefore(segment, LogPosition(UINT64_MAX));
  logs_.erase(segment);
}

void JournalIndex::DropBefore(SegmentId segment, LogPosition before) {
  const auto found = logs_.find(segment);
  if (found == logs_.end()) return;
  Log& log = found->second;
  log.first_position = std::max(log.first_position, before);
  Erase(&log.places, log.places.begin(), log.places.lower_bound(before));
}

void JournalIndex::Erase(Places* places, Places::iterator first, Places::iterator end) {
  for (auto it = first; it != end; ++it) {
    const Place& place = it->second;
    File& file = files_.at(place.turn);
    SEXTANT_CHECK(file.live_bytes >= place.size) << "turn " << place.turn;
    file.live_bytes -= place.size;
    if (place.cached == nullptr) continue;
    SEXTANT_CHECK(file.cached_bytes >= place.size) << "turn " << place.turn;
    file.cached_bytes -= place.size;
    cached_bytes_ -= place.size;
  }
  places->erase(first, end);
}

std::optional<IncarnationId> JournalIndex::IncarnationOf(SegmentId segment) const {
  const auto log = logs_.find(segment);
  if (log == logs_.end()) return std::nullopt;
  return log->second.incarnation;
}

bool JournalIndex::Covers(SegmentId segment, LogPosition position) const {
  const auto log = logs_.find(segment);
  return log != logs_.end() && position >= log->second.first_position;
}

void JournalIndex::Add(const FrameBatch& batch, JournalTurn turn, uint32_t frame_offset,
                       Bytes cached) {
  SEXTANT_CHECK(cached == nullptr || cached->size() == batch.size);
  const auto found = logs_.find(batch.segment);
  if (found == logs_.end()) return;
  Log& log = found->second;
  if (batch.incarnation != log.incarnation) return;
  if (batch.position < log.first_position) return;
  if (const auto earlier = log.places.find(batch.position); earlier != log.places.end()) {
    Erase(&log.places, earlier, std::next(earlier));
  }
  File& file = files_[turn];
  const uint32_t offset = frame_offset + batch.offset;
  file.batches.push_back({batch.segment, batch.position, offset});
  file.live_bytes += batch.size;
  if (cached != nullptr) {
    file.cached_bytes += batch.size;
    cached_bytes_ += batch.size;
  }
  log.places.emplace_hint(log.places.end(), batch.position,
                          Place{turn, offset, batch.size, batch.crc, std::move(cached)});
}

void JournalIndex::Remove(const Entry& entry) {
  SEXTANT_CHECK(Holds(entry)) << "position " << entry.position << " is not in the journal";
  Places& places = logs_.at(entry.segment).places;
  const auto place = places.find(entry.position);
  Erase(&places, place, std::next(place));
}

void JournalIndex::EndTurn(JournalTurn turn) {
  SEXTANT_CHECK(LiveBytes(turn) == 0) << "turn " << turn << " has live batches";
  files_.erase(turn);
}

std::optional<JournalIndex::Entry> JournalIndex::Find(SegmentId segment,
                                                      LogPosition position) const {
  const auto log = logs_.find(segment);
  if (log == logs_.end()) return std::nullopt;
  const auto place = log->second.places.find(position);
  if (place == log->second.places.end()) return std::nullopt;
  return Entry{segment, position, place->second};
}

bool JournalIndex::Holds(const Entry& entry) const {
  const std::optional<Entry> now = Find(entry.segment, entry.position);
  return now.has_value() && now->place.turn == entry.place.turn &&
         now->place.offset == entry.place.offset;
}

std::vector<LogPosition> JournalIndex::PositionsFrom(SegmentId segment, LogPosition from) const {
  std::vector<LogPosition> positions;
  const auto log = logs_.find(segment);
  if (log == logs_.end()) return positions;
  const Places& places = log->second.places;
  for (auto it = places.lower_bound(from); it != places.end(); ++it) positions.push_back(it->first);
  return positions;
}

JournalIndex::Place* JournalIndex::PlaceOf(JournalTurn turn, const Written& batch) {
  const auto log = logs_.find(batch.segment);
  if (log == logs_.end()) return nullptr;
  const auto found = log->second.places.find(batch.position);
  if (found == log->second.places.end()) return nullptr;
  Place& place = found->second;
  return place.turn == turn && place.offset == batch.offset ? &place : nullptr;
}

std::vector<JournalIndex::Entry> JournalIndex::FirstOf(JournalTurn turn, uint64_t bytes) {
  std::vector<Entry> entries;
  const auto file = files_.find(turn);
  if (file == files_.end()) return entries;
  auto& batches = file->second.batches;
  uint64_t taken = 0;
  for (size_t i = 0; i < batches.size() && taken < bytes;) {
    const Written batch = batches[i];
    const Place* place = PlaceOf(turn, batch);
    if (place == nullptr && i == 0) {
      batches.pop_front();  // Later calls then need not skip the batch again.
      continue;
    }
    ++i;
    if (place == nullptr) continue;
    entries.push_back({batch.segment, batch.position, *place});
    taken += place->size;
  }
  return entries;
}

uint64_t JournalIndex::LiveBytes(JournalTurn turn) const {
  const auto file = files_.find(turn);
  return file == files_.end() ? 0 : file->second.live_bytes;
}

std::vector<JournalIndex::Bytes> JournalIndex::Evict(uint64_t budget, JournalTurn end) {
  std::vector<Bytes> evicted;
  for (auto& [turn, file] : files_) {
    if (cached_bytes_ <= budget || turn >= end) break;
    if (file.cached_bytes == 0) continue;
    for (const Written& batch : file.batches) {
      if (Place* place = PlaceOf(turn, batch)) {
        evicted.push_back(std::exchange(place->cached, nullptr));
      }
    }
    SEXTANT_CHECK(cached_bytes_ >= file.cached_bytes) << "turn " << turn;
    cached_bytes_ -= std::exchange(file.cached_bytes, 0);
  }
  return evicted;
}

}  // namespace sextant::storage
