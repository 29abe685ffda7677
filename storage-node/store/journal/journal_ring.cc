// See journal_ring.h.
#include "storage-node/store/journal/journal_ring.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::storage {

void JournalRing::AddFull(JournalTurn turn, uint64_t bytes) {
  full_[turn] = bytes;
  last_turn_ = std::max(last_turn_, turn);
}

void JournalRing::AddWritable(JournalTurn turn) {
  SEXTANT_CHECK(turn == last_turn_) << "turn " << turn << " is not the newest";
  writable_.push_back(turn);
}

void JournalRing::Forget(JournalTurn turn) {
  const bool was_full = full_.erase(turn) == 1;
  SEXTANT_CHECK(was_full) << "turn " << turn << " is still written";
  damaged_.erase(turn);
}

bool JournalRing::MarkDamaged(JournalTurn turn) {
  if (!writable_.empty() && writable_.front() == turn) SealFirst();
  if (std::erase(writable_, turn) > 0) full_[turn] = file_bytes_;
  return damaged_.insert(turn).second;
}

void JournalRing::SealFirst() {
  full_[writable_.front()] = file_bytes_;
  writable_.pop_front();
  offset_ = 0;
}

void JournalRing::Seal() {
  while (!writable_.empty()) SealFirst();
}

std::optional<JournalRing::Slot> JournalRing::Reserve(uint64_t bytes) {
  SEXTANT_CHECK(bytes <= file_bytes_ && bytes % kJournalBlockBytes == 0) << bytes;
  if (!writable_.empty() && offset_ + bytes > file_bytes_) SealFirst();
  if (writable_.empty()) return std::nullopt;
  const Slot slot{writable_.front(), static_cast<uint32_t>(offset_)};
  offset_ += bytes;
  being_written_ = slot.turn;
  return slot;
}

// A node that writes next to nothing keeps one file.
bool JournalRing::IsShort() const {
  return max_files_ > 0 && writable_bytes() <= std::min<uint64_t>(files(), 2) * file_bytes_ * 3 / 4;
}

// Free space is judged by this size, because the largest journal would not fit many disks.
uint64_t JournalRing::UsualBytes() const {
  constexpr size_t kUsualFiles = 64;
  return std::min(max_files_, kUsualFiles) * file_bytes_;
}

// Beyond its minimum, the journal takes only space that nothing else will miss.
bool JournalRing::MayGrow(uint64_t free_bytes) const {
  if (files() >= max_files_) return false;
  if (files() < kMinFiles) return free_bytes >= 2 * file_bytes_;
  return free_bytes >= std::max(4 * UsualBytes(), files() * file_bytes_);
}

JournalRing::Step JournalRing::Next(const JournalIndex& index, uint64_t free_bytes) const {
  using enum Step::Kind;
  if (has_damage()) {
    const JournalTurn turn = *damaged_.begin();
    if (turn == being_written_) return {};
    return {kRemove, turn};
  }
  std::optional<JournalTurn> emptiest;
  uint64_t least_live = UINT64_MAX;
  size_t spare_files = 0;
  // Moving less than this costs less than writing the zeros of a new file.
  const uint64_t cheap_bytes = file_bytes_ / 4;
  for (const auto& [turn, bytes] : full_) {
    if (bytes != file_bytes_) return {kRemove, turn};
    const uint64_t live = index.LiveBytes(turn);
    if (live < least_live) emptiest = turn;
    least_live = std::min(least_live, live);
    spare_files += live < cheap_bytes ? 1 : 0;
  }
  if (emptiest.has_value()) {
    if (files() > max_files_) return {kRemove, *emptiest};
    const bool is_cheap = least_live < cheap_bytes;
    const bool is_disk_short = free_bytes < UsualBytes();
    if (is_cheap && is_disk_short && files() > kMinFiles) return {kRemove, *emptiest};
    if (is_cheap && IsShort()) return {kReuse, *emptiest};
    if (spare_files > std::max(kSpareFiles, files() / 4)) return {kRemove, *emptiest};
  }
  if (!IsShort()) return {};
  if (MayGrow(free_bytes)) return {kCreate};
  // The newest batches are still in memory, and the older ones are the first to be collected.
  if (!full_.empty()) return {kReuse, full_.rbegin()->first};
  return {kAwaitSpace};
}

}  // namespace sextant::storage
