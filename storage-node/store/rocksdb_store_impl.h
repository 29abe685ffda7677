// RocksDbStore's insides. Internal to store/; users include rocksdb_store.h.
//
// rocksdb_store.cc: commits and the log; rocksdb_pages.cc and rocksdb_page_run.cc: page versions;
// rocksdb_open.cc: opening; rocksdb_salvage.cc: what is damaged.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rocksdb/db.h"
#include "storage-node/store/data_directory.h"
#include "storage-node/store/disk_room.h"
#include "storage-node/store/journal/backing_store.h"
#include "storage-node/store/log_tables.h"
#include "storage-node/store/parallel_reads.h"
#include "storage-node/store/repair_mark.h"
#include "storage-node/store/replaced_versions.h"
#include "storage-node/store/rocksdb_cursor.h"
#include "storage-node/store/rocksdb_errors.h"
#include "storage-node/store/rocksdb_file_checks.h"
#include "storage-node/store/rocksdb_options.h"
#include "storage-node/store/rocksdb_store.h"
#include "storage-node/store/set_aside.h"
#include "storage-node/store/space_reclaimer.h"
#include "storage-node/store/store_codec.h"
#include "storage-node/store/table_dropper.h"
#include "storage-node/store/witness.h"
#include "storage-node/store/witness_files.h"

namespace sextant::storage {

inline rocksdb::Slice AsSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
inline std::string_view AsView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }
inline SegmentId SegmentOfKey(const rocksdb::Slice& key) {
  return ParseSegmentKey(AsView(key).substr(0, kSegmentKeyBytes));
}

// SegmentStore::ScanLog of a family; `last`: the highest position that the segment can have. Says
// whether part of it could not be read.
absl::StatusOr<bool> ScanLogFamily(
    rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, SegmentId segment, LogPosition from,
    LogPosition last,
    const std::function<void(LogPosition, std::shared_ptr<const std::string>)>& visit);
// The pages that a segment can have.
struct PageRange {
  PageNo first, last;
};
PageRange PagesOf(const SegmentState& state);
// SegmentStore::ScanPages of a family; `range`: of the segment.
absl::StatusOr<std::optional<PageNo>> ScanPageFamily(
    rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, SegmentId segment, PageNo from,
    const PageRange& range, size_t limit,
    const std::function<void(PageNo, Lsn, const absl::StatusOr<page::PageImage>&)>& visit);

// An open database with the handles of Families(), in their order.
struct RocksDatabase {
  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> families;

  RocksDatabase() = default;
  RocksDatabase(RocksDatabase&&) = default;
  RocksDatabase& operator=(RocksDatabase&& other) noexcept {
    std::swap(db, other.db);
    families.swap(other.families);
    return *this;
  }
  ~RocksDatabase();

  // Adds to `batch` what drops everything of a segment.
  void DropSegment(SegmentId segment, rocksdb::WriteBatch* batch) const;
  // The states' version (witness.h), one key in the default family.
  void PutVersion(uint64_t version, rocksdb::WriteBatch* batch) const;
};

DatabaseContents ReadContents(const RocksDatabase& database);
// Reconcile (witness.h), with all that the database can still tell.
absl::StatusOr<Reconciled> ReconcileWith(const RocksDatabase& database,
                                         absl::StatusOr<Witness> witness,
                                         std::span<const JournalMark> journal = {});

class RocksDbStore : public BackingStore {
 public:
  RocksDbStore(RocksDbStoreOptions options, std::shared_ptr<FirstError> first_error,
               std::shared_ptr<RepairMark> repair_mark, std::shared_ptr<ReplacedVersions> replaced,
               RocksDatabase database, std::unique_ptr<WitnessFiles> witness,
               std::unique_ptr<DiskRoom> room, DataDirectory directory, std::vector<LostPage> lost);

