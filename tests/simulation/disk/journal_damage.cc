// What the journal's files hold, and damage at rest to them. See sim_disk.h.
#include <algorithm>
#include <utility>

#include "common/log/batch.h"
#include "storage-node/store/journal/journal.h"
#include "tests/simulation/disk/sim_disk.h"

namespace sextant::simulation {

using storage::LogPosition;

void SimDisk::FrameIsDurable(const storage::JournalFrame& frame, std::string_view bytes) {
  storage::StoreWrite write;
  for (const storage::FrameBatch& batch : frame.batches) {
    write.log.push_back(
        {batch.segment, batch.position,
         std::make_shared<const std::string>(bytes.substr(batch.offset, batch.size))});
  }
  observer_.Durable(node_, write);
}

bool SimDisk::IsLive(SegmentId segment, IncarnationId incarnation, LogPosition position) const {
  const auto files = image_.find(segment);
  if (files == image_.end()) return false;
  const std::optional<storage::SegmentState>& state = files->second.state;
  return state && state->incarnation == incarnation && position >= state->first_position;
}

std::vector<SimDisk::StoredFrame> SimDisk::Frames() const {
  std::vector<StoredFrame> frames;
  for (const auto& [name, bytes] : journal_.files) {
    uint32_t end = UINT32_MAX;  // of the previous frame
    for (auto& [offset, frame] : storage::ScanFrames(*bytes, name.salt).frames) {
      if (offset >= end && offset - end < storage::kJournalBlockBytes) {
        frames.back().has_successor = true;
      }
      end = offset + frame.size;
      frames.push_back({bytes.get(), offset, std::move(frame)});
    }
  }
  return frames;
}

std::set<LogPosition> SimDisk::PositionsInJournal(SegmentId segment) const {
  std::set<LogPosition> positions;
  for (const StoredFrame& stored : Frames()) {
    for (const storage::FrameBatch& batch : stored.frame.batches) {
      if (batch.segment == segment && IsLive(segment, batch.incarnation, batch.position)) {
        positions.insert(batch.position);
      }
    }
  }
  return positions;
}

bool SimDisk::DamageFrame() {
  const std::vector<StoredFrame> frames = Frames();
  if (frames.empty()) return false;
  const size_t among = sim_.rng.OneIn(2) ? frames.size() : std::min<size_t>(4, frames.size());
  Damage(frames[frames.size() - 1 - sim_.rng.Below(among)]);
  return true;
}

void SimDisk::DamageEmptySector() {
  auto file = journal_.files.begin();
  std::advance(file, static_cast<ptrdiff_t>(sim_.rng.Below(journal_.files.size())));
  std::string& bytes = *file->second;
  const auto frames = storage::ScanFrames(bytes, file->first.salt).frames;
  const uint64_t end = frames.empty() ? 0 : frames.back().offset + frames.back().frame.size;
  const uint64_t first =
      storage::WholeSectors(end, storage::kJournalBlockBytes) + storage::kJournalBlockBytes;
  if (first >= bytes.size()) return;
  storage::JournalDisk::MakeUnreadable(&bytes, first + sim_.rng.Below(bytes.size() - first));
  sim_.Count(Fault::kSectorUnreadable);
}

void SimDisk::DamageFramesFrom(SegmentId segment, LogPosition position) {
  const auto is_hit = [&](const storage::FrameBatch& batch) {
    return batch.segment == segment && batch.position >= position &&
           IsLive(segment, batch.incarnation, batch.position);
  };
  for (const StoredFrame& stored : Frames()) {
    if (std::ranges::any_of(stored.frame.batches, is_hit)) Damage(stored);
  }
}

void SimDisk::Damage(const StoredFrame& stored) {
  char* const first = stored.file->data() + stored.offset;
  const uint64_t kind = sim_.rng.Below(3);
  if (kind == 0) {
    const size_t at = stored.offset + sim_.rng.Below(stored.frame.size);
    storage::JournalDisk::MakeUnreadable(stored.file, at);
    sim_.Count(Fault::kSectorUnreadable);
  } else if (kind == 1) {
    const size_t bit = sim_.rng.Below(uint64_t{stored.frame.size} * 8);
    first[bit / 8] = static_cast<char>(first[bit / 8] ^ (1 << bit % 8));
  } else {
    std::fill_n(first, stored.frame.size, '\0');
  }
  sim_.Count(Fault::kFrameDamaged);
  // The witness knows the frame's marks by now, unless the next frame repeats them: then the
  // journal has to notice the loss alone.
  for (const auto& [incarnation, mark] : stored.frame.marks) {
    const bool is_own =
        std::ranges::count(stored.frame.batches, mark.segment, &storage::FrameBatch::segment) > 0;
    if (is_own && stored.has_successor) continue;
    if (IsLive(mark.segment, incarnation, LogPosition(UINT64_MAX))) RaiseMark(mark);
  }
  InjureBatchesOf(stored);
}

bool SimDisk::DamageLastFrame() {
  const std::vector<StoredFrame> frames = Frames();
  if (frames.empty() || !unreadable_marks_.empty()) return false;
  const StoredFrame& last = frames.back();
  // A frame that only fills a gap is in doubt for one start, like one without readable marks.
  bool is_kept_by_marks = true;
  for (const storage::FrameBatch& batch : last.frame.batches) {
    const std::string_view bytes(last.file->data() + last.offset + batch.offset, batch.size);
    const Lsn lsn = log::DecodeBatch(bytes)->entries.back().record.header.lsn;
    is_kept_by_marks &= std::ranges::any_of(last.frame.marks, [&](const storage::JournalMark& own) {
      return own.mark == storage::LogHighWater{batch.segment, batch.position, lsn};
    });
  }
  const size_t bit = sim_.rng.Below(uint64_t{last.frame.size} * 8);
  char& byte = (*last.file)[last.offset + bit / 8];
  byte = static_cast<char>(byte ^ (1 << bit % 8));
  if (!is_kept_by_marks || bit / 8 < last.frame.batches.front().offset) {
    unreadable_marks_ = last.frame.marks;
    starts_since_damage_ = 0;
  }
  sim_.Count(Fault::kLastFrameDamaged);
  InjureBatchesOf(last);
  // Other batches will take these positions, unless the next start finishes the move of these.
  for (const storage::FrameBatch& batch : last.frame.batches) {
    const auto is_it = [&](const storage::LogAppend& moved) {
      return moved.segment == batch.segment && moved.position == batch.position;
    };
    if (!unsynced_ || std::ranges::none_of(unsynced_->log, is_it))
      injured_.erase({batch.segment, batch.position});
  }
  return true;
}

// The product keeps such a doubt only until the node stops (docs/design/damage.md, "Witnesses").
void SimDisk::RestoreUnreadableMarks() {
  if (++starts_since_damage_ < 2) return;
  for (const auto& [incarnation, mark] : std::exchange(unreadable_marks_, {})) {
    if (IsLive(mark.segment, incarnation, LogPosition(UINT64_MAX))) RaiseMark(mark);
  }
}

bool SimDisk::IsEndUnreadable() {
  return storage::ReadJournal(journal_.Files({}).get()).value().IsEndUnreadable();
}

void SimDisk::InjureBatchesOf(const StoredFrame& stored) {
  for (const storage::FrameBatch& batch : stored.frame.batches) {
    if (!IsLive(batch.segment, batch.incarnation, batch.position)) continue;
    if (Batch(batch.segment, batch.position) != nullptr) continue;  // it was moved
    sim_.Tell("node ", node_, " pg ", batch.segment.pg, ": the journal lost position ",
              batch.position);
    Injure(batch.segment, batch.position);
  }
}

}  // namespace sextant::simulation
