// The frames of the journal, as bytes. Core.
//
// A frame holds one commit: its batches, and high-water marks. It begins at a block boundary and
// is padded to the next one. docs/design/formats.md, "Journal".
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage-node/store/segment_store.h"
#include "storage-node/store/witness.h"

namespace sextant::storage {

inline constexpr uint32_t kJournalBlockBytes = 4096;
// UncachedFile looks for a disk's sector size up to this limit.
inline constexpr uint32_t kMaxSectorBytes = 64 << 10;

constexpr uint64_t WholeSectors(uint64_t bytes, uint32_t sector_bytes) {
  return (bytes + sector_bytes - 1) / sector_bytes * sector_bytes;
}

struct FrameBatch {
  SegmentId segment;
  IncarnationId incarnation;
  LogPosition position;
  uint32_t offset = 0;  // within the frame
  uint32_t size = 0;
  uint32_t crc = 0;

  bool operator==(const FrameBatch&) const = default;
};

// JournalFrame is the table of a frame: everything except the bytes of its batches.
struct JournalFrame {
  std::vector<JournalMark> marks;
  std::vector<FrameBatch> batches;
  uint32_t size = 0;  // without the padding

  bool operator==(const JournalFrame&) const = default;
};

// Replaces `bytes` by the padded frame. `frame` names the batches of `log` in the same order, and
// gets their offsets, sizes and checksums. The bytes are valid only after SealFrame.
void EncodeFrame(std::span<const LogAppend> log, JournalFrame* frame, std::string* bytes);
// Makes an encoded frame valid in the file that has this salt.
void SealFrame(uint64_t salt, std::string* bytes);

// Returns the frame at the start of `bytes`, or nullopt unless it is intact and has this salt.
std::optional<JournalFrame> DecodeFrame(std::string_view bytes, uint64_t salt);

struct ScannedFile {
  struct Found {
    uint32_t offset = 0;
    JournalFrame frame;
  };
  std::vector<Found> frames;
  // Counts the sectors before the last intact frame that begin outside of any intact frame. They
  // prove damage, because a crash can tear only the last frame.
  uint32_t damaged_blocks = 0;
  // What lies behind the last intact frame was torn by a crash, or acknowledged and then damaged.
  std::vector<JournalMark> doubted_marks;  // of such frames, where the table is intact
  bool has_doubted_table = false;          // such a frame has a table that cannot be read
};

// Finds every intact frame of a file, also those behind damage. The rest of a frame's last sector
// is padding.
ScannedFile ScanFrames(std::string_view file, uint64_t salt,
                       uint32_t sector_bytes = kJournalBlockBytes);

}  // namespace sextant::storage