  DirectoryId directory() const override { return directory_.id(); }
  std::vector<LostPage> TakeLostPages() override { return std::exchange(lost_, {}); }
  bool IsMendedByOpening() const override { return repair_mark_->is_noted(); }
  std::vector<FileCheck> PlanFileChecks() override { return file_checks_->Plan(); }
  std::vector<std::string> FilesSetAside() override {
    return SetAsideFolder(directory_.path()).List();
  }
  absl::Status RemoveSetAside(const std::vector<std::string>& names) override {
    return SetAsideFolder(directory_.path()).Remove(names);
  }
  absl::Status Commit(const StoreWrite& write) override;
  uint64_t RoomLeft() const override { return room_->left(); }
  uint64_t EstimatePageBytes(SegmentId segment) const override;
  absl::StatusOr<std::vector<SegmentState>> LoadStates() override;
  absl::StatusOr<std::optional<LogHighWater>> LoadHighWater(SegmentId segment) override;
  absl::Status ScanLog(
      SegmentId segment, LogPosition from,
      const std::function<void(LogPosition, std::shared_ptr<const std::string>)>& visit) override;
  absl::StatusOr<std::string> ReadBatch(SegmentId segment, LogPosition position) override;
  absl::StatusOr<std::string> ReadRecord(SegmentId segment, LogPosition position, uint32_t offset,
                                         uint32_t size) override;
  absl::StatusOr<std::optional<page::PageImage>> ReadPage(SegmentId segment, PageNo page,
                                                          Lsn at_or_below) override;
  std::vector<FoundPage> ReadPages(SegmentId segment, std::span<const PageNo> pages,
                                   Lsn at_or_below) override;
  absl::Status WritePage(SegmentId segment, PageNo page, const page::PageImage& image) override;
  std::unique_ptr<PageRun> BeginPageRun(SegmentId segment) override;
  absl::Status FlushPages() override;
  bool MayHaveUnflushedPages() override;
  absl::StatusOr<std::optional<page::PageImage>> ReadFlushedPage(SegmentId segment, PageNo page,
                                                                 Lsn lsn) override;
  absl::StatusOr<std::vector<PageNo>> ListPages(SegmentId segment, PageNo from,
                                                size_t limit) override;
  absl::StatusOr<std::optional<PageNo>> ScanPages(
      SegmentId segment, PageNo from, size_t limit,
      const std::function<void(PageNo, Lsn, const absl::StatusOr<page::PageImage>&)>& visit)
      override;
  absl::Status DropPageVersions(SegmentId segment, PageNo page, Lsn below) override;
  absl::Status DropOlderVersions(SegmentId segment, std::span<const PageVersion> kept) override;
  absl::Status DropPageVersion(SegmentId segment, PageNo page, Lsn lsn) override;

  absl::Status Adopt(const StoreWrite& write) override { return Write(write, Origin::kJournal); }
  void NoteMarks(const std::vector<LogHighWater>& marks) override;
  absl::Status JournalRemoved() override;
  bool IsErased() const override { return file_checks_->IsErased(); }
  absl::Status error() const override { return first_error_->Get(); }
  absl::Status Fail(absl::Status error) override { return first_error_->Set(std::move(error)); }

 private:
  enum class Origin { kSegments, kJournal };  // of a write

  class TableRun;

  uint64_t DropsOf(SegmentId segment);
  std::string DraftPath(size_t draft) const;  // of the table that a run writes
  rocksdb::Status RemoveDraft(size_t draft) const;
  absl::Status CheckRoom(const StoreWrite& write, Origin origin, uint64_t bytes);
  absl::Status Write(const StoreWrite& write, Origin origin);
  // Gives back the room of what a write that is durable dropped.
  void DropTables(const StoreWrite& write);
  std::unique_ptr<Cursor> OpenPages(SegmentId segment, const rocksdb::ReadOptions& how);
  void WalkPages(SegmentId segment, std::span<const PageNo> pages, Lsn at_or_below,
                 FoundPage* found);
  // The version at the cursor, if it is one of `page`.
  FoundPage VersionAt(const Cursor& it, SegmentId segment, PageNo page);
  PageRange PagesOfSegment(SegmentId segment) const;
  // The error of a read; damage is noted for the next start.
  absl::Status Read(const rocksdb::Status& status, std::string_view doing);
  // Keeps a failed write for ever.
  absl::Status Written(const rocksdb::Status& status, std::string_view doing);
  rocksdb::ColumnFamilyHandle* family(Family which) const { return database_.families[which]; }

  const RocksDbStoreOptions options_;
  const std::shared_ptr<FirstError> first_error_;
  const std::shared_ptr<RepairMark> repair_mark_;
  const std::shared_ptr<ReplacedVersions> replaced_;
  const RocksDatabase database_;
  rocksdb::DB* const db_;
  const std::unique_ptr<WitnessFiles> witness_;
  const std::unique_ptr<DiskRoom> room_;
  DataDirectory directory_;
  std::vector<LostPage> lost_;
  // Held while a run adds its table, so that a drop either follows the table or prevents it.
  std::mutex drops_mutex_;
  std::map<SegmentId, uint64_t> drops_;  // how often each segment was dropped since the start
  std::array<std::atomic<bool>, 2> is_draft_taken_ = {};
  rocksdb::WriteOptions sync_;
  rocksdb::WriteOptions no_wal_;
  rocksdb::ReadOptions walk_;    // of many pages
  uint64_t appended_bytes_ = 0;  // since the tables of the log were looked at
  LogTables log_tables_;         // of the dropper's thread
  // These come last, because their threads use what is above them.
  ParallelReads parallel_reads_;
  std::unique_ptr<TableDropper> dropper_;
  std::unique_ptr<SpaceReclaimer> reclaimer_;
  std::unique_ptr<RocksDbFileChecks> file_checks_;
};

}  // namespace sextant::storage
