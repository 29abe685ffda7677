// See journal_frame.h.
#include "storage-node/store/journal/journal_frame.h"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <utility>

#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"

namespace sextant::storage {
namespace {

// The header: crc (4), salt (8), size of the table (4).
constexpr size_t kSaltAt = 4;
constexpr size_t kTableSizeAt = 12;
constexpr size_t kFrameHeaderBytes = 16;

size_t Padded(size_t bytes) { return WholeSectors(bytes, kJournalBlockBytes); }

uint32_t TableCrc(std::string_view frame, uint32_t table_bytes) {
  return Crc32c(frame.substr(kSaltAt, kFrameHeaderBytes - kSaltAt + table_bytes));
}

void PutPlace(SegmentId segment, IncarnationId incarnation, LogPosition position,
              std::string* out) {
  PutFixed64(out, segment.volume.value());
  PutFixed32(out, segment.pg.value());
  PutFixed64(out, incarnation.value());
  PutVarint(out, position.value());
}

bool GetPlace(std::string_view* in, SegmentId* segment, IncarnationId* incarnation,
              LogPosition* position) {
  uint64_t volume = 0, id = 0, number = 0;
  uint32_t pg = 0;
  if (!GetFixed64(in, &volume) || !GetFixed32(in, &pg) || !GetFixed64(in, &id) ||
      !GetVarint(in, &number)) {
    return false;
  }
  *segment = {VolumeId(volume), PgId(pg)};
  *incarnation = IncarnationId(id);
  *position = LogPosition(number);
  return true;
}

bool GetTable(std::string_view table, JournalFrame* frame) {
  uint64_t count = 0;
  if (!GetVarint(&table, &count)) return false;
  for (; count > 0; --count) {
    auto& [incarnation, mark] = frame->marks.emplace_back();
    uint64_t scl = 0;
    if (!GetPlace(&table, &mark.segment, &incarnation, &mark.last_position) ||
        !GetVarint(&table, &scl)) {
      return false;
    }
    mark.scl = Lsn(scl);
  }
  if (!GetVarint(&table, &count)) return false;
  for (; count > 0; --count) {
    FrameBatch& batch = frame->batches.emplace_back();
    if (!GetPlace(&table, &batch.segment, &batch.incarnation, &batch.position) ||
        !GetFixed32(&table, &batch.size) || !GetFixed32(&table, &batch.crc)) {
      return false;
    }
  }
  return table.empty();
}

bool GetHeaderAndTable(std::string_view* rest, uint64_t salt, JournalFrame* frame) {
  const std::string_view bytes = *rest;
  std::string_view table;
  uint32_t crc = 0, table_bytes = 0;
  uint64_t own_salt = 0;
  if (!GetFixed32(rest, &crc) || !GetFixed64(rest, &own_salt)) return false;
  if (own_salt != salt) return false;
  if (!GetFixed32(rest, &table_bytes) || !GetBytes(rest, table_bytes, &table)) return false;
  if (crc != TableCrc(bytes, table_bytes)) return false;
  return GetTable(table, frame);
}

// Whether a frame of this turn begins here, although its header or table is damaged. The checksum
// covers the salt, so it recognises a frame whose salt alone was hit.
bool BeginsFrame(std::string_view bytes, uint64_t salt) {
  if (bytes.size() < kFrameHeaderBytes) return false;
  if (std::memcmp(bytes.data() + kSaltAt, &salt, sizeof salt) == 0) return true;
  std::string block(bytes.substr(0, kJournalBlockBytes));
  std::memcpy(block.data() + kSaltAt, &salt, sizeof salt);
  std::string_view rest = block;
  JournalFrame frame;
  return GetHeaderAndTable(&rest, salt, &frame);
}

// Searches `end`, the blocks behind the last intact frame, for the remains of frames of this turn.
void FindDoubts(std::string_view end, uint64_t salt, ScannedFile* scanned) {
  for (size_t at = 0; at < end.size(); at += kJournalBlockBytes) {
    std::string_view rest = end.substr(at);
    JournalFrame frame;
    if (GetHeaderAndTable(&rest, salt, &frame)) {
      std::ranges::copy(frame.marks, std::back_inserter(scanned->doubted_marks));
    } else if (BeginsFrame(end.substr(at), salt)) {
      scanned->has_doubted_table = true;
    }
  }
}

}  // namespace

void EncodeFrame(std::span<const LogAppend> log, JournalFrame* frame, std::string* bytes) {
  SEXTANT_CHECK(log.size() == frame->batches.size());
  bytes->assign(kFrameHeaderBytes, '\0');
  PutVarint(bytes, frame->marks.size());
  for (const auto& [incarnation, mark] : frame->marks) {
    PutPlace(mark.segment, incarnation, mark.last_position, bytes);
    PutVarint(bytes, mark.scl.value());
  }
  PutVarint(bytes, log.size());
  for (size_t i = 0; i < log.size(); ++i) {
    FrameBatch& batch = frame->batches[i];
    batch.size = static_cast<uint32_t>(log[i].batch->size());
    batch.crc = Crc32c(*log[i].batch);
    PutPlace(batch.segment, batch.incarnation, batch.position, bytes);
    PutFixed32(bytes, batch.size);
    PutFixed32(bytes, batch.crc);
  }
  const auto table_bytes = static_cast<uint32_t>(bytes->size() - kFrameHeaderBytes);
  std::memcpy(bytes->data() + kTableSizeAt, &table_bytes, sizeof table_bytes);
  for (size_t i = 0; i < log.size(); ++i) {
    frame->batches[i].offset = static_cast<uint32_t>(bytes->size());
    bytes->append(*log[i].batch);
  }
  frame->size = static_cast<uint32_t>(bytes->size());
  bytes->resize(Padded(bytes->size()));
}

void SealFrame(uint64_t salt, std::string* bytes) {
  SEXTANT_CHECK(bytes->size() >= kFrameHeaderBytes) << "the frame is not encoded";
  uint32_t table_bytes = 0;
  std::memcpy(&table_bytes, bytes->data() + kTableSizeAt, sizeof table_bytes);
  std::memcpy(bytes->data() + kSaltAt, &salt, sizeof salt);
  const uint32_t crc = TableCrc(*bytes, table_bytes);
  std::memcpy(bytes->data(), &crc, sizeof crc);
}

std::optional<JournalFrame> DecodeFrame(std::string_view bytes, uint64_t salt) {
  std::string_view rest = bytes;
  JournalFrame frame;
  if (!GetHeaderAndTable(&rest, salt, &frame)) return std::nullopt;
  for (FrameBatch& batch : frame.batches) {
    batch.offset = static_cast<uint32_t>(bytes.size() - rest.size());
    std::string_view content;
    if (!GetBytes(&rest, batch.size, &content)) return std::nullopt;
    if (Crc32c(content) != batch.crc) return std::nullopt;
  }
  frame.size = static_cast<uint32_t>(bytes.size() - rest.size());
  return frame;
}

ScannedFile ScanFrames(std::string_view file, uint64_t salt, uint32_t sector_bytes) {
  SEXTANT_CHECK(sector_bytes > 0 && sector_bytes % kJournalBlockBytes == 0) << sector_bytes;
  ScannedFile scanned;
  uint32_t skipped = 0;
  size_t end = 0;
  for (size_t at = 0; at < file.size();) {
    std::optional<JournalFrame> frame = DecodeFrame(file.substr(at), salt);
    if (!frame.has_value()) {
      if (at % sector_bytes == 0) ++skipped;
      at += kJournalBlockBytes;
      continue;
    }
    const size_t next = at + Padded(frame->size);
    scanned.damaged_blocks += std::exchange(skipped, 0);
    scanned.frames.push_back({static_cast<uint32_t>(at), *std::move(frame)});
    at = end = next;
  }
  FindDoubts(file.substr(std::min(end, file.size())), salt, &scanned);
  return scanned;
}

}  // namespace sextant::storage
