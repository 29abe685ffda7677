// JournalMarks: the high-water marks that the next frame and the backing store must get. Core.
//
// A frame also repeats the marks of the frames before it. If one of those is damaged later, the
// repeated marks tell which segments have lost something.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "storage-node/store/segment_store.h"
#include "storage-node/store/witness.h"

namespace sextant::storage {

class JournalMarks {
 public:
  // A frame repeats the marks of all batches of the previous frame, and older marks up to this
  // total. The limit keeps the frames of a node with many segments small.
  static constexpr size_t kRepeated = 16;

  // Returns the marks of the next frame: first `own`, those of its batches, then the repeated ones.
  std::vector<JournalMark> ForFrame(std::vector<JournalMark> own) const;
  // Records a durable frame. `marks` comes from ForFrame, and the first `own` are not repeated.
  void Written(std::vector<JournalMark> marks, size_t own);

  // Records a mark that the backing store may lack. Such a mark is "unstored".
  void Raise(const LogHighWater& mark);
  std::optional<LogHighWater> Unstored(SegmentId segment) const;
  // Returns the unstored marks of all segments except those in `dropped`.
  std::vector<LogHighWater> AllUnstored(std::span<const SegmentId> dropped = {}) const;
  // Forgets the marks that the backing store has received with this write.
  void Stored(const StoreWrite& write);

 private:
  std::vector<JournalMark> repeated_;  // newest first
  std::map<SegmentId, LogHighWater> unstored_;
};

}  // namespace sextant::storage
