// JournalIndex: which batches of the journal are live, and where they lie. Core.
//
// A batch is live if its segment exists in the same incarnation, its position was not dropped, and
// it was not moved to the backing store.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/btree_map.h"
#include "storage-node/store/journal/journal_files.h"
#include "storage-node/store/journal/journal_frame.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class JournalIndex {
 public:
  using Bytes = std::shared_ptr<const std::string>;
  struct Place {
    JournalTurn turn;
    uint32_t offset = 0;  // within the file
    uint32_t size = 0;
    uint32_t crc = 0;
    Bytes cached;  // null: in the file only
  };
  struct Entry {
    SegmentId segment;
    LogPosition position;
    Place place;
  };

  // Applies the states and drops of a write that the backing store holds.
  void Apply(const StoreWrite& write);
  // Returns nullopt if the segment does not exist.
  std::optional<IncarnationId> IncarnationOf(SegmentId segment) const;

  // Whether the segment exists, and its log begins at or before that position.
  bool Covers(SegmentId segment, LogPosition position) const;

  // Indexes a batch of the frame at `frame_offset`, if the batch is live.
  void Add(const FrameBatch& batch, JournalTurn turn, uint32_t frame_offset, Bytes cached);
  // Forgets a live batch that has moved to the backing store.
  void Remove(const Entry& entry);
  // Forgets a file that is reused or removed. The file must have no live batches.
  void EndTurn(JournalTurn turn);

  std::optional<Entry> Find(SegmentId segment, LogPosition position) const;
  // Whether the batch is still live in that place.
  bool Holds(const Entry& entry) const;
  std::vector<LogPosition> PositionsFrom(SegmentId segment, LogPosition from) const;
  // Returns the first live batches of a file, until their size reaches `bytes`.
  std::vector<Entry> FirstOf(JournalTurn turn, uint64_t bytes);
  uint64_t LiveBytes(JournalTurn turn) const;

  // Gives up the cached batches of the oldest files before `end`, until at most `budget` bytes are
  // cached. The batches are returned, so that the caller can free them outside of its lock.
  std::vector<Bytes> Evict(uint64_t budget, JournalTurn end);

 private:
  using Places = absl::btree_map<LogPosition, Place>;
  struct Log {
    IncarnationId incarnation;
    LogPosition first_position;
    Places places;
  };
  // The offset identifies a batch, because one file can hold the same position of two incarnations.
  struct Written {
    SegmentId segment;
    LogPosition position;
    uint32_t offset = 0;
  };
  struct File {
    std::deque<Written> batches;  // in order; also some that are not live
    uint64_t live_bytes = 0;
    uint64_t cached_bytes = 0;
  };

  // Returns null unless the batch is live.
  Place* PlaceOf(JournalTurn turn, const Written& batch);
  void Erase(Places* places, Places::iterator first, Places::iterator end);
  void DropBefore(SegmentId segment, LogPosition before);
  void DropSegment(SegmentId segment);

  std::map<SegmentId, Log> logs_;
  std::map<JournalTurn, File> files_;
  uint64_t cached_bytes_ = 0;
};

}  // namespace sextant::storage
