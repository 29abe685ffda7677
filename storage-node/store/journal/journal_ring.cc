// See journal_ring.h.
#include "storage-node/store/journal/journal_ring.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::storage {
namespace {

// The ring gets another writable file when three quarters of two files are left, so that the file
// is ready before commits need it. A ring of one file waits until a quarter of that file is used,
// so a node that writes almost nothing keeps one file.
constexpr uint64_t kFilesAhead = 2, kQuartersAhead = 3;
// Free space is compared with a journal of at most this many files, because the largest journal
// would not fit on many disks.
constexpr size_t kUsualFiles = 64;
// The ring grows only while this many usual journals fit into the free space, and shrinks when not
// even one does. The gap keeps the ring from creating and removing files in turn.
constexpr uint64_t kUsualJournalsToGrow = 4;
// Below kMinFiles, the ring needs only the space for the new file and as much again for the store.
constexpr uint64_t kFreeFilesToStart = 2;
// Moving less than a quarter of a file costs less than writing the zeros of a new file.
constexpr uint64_t kCheapMoveDivisor = 4;
// A large ring keeps a quarter of its files as spares (see kSpareFiles).
constexpr size_t kSpareDivisor = 4;

}  // namespace

void JournalRing::AddFull(JournalTurn turn, uint64_t bytes) {
  SEXTANT_CHECK(writable_.empty()) << "only the start adds full files";
  full_[turn] = bytes;
  last_turn_ = std::max(last_turn_, turn);
}

void JournalRing::AddWritable(JournalTurn turn) {
  SEXTANT_CHECK(turn == last_turn_) << "turn " << turn << " is not the newest";
  SEXTANT_CHECK(!writable_.empty() || offset_ == 0) << "turn " << turn << " begins at " << offset_;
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
  SEXTANT_CHECK(full_.contains(turn)) << "turn " << turn << " is not in the ring";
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

void JournalRing::EndWrite() {
  SEXTANT_CHECK(being_written_.has_value());
  being_written_.reset();
}

bool JournalRing::IsShort() const {
  const uint64_t ahead = std::min<uint64_t>(files(), kFilesAhead) * file_bytes_;
  return max_files_ > 0 && writable_bytes() <= ahead * kQuartersAhead / 4;
}

uint64_t JournalRing::UsualBytes() const { return std::min(max_files_, kUsualFiles) * file_bytes_; }

// Beyond its minimum, the journal takes only space that nothing else will miss.
bool JournalRing::MayGrow(uint64_t free_bytes) const {
  if (files() >= max_files_) return false;
  if (files() < kMinFiles) return free_bytes >= kFreeFilesToStart * file_bytes_;
  return free_bytes >= std::max(kUsualJournalsToGrow * UsualBytes(), files() * file_bytes_);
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
  const uint64_t cheap_bytes = file_bytes_ / kCheapMoveDivisor;
  for (const auto& [turn, bytes] : full_) {
    // A file of another size was cut short, or dates from a start with other options.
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
    if (spare_files > std::max(kSpareFiles, files() / kSpareDivisor)) return {kRemove, *emptiest};
  }
  if (!IsShort()) return {};
  if (MayGrow(free_bytes)) return {kCreate};
  // A ring that cannot grow reuses its newest full file. Those batches are still in memory, and the
  // older ones are the first to be collected.
  if (!full_.empty()) return {kReuse, full_.rbegin()->first};
  return {kAwaitSpace};
}

}  // namespace sextant::storage
