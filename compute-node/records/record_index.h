// Where the bytes and the records of one log are. Core.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "compute-node/records/format.h"
#include "compute-node/records/log_space.h"

namespace sextant::records {

// The most chunks that a log may have at a time.
inline constexpr uint64_t kMaxChunks = (kRingSize - 1) * kChunksPerIndex;

constexpr uint64_t ChunksOf(uint64_t stream_bytes) {
  return (stream_bytes + kExtentBytes - 1) / kExtentBytes;
}

// The chunks of the log at `home`.
class ChunkIndex {
 public:
  ChunkIndex(LogSpace* space, Extent home) : space_(*space), home_(home) {}

  absl::StatusOr<IndexEntry> Get(uint64_t chunk);
  // The address of a byte of the stream.
  absl::StatusOr<uint64_t> Locate(uint64_t offset);
  // Allocates the chunk that follows the last one.
  absl::Status Add(uint64_t chunk, Mark first);
  // Releases the first chunk, and its index extent if it is the last in that.
  absl::Status Release(uint64_t chunk);
  // Releases the index extent that lists the chunk.
  absl::Status ReleaseIndex(uint64_t chunk);

 private:
  uint64_t RingAddress(uint64_t chunk) const;
  absl::StatusOr<Extent> IndexOf(uint64_t chunk);

  LogSpace& space_;
  const Extent home_;
};

// Reads the records of a log in order. Valid until the space is changed.
class RecordReader {
 public:
  // `at` is a mark of the log, between its start and its end.
  RecordReader(LogSpace* space, Extent home, const Head& head, Mark at)
      : space_(*space), index_(space, home), end_(head.end), mark_(at), offset_(at.offset) {}

  // Moves forward to a position that is not beyond the end. Reads about one chunk.
  absl::Status Seek(uint64_t position);
  // Only before the end. `record` may be null.
  absl::Status Next(std::string* record);
  Mark mark() const { return mark_; }

 private:
  absl::Status Fill();
  absl::StatusOr<uint64_t> TakeLength();

  LogSpace& space_;
  ChunkIndex index_;
  const Mark end_;
  Mark mark_;
  uint64_t offset_;          // in the stream, of bytes_
  std::string_view bytes_;   // the rest of a page
  uint64_t prefetched_ = 0;  // the stream up to here
};

}  // namespace sextant::records
