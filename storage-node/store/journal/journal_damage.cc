// Journal: finding its damaged files, at the start and while it runs. See journal.h.
#include <spdlog/spdlog.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "common/base/status.h"
#include "storage-node/store/journal/journal.h"
#include "storage-node/store/uncached_file.h"

namespace sextant::storage {

absl::StatusOr<JournalContents::File> ScanFile(const JournalFileName& name,
                                               std::shared_ptr<JournalFile> file, uint64_t bytes) {
  const auto read = std::bind_front(&JournalFile::ReadFromDisk, file.get());
  ASSIGN_OR_RETURN(ReadableBytes found, ReadAroundDamage(read, bytes, file->sector_bytes()));
  ScannedFile scanned = ScanFrames(found.bytes, name.salt, file->sector_bytes());
  return JournalContents::File{name, std::move(file), std::move(scanned),
                               std::move(found.unreadable)};
}

// A lost frame would lie directly behind the last intact one, or at the start of a later file.
bool JournalContents::IsEndUnreadable() const {
  for (auto file = files.rbegin(); file != files.rend(); ++file) {
    const std::vector<ScannedFile::Found>& frames = file->scanned.frames;
    const uint64_t end = frames.empty() ? 0 : frames.back().offset + frames.back().frame.size;
    if (std::ranges::count(file->unreadable, WholeSectors(end, file->file->sector_bytes())) > 0) {
      return true;
    }
    if (file->scanned.has_doubted_table) return true;
    if (!frames.empty()) break;
  }
  return false;
}

void Journal::MarkDamaged(JournalTurn turn, std::string_view why) {
  {
    std::lock_guard lock(mutex_);
    if (!open_.contains(turn) || !ring_.MarkDamaged(turn)) return;
  }
  spdlog::error(
      "store: file {:016x} of the journal is damaged: {}; what can be saved of it moves to "
      "RocksDB, and the rest is fetched from peers",
      turn.value(), why);
}

bool Journal::IsDamaged(JournalTurn turn) const {
  std::lock_guard lock(mutex_);
  return ring_.IsDamaged(turn);
}

void Journal::FindMissingFiles() {
  for (const JournalTurn turn : Turns()) {
    if (!FileOf(turn).file->IsInPlace()) MarkDamaged(turn, "it was deleted or cut short");
  }
}

// The next start accepts a batch only in an intact frame, so the batch's checksum is not enough.
uint64_t Journal::Verify(JournalTurn turn) {
  std::unique_lock lock(mutex_);
  const std::vector<JournalIndex::Entry> live = index_.FirstOf(turn, UINT64_MAX);
  if (live.empty()) return 0;
  const OpenFile open = open_.at(turn);
  lock.unlock();
  // No frame is larger than half of its file, so the scan includes the last live frame.
  const uint64_t size = open.file->size();
  const uint64_t bytes = std::min(size, live.back().place.offset + size / 2);
  const absl::StatusOr<JournalContents::File> found = ScanFile(open.name, open.file, bytes);
  if (!found.ok()) {
    spdlog::warn("store: a file of the journal was not verified: {}", found.status().ToString());
    return bytes;
  }
  std::set<uint32_t> intact;
  for (const auto& [offset, frame] : found->scanned.frames) {
    for (const FrameBatch& batch : frame.batches) intact.insert(offset + batch.offset);
  }
  const auto is_intact = [&](const JournalIndex::Entry& entry) {
    return intact.contains(entry.place.offset);
  };
  // If the file was reused meanwhile, its turn is over and nothing is marked.
  if (!found->unreadable.empty()) MarkDamaged(turn, "the disk cannot read all of it");
  if (!std::ranges::all_of(live, is_intact)) MarkDamaged(turn, "a frame is not intact");
  return bytes;
}

}  // namespace sextant::storage
