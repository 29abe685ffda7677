// Journal: makes a commit durable with one write, and keeps its batches until they are collected.
//
// A commit that has only batches and marks becomes one frame in a ring of files. Every other
// commit goes to the backing store, and so does one for which the ring has no space. The log of a
// segment is what the two hold together. docs/design/storage.md, "Journal", has the rules.
//
// A frame (journal_frame.h) holds the batches of one commit. A mark is the last position and the
// SCL of a segment's log; a position at or below the mark without a batch is damage. A turn is one
// use of a file. JournalRing chooses the files, JournalIndex locates the batches, and JournalMarks
// tracks the marks that the backing store lacks.
//
// Invariants: the backing store holds a file's live batches and all marks before the file is reused
// or removed; no two frames share a sector; nothing is committed after a failed write.
//
// Thread-safety: Commit by one thread at a time; Maintain and Close by one thread at a time; the
// reads and Verify by any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/run/thread.h"
#include "storage-node/store/journal/backing_store.h"
#include "storage-node/store/journal/journal_files.h"
#include "storage-node/store/journal/journal_frame.h"
#include "storage-node/store/journal/journal_index.h"
#include "storage-node/store/journal/journal_marks.h"
#include "storage-node/store/journal/journal_options.h"
#include "storage-node/store/journal/journal_ring.h"

namespace sextant::storage {

// What the files hold at the start.
struct JournalContents {
  struct File {
    JournalFileName name;
    std::shared_ptr<JournalFile> file;
    ScannedFile scanned;
    std::vector<uint32_t> unreadable;  // offsets of sectors, which were scanned as zeros
  };
  std::vector<File> files;

  // Returns the highest mark of each incarnation. A bad frame at the end of a file is in doubt: it
  // may have been acknowledged. Such a frame raises the LSN of its marks and not their position, so
  // the mark names no missing batch, and keeps the doubt after the frame is gone.
  std::vector<JournalMark> Marks() const;
  // Whether a frame behind the last intact one has a damaged table, or would begin in a sector that
  // cannot be read. Nothing in the journal then says what that frame held.
  bool IsEndUnreadable() const;
};

// Scans the first `bytes` of a file as they are on the disk.
absl::StatusOr<JournalContents::File> ScanFile(const JournalFileName& name,
                                               std::shared_ptr<JournalFile> file, uint64_t bytes);

absl::StatusOr<JournalContents> ReadJournal(JournalFiles* files);

class Journal {
 public:
  using Visit = std::function<void(LogPosition, std::shared_ptr<const std::string>)>;

  // `files` and `backing` outlive the journal. Call Replay next.
  Journal(JournalOptions options, JournalFiles* files, BackingStore* backing);
  absl::Status Replay(const JournalContents& contents);

  // These methods are those of SegmentStore, for the journal and the backing store together.
  absl::Status Commit(const StoreWrite& write);
  absl::StatusOr<std::optional<LogHighWater>> LoadHighWater(SegmentId segment);
  Lsn DoubtedThrough(SegmentId segment) const;
  absl::Status ScanLog(SegmentId segment, LogPosition from, const Visit& visit);
  absl::StatusOr<std::string> ReadBatch(SegmentId segment, LogPosition position);
  absl::StatusOr<std::string> ReadRecord(SegmentId segment, LogPosition position, uint32_t offset,
                                         uint32_t size);

  // Whether the last Commit may have left work for Maintain.
  bool needs_maintenance() const { return needs_maintenance_; }
  // Creates, reuses and removes files until JournalRing::Next has no further step. After an error,
  // commits may take longer until a later call succeeds.
  absl::Status Maintain();
  // Moves everything to the backing store, and removes the files. No Commit may follow.
  // FAILED_PRECONDITION: the live batches exceed most_bytes_at_stop, and nothing has changed.
  absl::Status Close();

  // FindMissingFiles and Verify search for damaged files, which the next Maintain empties and sets
  // aside. Only the thread that calls Maintain may call FindMissingFiles.
  void FindMissingFiles();
  // Returns the number of bytes read.
  uint64_t Verify(JournalTurn turn);
  std::vector<JournalTurn> Turns() const;

 private:
  struct OpenFile {
    JournalFileName name;
    std::shared_ptr<JournalFile> file;
  };
  // A live batch, and the file that it lies in.
  struct Located {
    JournalIndex::Entry entry;
    std::shared_ptr<JournalFile> file;
  };

  // journal.cc
  absl::Status NoteDoubts(const JournalContents& contents);
  std::optional<JournalFrame> Describe(const StoreWrite& write) const;
  // Returns false, and writes nothing, if the write must go to the backing store.
  absl::StatusOr<bool> Append(const StoreWrite& write);
  std::unique_lock<run::TurnLock> LockBacking();
  absl::Status CommitToBacking(const StoreWrite& write);
  absl::Status Fail(const absl::Status& error);
  std::optional<Located> Locate(SegmentId segment, LogPosition position) const;
  bool IsLive(const JournalIndex::Entry& entry) const;
  static absl::StatusOr<JournalIndex::Bytes> BytesOf(const Located& batch);

  // journal_damage.cc
  void MarkDamaged(JournalTurn turn, std::string_view why);
  bool IsDamaged(JournalTurn turn) const;

  // journal_maintenance.cc
  JournalFileName TakeName();
  OpenFile FileOf(JournalTurn turn) const;
  // Puts `next` in the place of the file of `turn`; either may be missing.
  void Exchange(std::optional<JournalTurn> turn, std::optional<OpenFile> next);
  void NoteFrame(uint64_t bytes);
  absl::Status Create();
  absl::Status Reuse(JournalTurn turn);
  absl::Status Remove(JournalTurn turn);
  // Moves the live batches of a full file, and all marks, to the backing store.
  absl::Status Empty(JournalTurn turn);
  // A null element of `bytes` is a damaged batch.
  absl::Status Move(const std::vector<JournalIndex::Entry>& entries,
                    const std::vector<JournalIndex::Bytes>& bytes);

  const JournalOptions options_;
  JournalFiles& files_;
  BackingStore& backing_;
  JournalCounters& counters_;
  std::string frame_bytes_;  // scratch of the thread that commits
  std::atomic<bool> needs_maintenance_ = false;
  // Create measures the load by the size of all frames, including those that found no space, and by
  // the mean size of the recent ones.
  std::atomic<uint64_t> offered_bytes_ = 0, mean_frame_bytes_ = 0;
  // Only Replay changes the doubts, so readers need no lock.
  std::map<SegmentId, Lsn> doubted_;
  bool is_all_doubted_ = false;

  run::TurnLock next_writer_;     // held while waiting for backing_writer_
  run::TurnLock backing_writer_;  // held while the backing store is written; taken before mutex_
  mutable std::mutex mutex_;      // guards the rest
  JournalIndex index_;
  JournalMarks marks_;
  JournalRing ring_;
  uint32_t sector_bytes_ = kJournalBlockBytes;  // of the writable files
  std::map<JournalTurn, OpenFile> open_;
};

}  // namespace sextant::storage
