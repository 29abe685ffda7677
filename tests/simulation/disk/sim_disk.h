// SimDisk: one storage node's disk, with its faults, as the SegmentStore that the node sees.
//
// Two layers, as in a real machine: what was written and not synced (lost when the power goes,
// kept when only the process dies), and the durable image, which is what checkers look at. A write
// is begun and ended apart, so that a node may die in between. After the first failed write or sync
// the store answers nothing but that error until the next Boot().
//
// The disk also holds the files of the product's journal. A batch is durable once its frame is, and
// enters the image only if the journal moves it there.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/time/time.h"
#include "storage-node/store/segment_store.h"
#include "tests/simulation/engine/observer.h"
#include "tests/simulation/engine/sim.h"
#include "tests/support/journal_disk.h"

namespace sextant::simulation {

// How a disk behaves; drawn per seed and disk. Chances are one in so many; 0 is never.
struct DiskPlan {
  absl::Duration sync_low = absl::Microseconds(50);
  absl::Duration sync_high = absl::Microseconds(500);
  absl::Duration read_low = absl::Microseconds(5);
  absl::Duration read_high = absl::Microseconds(100);
  uint64_t fail_write_one_in = 0;
  uint64_t fail_sync_one_in = 0;
  uint64_t fill_one_in = 0;
  uint64_t lose_page_write_one_in = 0;
  absl::Duration full_for = absl::Milliseconds(50);
  // Batches are refused if the log and the page versions would exceed this size. Page versions may
  // take a quarter more, as they may take the product's reserve.
  std::optional<uint64_t> capacity;

  void EndFaults() {
    fail_write_one_in = fail_sync_one_in = fill_one_in = lose_page_write_one_in = 0;
  }
};

class SimDisk final : public storage::SegmentStore {
 public:
  // What the store keeps of one segment.
  struct StoredPage {
    std::string bytes;
    uint32_t crc = 0;
  };
  using PageKey = std::pair<PageNo, Lsn>;
  struct Files {
    std::optional<storage::SegmentState> state;
    std::optional<storage::LogHighWater> high_water;
    std::map<storage::LogPosition, std::shared_ptr<const std::string>> log;
    absl::btree_map<PageKey, StoredPage> pages;
  };
  using Image = std::map<SegmentId, Files>;

  SimDisk(Sim* sim, Observer* observer, NodeNo node)
      : sim_(*sim), observer_(*observer), node_(node) {
    journal_.on_frame = std::bind_front(&SimDisk::FrameIsDurable, this);
  }

  DiskPlan plan;

  // --- what time things take
  absl::Duration WriteTime() {
    const absl::Duration hang = std::max(hung_until_ - sim_.loop.now(), absl::ZeroDuration());
    return hang + sim_.Between(plan.sync_low, plan.sync_high);
  }
  // No write that begins meanwhile ends before then.
  void HangFor(absl::Duration time) {
    sim_.Count(Fault::kDiskHung);
    if (hung_until_ <= sim_.loop.now()) hung_since_ = sim_.loop.now();
    hung_until_ = std::max(hung_until_, sim_.loop.now() + time);
  }
  absl::Duration HungFor() const {
    return sim_.loop.now() < hung_until_ ? sim_.loop.now() - hung_since_ : absl::ZeroDuration();
  }
  absl::Duration ReadTime() { return sim_.Between(plan.read_low, plan.read_high); }

  // --- writing in two steps: bytes first, their sync later. One at a time.
  // `is_moved`: from the journal, so its batches are durable already.
  void Begin(storage::StoreWrite write, bool is_moved = false);
  absl::Status End();

  // --- the journal
  storage::JournalDisk& journal() { return journal_; }
  bool has_journal() const { return !journal_.files.empty(); }
  // Draws the faults of an operation on the journal's files that is about to end.
  absl::Status EndInJournal(storage::JournalDisk::Operation operation);
  const absl::Status& error() const { return failed_; }
  absl::Status Fail(absl::Status error);

  // --- the machine's life
  // The process died: what was written stays, but page versions live in its memory until they are
  // flushed: some of the last are gone. The power went: so is what was not synced, mostly.
  void ProcessDied();
  void PowerLost();
  // A process opens the store: what it reads is as good as synced from now on.
  void Boot();

  // What a power loss would leave at this moment.
  struct Snapshot {
    Image image;
    std::map<SegmentId, storage::SegmentState> remains;
    std::map<storage::JournalFileName, std::string> journal;
  };
  Snapshot TakeSnapshot() const;
  // While no process runs. The observer is not told.
  void Restore(const Snapshot& snapshot);

  // --- damage at rest; false if there is nothing of that kind to damage
  bool FlipBit(SegmentId segment);
  bool LoseSuffix(SegmentId segment);
  bool LoseEnd(SegmentId segment, size_t batches);
  bool LoseMiddle(SegmentId segment);
  bool Misdirect(SegmentId segment);
  bool DamagePage(SegmentId segment);
  // Of the journal: a frame gets a flipped bit, zeros or an unreadable sector.
  bool DamageFrame();
  // Of a node that is down. No witness file knows of the frame yet, so it looks like a torn one.
  bool DamageLastFrame();
  // The next start would find a frame whose marks cannot be read.
  bool IsEndUnreadable();
  // Makes a sector of the journal unreadable that holds no frame and does not follow the last one.
  void DamageEmptySector();
  // Several pages that lay side by side; the next opening finds that they are gone.
  bool LoseTable(SegmentId segment);
  void LoseAll();

