// JournalRing: where the next frame goes, and how the journal gets more empty space. Core.
//
// A file is *writable* until a frame does not fit in it, and *full* from then on. Files that are
// found at the start are full, because no turn continues after a crash. So are damaged files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>

#include "storage-node/store/journal/journal_files.h"
#include "storage-node/store/journal/journal_index.h"

namespace sextant::storage {

class JournalRing {
 public:
  // The ring needs a file that is being written, the next file, and a file that is being emptied.
  static constexpr size_t kMinFiles = 3;
  // The ring keeps this many nearly empty files, or a quarter of all if that is more. Each round of
  // collection empties several files, which the log then needs again.
  static constexpr size_t kSpareFiles = 16;

  struct Slot {
    JournalTurn turn;
    uint32_t offset = 0;
  };
  struct Step {
    enum class Kind { kNone, kCreate, kReuse, kRemove, kAwaitSpace };
    Kind kind = Kind::kNone;
    JournalTurn turn;  // of the file to reuse or to remove
  };

  // If `max_files` is 0, nothing is written, and all files are removed.
  JournalRing(uint64_t file_bytes, size_t max_files)
      : file_bytes_(file_bytes), max_files_(max_files) {}

  void AddFull(JournalTurn turn, uint64_t bytes);
  void AddWritable(JournalTurn turn);
  void Forget(JournalTurn turn);
  // Makes all files full.
  void Seal();
  // Makes the file full, and the next to be removed. Returns false if the damage was known.
  bool MarkDamaged(JournalTurn turn);
  bool IsDamaged(JournalTurn turn) const { return damaged_.contains(turn); }
  bool has_damage() const { return !damaged_.empty(); }
  JournalTurn TakeTurn() { return last_turn_ = last_turn_.Next(); }

  // Reserves the space for a frame, or returns nullopt if no writable file has enough. Next does
  // not remove the frame's file before EndWrite.
  std::optional<Slot> Reserve(uint64_t bytes);
  void EndWrite();
  // All earlier turns are full.
  JournalTurn first_writable() const {
    return writable_.empty() ? last_turn_.Next() : writable_.front();
  }
  uint64_t writable_bytes() const { return writable_.size() * file_bytes_ - offset_; }
  // Whether more writable space will be needed soon.
  bool IsShort() const;
  // Chooses the next step of maintenance. `free_bytes` is what the store may still use of its disk.
  Step Next(const JournalIndex& index, uint64_t free_bytes) const;

 private:
  size_t files() const { return writable_.size() + full_.size(); }
  uint64_t UsualBytes() const;
  bool MayGrow(uint64_t free_bytes) const;
  void SealFirst();

  const uint64_t file_bytes_;
  const size_t max_files_;
  std::deque<JournalTurn> writable_;
  uint64_t offset_ = 0;                   // in the first writable file
  std::map<JournalTurn, uint64_t> full_;  // with their sizes
  std::set<JournalTurn> damaged_;
  std::optional<JournalTurn> being_written_;
  JournalTurn last_turn_;
};

}  // namespace sextant::storage
