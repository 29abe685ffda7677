// See record_index.h.
#include "compute-node/records/record_index.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/base/status.h"

namespace sextant::records {
namespace {

uint64_t EntryAddress(Extent index, uint64_t chunk) {
  return AddressOf(index) + chunk % kChunksPerIndex * sizeof(IndexEntry);
}

}  // namespace

uint64_t ChunkIndex::RingAddress(uint64_t chunk) const {
  return AddressOf(home_) + kRingOffset + chunk / kChunksPerIndex % kRingSize * sizeof(Extent);
}

absl::StatusOr<Extent> ChunkIndex::IndexOf(uint64_t chunk) {
  ASSIGN_OR_RETURN(const Extent index, space_.Load<Extent>(RingAddress(chunk)));
  if (index == kNoExtent) return DamagedError("an index is missing");
  return index;
}

absl::StatusOr<IndexEntry> ChunkIndex::Get(uint64_t chunk) {
  ASSIGN_OR_RETURN(const Extent index, IndexOf(chunk));
  ASSIGN_OR_RETURN(const IndexEntry entry, space_.Load<IndexEntry>(EntryAddress(index, chunk)));
  if (entry.extent == kNoExtent) return DamagedError("a chunk is missing");
  return entry;
}

absl::StatusOr<uint64_t> ChunkIndex::Locate(uint64_t offset) {
  ASSIGN_OR_RETURN(const IndexEntry entry, Get(offset / kExtentBytes));
  return AddressOf(entry.extent) + offset % kExtentBytes;
}

absl::Status ChunkIndex::Add(uint64_t chunk, Mark first) {
  if (chunk % kChunksPerIndex == 0) {
    ASSIGN_OR_RETURN(const Extent added, space_.Allocate());
    RETURN_IF_ERROR(space_.Store(RingAddress(chunk), added));
  }
  ASSIGN_OR_RETURN(const Extent index, IndexOf(chunk));
  ASSIGN_OR_RETURN(const Extent extent, space_.Allocate());
  space_.Prefetch(AddressOf(extent), kExtentBytes);
  // A log that has filled a chunk will probably fill the next, and should not wait for it.
  if (chunk > 0) RETURN_IF_ERROR(space_.PrefetchNextExtent());
  return space_.Store(EntryAddress(index, chunk), IndexEntry{extent, first});
}

absl::Status ChunkIndex::Release(uint64_t chunk) {
  ASSIGN_OR_RETURN(const IndexEntry entry, Get(chunk));
  RETURN_IF_ERROR(space_.Release(entry.extent));
  return (chunk + 1) % kChunksPerIndex == 0 ? ReleaseIndex(chunk) : absl::OkStatus();
}

absl::Status ChunkIndex::ReleaseIndex(uint64_t chunk) {
  ASSIGN_OR_RETURN(const Extent index, IndexOf(chunk));
  RETURN_IF_ERROR(space_.Release(index));
  return space_.Store(RingAddress(chunk), kNoExtent);
}

absl::Status RecordReader::Seek(uint64_t position) {
  SEXTANT_CHECK(mark_.position <= position && position <= end_.position) << position;
  if (position == end_.position) mark_ = end_;
  for (uint64_t low = mark_.offset / kExtentBytes + 1, high = ChunksOf(end_.offset);
       low < high && mark_.position < position;) {
    const uint64_t middle = low + (high - low) / 2;
    ASSIGN_OR_RETURN(const IndexEntry entry, index_.Get(middle));
    if (entry.first.position > position) {
      high = middle;
      continue;
    }
    mark_ = entry.first;
    low = middle + 1;
  }
  offset_ = mark_.offset;
  bytes_ = {};
  while (mark_.position < position) RETURN_IF_ERROR(Next(nullptr));
  return absl::OkStatus();
}

absl::Status RecordReader::Fill() {
  if (!bytes_.empty()) return absl::OkStatus();
  if (offset_ >= end_.offset) return DamagedError("a record ends beyond its log");
  ASSIGN_OR_RETURN(const uint64_t address, index_.Locate(offset_));
  if (offset_ >= prefetched_) {
    prefetched_ = std::min(end_.offset, ChunksOf(offset_ + 1) * kExtentBytes);
    space_.Prefetch(address, prefetched_ - offset_);
  }
  ASSIGN_OR_RETURN(bytes_, space_.Peek(address));
  return absl::OkStatus();
}

// A varint, which may continue on the next page.
absl::StatusOr<uint64_t> RecordReader::TakeLength() {
  uint64_t length = 0;
  for (int shift = 0; shift < 28; shift += 7) {
    RETURN_IF_ERROR(Fill());
    const uint64_t byte = static_cast<unsigned char>(bytes_.front());
    bytes_.remove_prefix(1);
    ++offset_;
    length |= (byte & 0x7f) << shift;
    if (byte < 0x80 && offset_ + length <= end_.offset) return length;
    if (byte < 0x80) break;
  }
  return DamagedError("the length of a record");
}

absl::Status RecordReader::Next(std::string* record) {
  SEXTANT_CHECK(mark_.position < end_.position);
  ASSIGN_OR_RETURN(const uint64_t length, TakeLength());
  const uint64_t end = offset_ + length;
  if (record == nullptr) {
    bytes_.remove_prefix(std::min<uint64_t>(length, bytes_.size()));
    offset_ = end;
  } else {
    record->clear();
    record->reserve(length);
  }
  while (offset_ < end) {
    RETURN_IF_ERROR(Fill());
    const std::string_view piece = bytes_.substr(0, end - offset_);
    record->append(piece);
    bytes_.remove_prefix(piece.size());
    offset_ += piece.size();
  }
  mark_ = {mark_.position + 1, end};
  return absl::OkStatus();
}

}  // namespace sextant::records