  const Image& image() const { return image_; }
  // A write of the page was lost, and nobody has read the page since.
  bool HasUnreadLostWrite(SegmentId segment, PageNo page) const {
    return never_written_.contains({segment, page});
  }
  // Whether a version of the page in [from, through] is there, damaged or not, also after a crash.
  bool HasFlushedVersion(SegmentId segment, PageNo page, Lsn from, Lsn through) const;
  bool HasDamagedPage(SegmentId segment) const;
  bool IsEmpty() const { return image_.empty(); }
  // What lies at a position of the log, as it lies there; null: nothing.
  const std::string* Batch(SegmentId segment, storage::LogPosition position) const;

  // These count the log that has entered the image, and the writes of log that found no space.
  uint64_t appended_bytes() const { return appended_bytes_; }
  uint64_t refused_appends() const { return refused_appends_; }

  // --- SegmentStore
  uint64_t RoomLeft() const override;
  DirectoryId directory() const override { return directory_; }
  std::vector<storage::LostPage> TakeLostPages() override { return std::exchange(lost_, {}); }
  absl::Status Commit(const storage::StoreWrite& write) override;
  absl::StatusOr<std::vector<storage::SegmentState>> LoadStates() override;
  absl::StatusOr<std::optional<storage::LogHighWater>> LoadHighWater(SegmentId segment) override;
  absl::Status ScanLog(
      SegmentId segment, storage::LogPosition from,
      const std::function<void(storage::LogPosition, std::shared_ptr<const std::string>)>& visit)
      override;
  absl::StatusOr<std::string> ReadBatch(SegmentId segment, storage::LogPosition position) override;
  absl::StatusOr<std::string> ReadRecord(SegmentId segment, storage::LogPosition position,
                                         uint32_t offset, uint32_t size) override;
  absl::StatusOr<std::optional<page::PageImage>> ReadPage(SegmentId segment, PageNo page,
                                                          Lsn at_or_below) override;
  absl::Status WritePage(SegmentId segment, PageNo page, const page::PageImage& image) override;
  absl::Status FlushPages() override;
  absl::StatusOr<std::optional<page::PageImage>> ReadFlushedPage(SegmentId segment, PageNo page,
                                                                 Lsn lsn) override;
  absl::StatusOr<std::vector<PageNo>> ListPages(SegmentId segment, PageNo from,
                                                size_t limit) override;
  absl::StatusOr<std::optional<PageNo>> ScanPages(
      SegmentId segment, PageNo from, size_t limit,
      const std::function<void(PageNo, Lsn, const absl::StatusOr<page::PageImage>&)>& visit)
      override;
  absl::Status DropPageVersions(SegmentId segment, PageNo page, Lsn below) override;
  absl::Status DropPageVersion(SegmentId segment, PageNo page, Lsn lsn) override;

 private:
  // A page version as it was before it was last written or dropped.
  struct PageUndo {
    SegmentId segment;
    PageKey key;
    std::optional<StoredPage> before;
  };
  struct StoredFrame {
    std::string* file = nullptr;
    uint32_t offset = 0;
    storage::JournalFrame frame;
    bool has_successor = false;  // an intact frame follows it directly
  };
  void FrameIsDurable(const storage::JournalFrame& frame, std::string_view bytes);
  bool IsLive(SegmentId segment, IncarnationId incarnation, storage::LogPosition position) const;
  std::vector<StoredFrame> Frames() const;  // the intact ones, oldest first
  std::set<storage::LogPosition> PositionsInJournal(SegmentId segment) const;
  // In the image and in the journal, ascending.
  std::vector<storage::LogPosition> Positions(SegmentId segment);
  void DamageFramesFrom(SegmentId segment, storage::LogPosition position);
  void Damage(const StoredFrame& stored);
  void InjureBatchesOf(const StoredFrame& stored);
  void RestoreUnreadableMarks();
  void RaiseMark(const storage::LogHighWater& mark);
  bool IsFull();
  uint64_t UsedBytes() const;
  void Remember(SegmentId segment, const PageKey& key);
  // Some page versions that were written since the last flush never get to the platter.
  void LosePageWrites();
  void MakeDurable(const storage::StoreWrite& write);
  absl::StatusOr<const std::string*> Find(SegmentId segment, storage::LogPosition position) const;
  storage::LogPosition DrawFrom(const std::vector<storage::LogPosition>& positions);
  // A position of the segment that only the image has, drawn; nullopt if the draw finds none.
  std::optional<storage::LogPosition> DrawPosition(SegmentId segment);
  void Injure(SegmentId segment, storage::LogPosition position);
  void LoseFrom(SegmentId segment, storage::LogPosition position);

  Sim& sim_;
  Observer& observer_;
  const NodeNo node_;
  Image image_;
  std::map<SegmentId, storage::SegmentState> remains_;  // of dropped segments
  DirectoryId directory_{1};                            // another one after each loss
  std::optional<storage::StoreWrite> unsynced_;
  bool is_unsynced_moved_ = false;
  storage::JournalDisk journal_;
  std::set<std::pair<SegmentId, storage::LogPosition>> injured_;  // a move may bring them back
  std::vector<storage::JournalMark> unreadable_marks_;            // of the frame of DamageLastFrame
  int starts_since_damage_ = 0;
  std::vector<PageUndo> unflushed_;  // what was done to page versions, in order
  std::vector<storage::LostPage> lost_;
  std::set<std::pair<SegmentId, PageNo>> never_written_;  // and not read since
  bool is_under_way_ = false;                             // between Begin and End
  Instant full_until_, hung_since_, hung_until_;
  uint64_t appended_bytes_ = 0, refused_appends_ = 0;
  absl::Status failed_;
};

}  // namespace sextant::simulation
