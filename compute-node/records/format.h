// What record logs store in their part of a raw volume. Core.
//
// The structs are stored as they are, little-endian. Zeros are a valid state of each, so a new
// volume needs no formatting. docs/design/formats.md, "Record logs", shows how they fit together.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/base/ids.h"
#include "common/raw/layout.h"
#include "common/raw/limits.h"

namespace sextant::records {

using raw::kExtentBytes;

// Counts the extents of the logs. The first holds the Directory, so 0 also means none.
using Extent = StrongInt<struct ExtentTag, uint64_t>;
inline constexpr Extent kNoExtent{0};
constexpr uint64_t AddressOf(Extent extent) { return extent.value() * kExtentBytes; }

// --- extent 0

struct Directory {
  uint64_t last_term = 0;  // of all logs, so that a log that is made again repeats none
  uint64_t log_count = 0;
  Extent last_extent;       // the highest that was ever used
  Extent first_free;        // a free extent has the number of the next one, and then zeros
  Extent first_to_reclaim;  // the home of a log with trimmed extents
  // What follows is zero in what release 0.4.0 has stored.
  VolumeId volume;             // that gave out the last term; a restored volume has another id
  uint64_t term_base = 0;      // is added to the terms of a restored volume
  uint64_t has_retention = 0;  // a log has had one
};
// A hash table of the logs' homes, by the CRC32C of their names.
inline constexpr uint64_t kBucketsAddress = 64 << 10;
inline constexpr uint64_t kBuckets = 4096;

// --- the home extent of a log

// The beginning of a record. A log is a stream of bytes, in which each record follows its length.
struct Mark {
  uint64_t position = 0;
  uint64_t offset = 0;  // in the stream
};

// Padded with zeros.
struct Name {
  Name() = default;
  explicit Name(std::string_view text) { text.copy(bytes.data(), raw::kMaxNameBytes); }
  std::string_view view() const {
    const std::string_view all(bytes.data(), bytes.size());
    return all.substr(0, all.find('\0'));
  }

  std::array<char, 104> bytes{};
};

// The time of the records from `position` up to the next entry, in microseconds of Unix time.
struct TimeEntry {
  uint64_t position = 0;
  int64_t time_us = 0;  // negative: it is not known, and not later than the absolute value
};
// The newest entries share a page with the head, so that an append changes no further page. Each
// full block moves to a stream of entries, which is stored as a log without a name.
struct Times {
  Extent home;          // of that stream
  uint64_t first = 0;   // the entries before this one are dropped
  uint64_t count = 0;   // of all entries so far
  uint64_t end = 0;     // the position up to which the last entry counts
  int64_t last_us = 0;  // as in that entry
};
inline constexpr uint64_t kNewestTimesOffset = 512;
inline constexpr uint64_t kTimesPerBlock = 64;

// 0 is no limit.
struct Retention {
  uint64_t max_age_ms = 0;
  uint64_t max_bytes = 0;
  uint64_t passes_cursors = 0;
};

struct Head {
  Mark start;
  Mark end;
  uint64_t id = 0;  // its first term; 0: it is deleted
  uint64_t term = 0;
  uint64_t term_start = 0;  // the position at which the term began
  uint64_t cursor_count = 0;
  uint64_t first_chunk = 0;  // those before it are reclaimed
  uint64_t awaits_reclaim = 0;
  Extent next_to_reclaim;
  Extent next_in_bucket;
  Name name;
  // What follows is zero in what release 0.4.0 has stored.
  uint64_t writer = 0;    // of the last run
  uint64_t last_run = 0;  // its number
  uint64_t opener = 0;    // of the last conditional Open, to recognize its repetition
  uint64_t opener_term = 0;
  uint64_t is_shared = 0;      // producers append to it, and nobody has its term
  uint64_t producer_uses = 0;  // counts their joins and appends
  Times times;
  Retention retention;
  // What follows is zero in what release 0.5.0 has stored.
  VolumeId retention_volume;  // for which the retention was set
};

// The first slots share a page with the head, so that an append changes no further page.
struct Producer {
  uint64_t id = 0;        // its remainder by kMaxProducers is its slot; 0: the slot is free
  uint64_t records = 0;   // that the log has got from it
  uint64_t last_use = 0;  // Head::producer_uses at that time
};
inline constexpr uint64_t kProducersOffset = 1536;
inline constexpr uint64_t kMaxProducers = 1000;

// The records that one writer of the volume has appended. Run 0 is all zeros, and stands for the
// writers that stored no run. A ring holds the last runs.
struct Run {
  bool operator==(const Run&) const = default;

  uint64_t writer = 0;  // a random number, mixed with the log's id
  uint64_t start = 0;   // the position of its first record
};
inline constexpr uint64_t kRunsOffset = 32 << 10;
inline constexpr uint64_t kRuns = 1024;

// The stream is cut into chunks, each of which fills an extent. Index extents list the chunks, and
// a ring in the home lists the index extents.
struct IndexEntry {
  Extent extent;
  Mark first;  // of the first record that does not begin before the chunk
  uint64_t unused = 0;
};
inline constexpr uint64_t kChunksPerIndex = kExtentBytes / sizeof(IndexEntry);
inline constexpr uint64_t kRingOffset = 64 << 10;
inline constexpr uint64_t kRingSize = 8192;

struct StoredCursor {
  uint64_t position = 0;
  Name name;
};
inline constexpr uint64_t kCursorsOffset = 128 << 10;

static_assert(offsetof(Directory, volume) == 40 && offsetof(Head, writer) == 200 &&
              sizeof(IndexEntry) == 32 && sizeof(StoredCursor) == 112);
static_assert(sizeof(Head) <= kNewestTimesOffset &&
              kNewestTimesOffset + kTimesPerBlock * sizeof(TimeEntry) <= kProducersOffset);
static_assert(kProducersOffset + kMaxProducers * sizeof(Producer) <= kRunsOffset);
static_assert(kRunsOffset + kRuns * sizeof(Run) <= kRingOffset);
static_assert(kRingOffset + kRingSize * sizeof(Extent) <= kCursorsOffset &&
              kCursorsOffset + raw::kMaxCursors * sizeof(StoredCursor) <= kExtentBytes);

}  // namespace sextant::records
