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
  // A frame repeats all own marks of the previous one, and older ones up to this total.
  static constexpr size_t kRepeated = 16;

  // The marks of a frame whose batches have the marks `own`; these come first.
  std::vector<JournalMark> ForFrame(std::vector<JournalMark> own) const;
  // A frame is durable. `marks`: from ForFrame, with that many of its own.
  void Written(std::vector<JournalMark> marks, size_t own);

  // The backing store may lack this mark.
  void Raise(const LogHighWater& mark);
  std::optional<LogHighWater> Unstored(SegmentId segment) const;
  // All of those, except for the segments in `dropped`.
  std::vector<LogHighWater> AllUnstored(std::span<const SegmentId> dropped = {}) const;
  // The backing store holds this write.
  void Stored(const StoreWrite& write);

 private:
  std::vector<JournalMark> repeated_;  // newest first
  std::map<SegmentId, LogHighWater> unstored_;
};

}  // namespace sextant::storage
