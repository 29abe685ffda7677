// Journal: creating, emptying, reusing and removing its files. See journal.h.
#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "storage-node/store/journal/journal.h"

namespace sextant::storage {
namespace {

// Batches move in small writes, because a commit to the backing store, such as that of a new epoch,
// waits for the write in progress.
constexpr uint64_t kMoveBytes = 256 << 10;
// A new file must be ready before commits have used up the others. Create therefore stops writing
// zeros when commits have taken two thirds of the writable space.
constexpr uint64_t kThirdsUsedWhileFilling = 2;
// Create allows commits at least a sixteenth of a file. The first file, which has no writable space
// before it, then still gets its zeros under a light load.
constexpr uint64_t kLeastUsedDivisor = 16;
// Zeros spare each frame a write of metadata. For frames of this mean size, they cost more.
constexpr uint64_t kLargeFrameBytes = 64 << 10;
// The mean follows a load within a few files, but one large commit among small ones stays below it.
constexpr uint64_t kFramesOfMean = 48;

}  // namespace

absl::Status Journal::Maintain() {
  while (true) {
    RETURN_IF_ERROR(backing_.error());
    const uint64_t free_bytes = backing_.RoomLeft();
    std::unique_lock lock(mutex_);
    // Memory may have the only intact copy of a damaged file's batches.
    const uint64_t cache_bytes = ring_.has_damage() ? UINT64_MAX : options_.cache_bytes;
    const auto evicted = index_.Evict(cache_bytes, ring_.first_writable());
    const JournalRing::Step step = ring_.Next(index_, free_bytes);
    lock.unlock();
    switch (step.kind) {
      case JournalRing::Step::Kind::kNone:
        return absl::OkStatus();
      case JournalRing::Step::Kind::kAwaitSpace:
        return absl::ResourceExhaustedError("the disk has no space for another file");
      case JournalRing::Step::Kind::kCreate:
        RETURN_IF_ERROR(Create());
        break;
      case JournalRing::Step::Kind::kReuse:
        RETURN_IF_ERROR(Reuse(step.turn));
        break;
      case JournalRing::Step::Kind::kRemove:
        RETURN_IF_ERROR(Remove(step.turn));
        break;
    }
  }
}

absl::Status Journal::Close() {
  RETURN_IF_ERROR(backing_.error());
  {
    std::lock_guard lock(mutex_);
    uint64_t live_bytes = 0;
    for (const auto& [turn, file] : open_) live_bytes += index_.LiveBytes(turn);
    if (live_bytes > options_.most_bytes_at_stop) {
      return absl::FailedPreconditionError(
          Text("moving its ", SizeText(live_bytes), " of uncollected log would take too long"));
    }
    ring_.Seal();
  }
  // The files are removed one by one, so that each file's space serves the next move.
  for (const JournalTurn turn : Turns()) RETURN_IF_ERROR(Remove(turn));
  SEXTANT_CHECK(Turns().empty()) << "a file was added during the stop";
  RETURN_IF_ERROR(files_.RemoveAll());
  return backing_.JournalRemoved();
}

std::vector<JournalTurn> Journal::Turns() const {
  std::lock_guard lock(mutex_);
  std::vector<JournalTurn> turns;
  for (const auto& [turn, file] : open_) turns.push_back(turn);
  return turns;
}

JournalFileName Journal::TakeName() {
  const uint64_t salt = run::Random64() | 1;  // A block of zeros must never match the salt.
  std::lock_guard lock(mutex_);
  return {ring_.TakeTurn(), salt};
}

Journal::OpenFile Journal::FileOf(JournalTurn turn) const {
  std::lock_guard lock(mutex_);
  return open_.at(turn);
}

void Journal::Exchange(std::optional<JournalTurn> turn, std::optional<OpenFile> next) {
  std::lock_guard lock(mutex_);
  if (turn.has_value()) {
    counters_.file_bytes -= open_.at(*turn).file->size();
    index_.EndTurn(*turn);
    ring_.Forget(*turn);
    open_.erase(*turn);
  }
  if (next.has_value()) {
    const JournalTurn begun = next->name.turn;
    counters_.file_bytes += next->file->size();
    ring_.AddWritable(begun);
    sector_bytes_ = next->file->sector_bytes();
    open_[begun] = *std::move(next);
  }
}

void Journal::NoteFrame(uint64_t bytes) {
  offered_bytes_ += bytes;
  mean_frame_bytes_ = (mean_frame_bytes_ * (kFramesOfMean - 1) + bytes) / kFramesOfMean;
}

absl::Status Journal::Create() {
  const JournalFileName name = TakeName();
  std::unique_lock lock(mutex_);
  const uint64_t due =
      offered_bytes_ + std::max(ring_.writable_bytes() * kThirdsUsedWhileFilling / 3,
                                options_.file_bytes / kLeastUsedDivisor);
  lock.unlock();
  Shift shift(options_.scheduler.get());
  absl::StatusOr<std::shared_ptr<JournalFile>> file = files_.Create(name, options_.file_bytes, [&] {
    shift.Yield();
    return mean_frame_bytes_ < kLargeFrameBytes && offered_bytes_ < due;
  });
  if (absl::IsResourceExhausted(file.status()) || absl::IsNotFound(file.status())) {
    return file.status();
  }
  if (!file.ok()) return Fail(file.status());
  Exchange(std::nullopt, OpenFile{name, *std::move(file)});
  return absl::OkStatus();
}

// The new name has a new salt, which invalidates all old frames. The file is emptied before that.
absl::Status Journal::Reuse(JournalTurn turn) {
  const OpenFile old = FileOf(turn);
  const JournalFileName name = TakeName();
  RETURN_IF_ERROR(Empty(turn));
  if (IsDamaged(turn) || !old.file->IsInPlace()) return Remove(turn);
  absl::StatusOr<std::shared_ptr<JournalFile>> file = files_.Rename(old.name, name);
  if (absl::IsNotFound(file.status())) return Remove(turn);
  if (!file.ok()) return Fail(file.status());
  Exchange(turn, OpenFile{name, *std::move(file)});
  return absl::OkStatus();
}

absl::Status Journal::Remove(JournalTurn turn) {
  // Closing a removed file frees its blocks, so this reference closes it outside of the lock.
  const OpenFile old = FileOf(turn);
  RETURN_IF_ERROR(Empty(turn));
  if (!IsDamaged(turn)) {
    if (absl::Status status = files_.Remove(old.name); !status.ok()) return Fail(status);
  } else if (const absl::Status status = files_.SetAside(old.name); !status.ok()) {
    // The file has no live batches, so leaving it does no harm. The next start tries again.
    spdlog::warn("store: a damaged file stays in the journal's folder: {}", status.ToString());
  }
  Exchange(turn, std::nullopt);
  return absl::OkStatus();
}

// The marks are stored even if no batch is left: they say where the logs continue.
absl::Status Journal::Empty(JournalTurn turn) {
  const std::shared_ptr<JournalFile> file = FileOf(turn).file;
  Shift shift(options_.scheduler.get());
  for (bool is_first = true;; is_first = false) {
    std::unique_lock lock(mutex_);
    const std::vector<JournalIndex::Entry> entries = index_.FirstOf(turn, kMoveBytes);
    const bool has_space = open_.contains(ring_.first_writable());
    lock.unlock();
    if (entries.empty() && !is_first) return absl::OkStatus();
    // A pause helps commits only while they have a file to write to.
    if (has_space) shift.Yield();
    std::vector<JournalIndex::Bytes> batches;
    for (const JournalIndex::Entry& entry : entries) {
      absl::StatusOr<JournalIndex::Bytes> bytes = BytesOf({entry, file});
      if (absl::IsDataLoss(bytes.status())) {
        MarkDamaged(turn, View(bytes.status().message()));
        bytes = JournalIndex::Bytes();
      }
      RETURN_IF_ERROR(bytes.status());
      batches.push_back(*std::move(bytes));
    }
    RETURN_IF_ERROR(Move(entries, batches));
  }
}

absl::Status Journal::Move(const std::vector<JournalIndex::Entry>& entries,
                           const std::vector<JournalIndex::Bytes>& bytes) {
  SEXTANT_CHECK(entries.size() == bytes.size());
  const auto writing = LockBacking();  // No commit can drop a batch until the move has ended.
  std::unique_lock lock(mutex_);
  StoreWrite write{.high_water = marks_.AllUnstored()};
  std::vector<const JournalIndex::Entry*> live;
  uint64_t moved = 0;
  for (size_t i = 0; i < entries.size(); ++i) {
    // A commit may have dropped the batch while Empty read it.
    const bool is_live = index_.Holds(entries[i]);
    if (is_live) live.push_back(&entries[i]);
    if (!is_live || bytes[i] == nullptr) continue;
    write.log.push_back({entries[i].segment, entries[i].position, bytes[i]});
    moved += bytes[i]->size();
  }
  lock.unlock();
  if (!write.empty()) RETURN_IF_ERROR(backing_.Adopt(write));
  counters_.moved_bytes += moved;
  lock.lock();
  for (const JournalIndex::Entry* entry : live) index_.Remove(*entry);
  marks_.Stored(write);
  return absl::OkStatus();
}

}  // namespace sextant::storage
