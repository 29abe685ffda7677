// Journal: the start, commits and reads. See journal.h.
#include "storage-node/store/journal/journal.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/watchdog.h"
#include "storage-node/store/commit_failpoints.h"
#include "storage-node/store/overdraft.h"
#include "storage-node/store/store_codec.h"

namespace sextant::storage {

std::vector<JournalMark> JournalContents::Marks() const {
  std::map<std::pair<SegmentId, IncarnationId>, LogHighWater> highest;
  const auto raise = [&highest](IncarnationId incarnation, const LogHighWater& mark) {
    LogHighWater& known = highest.try_emplace({mark.segment, incarnation}, mark).first->second;
    known = HigherMark(known, mark);
  };
  for (const File& file : files) {
    for (const ScannedFile::Found& found : file.scanned.frames) {
      for (const auto& [incarnation, mark] : found.frame.marks) raise(incarnation, mark);
    }
    for (const auto& [incarnation, mark] : file.scanned.doubted_marks) {
      raise(incarnation, {mark.segment, LogPosition(), mark.scl});
    }
  }
  std::vector<JournalMark> marks;
  for (const auto& [key, mark] : highest) marks.push_back({key.second, mark});
  return marks;
}

absl::StatusOr<JournalContents> ReadJournal(JournalFiles* files) {
  JournalContents contents;
  ASSIGN_OR_RETURN(const std::vector<JournalFileName> names, files->List());
  for (const JournalFileName& name : names) {
    ASSIGN_OR_RETURN(const std::shared_ptr<JournalFile> file, files->Open(name));
    ASSIGN_OR_RETURN(contents.files.emplace_back(), ScanFile(name, file, file->size()));
  }
  return contents;
}

Journal::Journal(JournalOptions options, JournalFiles* files, BackingStore* backing)
    : options_(std::move(options)),
      files_(*files),
      backing_(*backing),
      counters_(*options_.counters),
      ring_(options_.file_bytes, options_.max_files) {
  SEXTANT_CHECK(options_.file_bytes > 0 && options_.file_bytes % kJournalBlockBytes == 0);
}

absl::Status Journal::Replay(const JournalContents& contents) {
  SEXTANT_CHECK(open_.empty()) << "the journal is already in use";
  ASSIGN_OR_RETURN(std::vector<SegmentState> states, backing_.LoadStates());
  index_.Apply({.states = std::move(states)});
  counters_.file_bytes = 0;
  for (const auto& [name, file, scanned, unreadable] : contents.files) {
    ring_.AddFull(name.turn, file->size());
    open_[name.turn] = {name, file};
    counters_.file_bytes += file->size();
    for (const auto& [offset, frame] : scanned.frames) {
      for (const FrameBatch& batch : frame.batches) index_.Add(batch, name.turn, offset, nullptr);
    }
    if (!unreadable.empty()) MarkDamaged(name.turn, "the disk cannot read all of it");
    if (scanned.damaged_blocks > 0) MarkDamaged(name.turn, "a frame is not intact");
    // A crash may have torn the frame in doubt, so its file is set aside without an error.
    // A frame without readable marks keeps its doubt only by staying, until later frames end it.
    // It must then go before they do, or it would be the end of the journal again.
    const bool is_doubt_over = scanned.has_doubted_table && !contents.IsEndUnreadable();
    if (!scanned.doubted_marks.empty() || is_doubt_over) ring_.MarkDamaged(name.turn);
  }
  for (const auto& [incarnation, mark] : contents.Marks()) {
    if (index_.IncarnationOf(mark.segment) != incarnation) continue;
    ASSIGN_OR_RETURN(const std::optional<LogHighWater> stored,
                     backing_.LoadHighWater(mark.segment));
    marks_.Raise(HigherMark(mark, stored.value_or(mark)));
  }
  return NoteDoubts(contents);
}

// A bad frame whose positions were used again was torn by an earlier crash, and leaves no doubt.
absl::Status Journal::NoteDoubts(const JournalContents& contents) {
  is_all_doubted_ = contents.IsEndUnreadable();
  for (const JournalContents::File& file : contents.files) {
    for (const auto& [incarnation, doubted] : file.scanned.doubted_marks) {
      if (index_.IncarnationOf(doubted.segment) != incarnation) continue;
      ASSIGN_OR_RETURN(const std::optional<LogHighWater> mark, LoadHighWater(doubted.segment));
      if (!mark || doubted.last_position <= mark->last_position) continue;
      doubted_[doubted.segment] = std::max(doubted_[doubted.segment], doubted.scl);
    }
  }
  return absl::OkStatus();
}

Lsn Journal::DoubtedThrough(SegmentId segment) const {
  if (is_all_doubted_) return kUnknownScl;
  const auto doubted = doubted_.find(segment);
  return doubted == doubted_.end() ? Lsn() : doubted->second;
}

// --- commits

absl::Status Journal::Commit(const StoreWrite& write) {
  RETURN_IF_ERROR(backing_.error());
  ASSIGN_OR_RETURN(const bool is_appended, Append(write));
  return is_appended ? absl::OkStatus() : CommitToBacking(write);
}

std::optional<JournalFrame> Journal::Describe(const StoreWrite& write) const {
  JournalFrame frame;
  std::lock_guard lock(mutex_);
  for (const LogAppend& append : write.log) {
    const std::optional<IncarnationId> incarnation = index_.IncarnationOf(append.segment);
    if (!incarnation || !index_.Covers(append.segment, append.position)) return std::nullopt;
    frame.batches.push_back({append.segment, *incarnation, append.position});
  }
  for (const LogHighWater& mark : write.high_water) {
    const std::optional<IncarnationId> incarnation = index_.IncarnationOf(mark.segment);
    if (!incarnation.has_value()) return std::nullopt;
    frame.marks.push_back({*incarnation, mark});
  }
  frame.marks = marks_.ForFrame(std::move(frame.marks));
  return frame;
}

absl::StatusOr<bool> Journal::Append(const StoreWrite& write) {
  if (write.log.empty() || ChangesStates(write) || !write.log_drops.empty()) return false;
  uint64_t bytes = 0;
  for (const LogAppend& append : write.log) bytes += append.batch->size();
  if (bytes > options_.max_frame_bytes()) return false;
  // The backing store decides what a full disk still takes.
  if (bytes + kMostOverdraftBytes > backing_.RoomLeft()) return false;
  std::optional<JournalFrame> frame = Describe(write);
  if (!frame.has_value()) return false;
  EncodeFrame(write.log, &*frame, &frame_bytes_);
  if (frame_bytes_.size() > options_.max_frame_bytes()) return false;

  std::unique_lock lock(mutex_);
  // A write that is torn in a shared sector could destroy frames that were acknowledged.
  frame_bytes_.resize(WholeSectors(frame_bytes_.size(), sector_bytes_));
  NoteFrame(frame_bytes_.size());
  const std::optional<JournalRing::Slot> slot = ring_.Reserve(frame_bytes_.size());
  if (!slot.has_value()) return false;
  const OpenFile& file = open_.at(slot->turn);  // The ring keeps this file until EndWrite.
  lock.unlock();
  SealFrame(file.name.salt, &frame_bytes_);
  const run::Watched watched(run::Task::kDisk);
  absl::Status status = failpoint::store_sync.Hit();
  if (status.ok()) status = file.file->Write(slot->offset, frame_bytes_);
  if (!status.ok()) return Fail(status);

  lock.lock();
  for (size_t i = 0; i < write.log.size(); ++i) {
    index_.Add(frame->batches[i], slot->turn, slot->offset, write.log[i].batch);
  }
  marks_.Written(std::move(frame->marks), write.high_water.size());
  ring_.EndWrite();
  needs_maintenance_ = ring_.IsShort() || ring_.has_damage();
  lock.unlock();
  backing_.NoteMarks(write.high_water);
  ++counters_.frames;
  if (absl::Status hit = failpoint::store_synced.Hit(); !hit.ok()) return Fail(hit);
  return true;
}

// The outer lock makes the inner one fair: consecutive moves cannot starve a commit that waits.
std::unique_lock<run::TurnLock> Journal::LockBacking() {
  std::lock_guard next(next_writer_);
  return std::unique_lock(backing_writer_);
}

// The write also stores the marks that only the journal has. Otherwise the loss of a frame could
// leave a segment whose log begins beyond its mark.
absl::Status Journal::CommitToBacking(const StoreWrite& write) {
  const auto writing = LockBacking();
  StoreWrite whole = write;
  {
    std::lock_guard lock(mutex_);
    const std::vector<LogHighWater> older = marks_.AllUnstored(write.dropped_segments);
    whole.high_water.insert(whole.high_water.begin(), older.begin(), older.end());
  }
  needs_maintenance_ = true;
  RETURN_IF_ERROR(backing_.Commit(whole));
  if (!write.log.empty()) ++counters_.bypasses;
  std::lock_guard lock(mutex_);
  index_.Apply(whole);
  marks_.Stored(whole);
  return absl::OkStatus();
}

// A file system that copies on write can lack the space to overwrite a block. Part of the frame may
// be on the disk then, which RESOURCE_EXHAUSTED would deny.
absl::Status Journal::Fail(const absl::Status& error) {
  const absl::StatusCode code = absl::IsResourceExhausted(error) ? absl::StatusCode::kAborted
                                                                 : absl::StatusCode::kUnavailable;
  return backing_.Fail(absl::Status(code, Text("journal: ", View(error.message()))));
}

// --- reads

absl::StatusOr<std::optional<LogHighWater>> Journal::LoadHighWater(SegmentId segment) {
  {
    std::lock_guard lock(mutex_);
    if (const std::optional<LogHighWater> mark = marks_.Unstored(segment)) return mark;
  }
  return backing_.LoadHighWater(segment);
}

absl::Status Journal::ScanLog(SegmentId segment, LogPosition from, const Visit& visit) {
  std::vector<LogPosition> positions;
  {
    std::lock_guard lock(mutex_);
    positions = index_.PositionsFrom(segment, from);
  }
  auto next = positions.begin();
  absl::Status status;
  const auto visit_below = [&](LogPosition end) {
    for (; next != positions.end() && *next < end; ++next) {
      absl::StatusOr<std::string> batch = ReadBatch(segment, *next);
      if (batch.ok()) {
        visit(*next, std::make_shared<const std::string>(*std::move(batch)));
      } else if (!absl::IsDataLoss(batch.status()) && !absl::IsNotFound(batch.status())) {
        status.Update(batch.status());
      }
    }
  };
  RETURN_IF_ERROR(backing_.ScanLog(segment, from, [&](LogPosition position, auto batch) {
    visit_below(position);
    // Both hold a batch whose move was interrupted.
    if (next != positions.end() && *next == position) ++next;
    visit(position, std::move(batch));
  }));
  visit_below(LogPosition(UINT64_MAX));
  return status;
}

std::optional<Journal::Located> Journal::Locate(SegmentId segment, LogPosition position) const {
  std::lock_guard lock(mutex_);
  std::optional<JournalIndex::Entry> entry = index_.Find(segment, position);
  if (!entry.has_value()) return std::nullopt;
  std::shared_ptr<JournalFile> file =
      entry->place.cached == nullptr ? open_.at(entry->place.turn).file : nullptr;
  return Located{*std::move(entry), std::move(file)};
}

// A file may be reused while it is read. What was read counts only if the batch is still live.
bool Journal::IsLive(const JournalIndex::Entry& entry) const {
  std::lock_guard lock(mutex_);
  return index_.Holds(entry);
}

absl::StatusOr<JournalIndex::Bytes> Journal::BytesOf(const Located& batch) {
  const JournalIndex::Place& place = batch.entry.place;
  if (place.cached != nullptr) return place.cached;
  ASSIGN_OR_RETURN(std::string bytes, batch.file->Read(place.offset, place.size));
  if (bytes.size() != place.size || Crc32c(bytes) != place.crc) {
    return absl::DataLossError(
        Text("journal: the batch at position ", batch.entry.position, " is damaged"));
  }
  return std::make_shared<const std::string>(std::move(bytes));
}

absl::StatusOr<std::string> Journal::ReadBatch(SegmentId segment, LogPosition position) {
  if (const std::optional<Located> batch = Locate(segment, position)) {
    const absl::StatusOr<JournalIndex::Bytes> bytes = BytesOf(*batch);
    if (bytes.ok()) return **bytes;
    if (IsLive(batch->entry)) return bytes.status();
  }
  return backing_.ReadBatch(segment, position);
}

// Records have checksums of their own, which the caller verifies.
absl::StatusOr<std::string> Journal::ReadRecord(SegmentId segment, LogPosition position,
                                                uint32_t offset, uint32_t size) {
  if (const std::optional<Located> batch = Locate(segment, position)) {
    const JournalIndex::Place& place = batch->entry.place;
    if (place.cached != nullptr) return CutRecord(*place.cached, offset, size);
    const uint32_t within = std::min(size, place.size - std::min(offset, place.size));
    absl::StatusOr<std::string> bytes = batch->file->Read(uint64_t{place.offset} + offset, within);
    if (IsLive(batch->entry)) {
      if (!bytes.ok() || bytes->size() == size) return bytes;
      return absl::DataLossError(
          Text("journal: the batch at position ", position, " is too short"));
    }
  }
  return backing_.ReadRecord(segment, position, offset, size);
}

}  // namespace sextant::storage
