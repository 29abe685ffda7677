// See disk_room.h.
#include "storage-node/store/disk_room.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/base/text.h"
#include "storage-node/store/overdraft.h"
#include "storage-node/store/rocksdb_options.h"

namespace sextant::storage {
namespace {

constexpr absl::Duration kInterval = absl::Seconds(1);
// So much more is kept from batches while the ballast is given away: it is not for them.
constexpr uint64_t kWithoutBallast = 2 * kBallastBytes;
// Where so much is free, what compactions need is there, and looking it up may take long.
constexpr uint64_t kPlenty = 4ull << 30;
// More than this in memory or in write-ahead logs is worth a flush when room is short.
constexpr uint64_t kIdleLogBytes = 8ull << 20;
// Write-ahead logs keep collected log, which writers would take for a lack of room. They are
// released when they exceed this part of the room.
constexpr uint64_t kRoomPerLogByte = 4;
// Less than a writer needs to let a volume grow (writer_room.cc).
constexpr uint64_t kRoomForDeletes = 32ull << 20;
// It is well below the number at which RocksDB slows writes.
constexpr size_t kManyFlushedTables = 8;
// So many nodes can share a disk without spending the same free space.
constexpr uint64_t kMostSharers = 8;
// Smaller tables would only be many.
constexpr uint64_t kLeastFlushBytes = 1ull << 20;

rocksdb::FlushOptions InBackground() {
  rocksdb::FlushOptions how;
  how.wait = false;
  how.allow_write_stall = true;
  return how;
}

uint64_t WriteAheadLogBytes(const std::string& store_path) {
  uint64_t bytes = 0;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(store_path, error)) {
    if (entry.path().extension() != ".log") continue;
    const uint64_t size = entry.file_size(error);
    if (!error) bytes += size;
  }
  return bytes;
}

// What the next compaction of page versions writes at most, before anything goes: what was flushed
// last, with all that it may replace, or one table that is rewritten (space_reclaimer.h). The log
// goes without (log_tables.h).
uint64_t CompactionNeeds(const rocksdb::ColumnFamilyMetaData& pages, uint64_t base_level) {
  uint64_t merged = 0, largest = 0;
  for (const rocksdb::LevelMetaData& level : pages.levels) {
    if (std::cmp_less_equal(level.level, base_level)) merged += level.size;
    for (const rocksdb::SstFileMetaData& table : level.files)
      largest = std::max(largest, table.size);
  }
  return std::max(merged, largest);
}

}  // namespace

DiskRoom::DiskRoom(const RocksDbStoreOptions& options)
    : options_(options),
      space_(options.free_space ? options.free_space : std::make_shared<FreeSpace>(options)),
      tables_(rocksdb::NewSstFileManager(options.env != nullptr ? options.env
                                                                : rocksdb::Env::Default())),
      kept_from_batches_(options.disk_reserve_bytes),
      kept_from_upkeep_(options.disk_reserve_bytes / 4) {
  tables_->SetCompactionBufferSize(kCompactionBufferBytes);
}

uint64_t DiskRoom::Free() const { return last_free_ = space_->Bytes(); }

absl::Status DiskRoom::Check(uint64_t bytes, uint64_t kept) {
  const uint64_t free = Free();
  kept += in_memory_;
  if (free >= kept + bytes) {
    in_memory_ += bytes;
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(Text("no space on the disk of ", options_.directory, ": ",
                                           free, " bytes free, ", kept, " kept in reserve"));
}

absl::Status DiskRoom::CheckBatch(uint64_t bytes) {
  const absl::Status status = Check(bytes, kept_from_batches_);
  if (status.ok() || bytes > Overdraft(last_free_)) return status;
  overdrawn_ += bytes;
  return absl::OkStatus();
}

// Other nodes on the disk cannot see what this one has in memory, so it keeps only its share there.
bool DiskRoom::NotePageVersion(uint64_t bytes) {
  const uint64_t free = last_free_;
  const uint64_t share = (free - std::min(free, options_.disk_reserve_bytes / 4)) / kMostSharers;
  if ((unflushed_versions_ += bytes) < std::max(share, kLeastFlushBytes)) return false;
  unflushed_versions_ = 0;
  return true;
}

uint64_t DiskRoom::RoomBeyondReserve(uint64_t free) const {
  return free - std::min<uint64_t>(free, kept_from_batches_);
}

// It may take half of the room that is kept for flushes beyond the content of the memory.
uint64_t DiskRoom::Overdraft(uint64_t free) const {
  if (free + options_.disk_reserve_bytes / 8 < kept_from_upkeep_ + in_memory_) return 0;
  const uint64_t limit = OverdraftLimit(options_.disk_reserve_bytes);
  return limit - std::min<uint64_t>(limit, overdrawn_);
}

// Every commit asks after its write, which has just looked.
uint64_t DiskRoom::left() const {
  const uint64_t last = last_free_;
  const uint64_t free = last >= kPlenty && !options_.free_bytes ? last : Free();
  return std::max(RoomBeyondReserve(free), Overdraft(free));
}

// RocksDB flushes all that it finds in its write-ahead logs before it deletes them or anything
// else: where that has no room the store would never open again.
void DiskRoom::Prepare(const std::string& store_path, rocksdb::DBOptions* db,
                       std::vector<rocksdb::ColumnFamilyDescriptor>* families) {
  store_path_ = store_path;
  is_cramped_ = false;
  buffer_bytes_.clear();
  db->sst_file_manager = tables_;
  const uint64_t log_bytes = WriteAheadLogBytes(store_path);
  const uint64_t free = Free();
  if (free >= log_bytes + kBallastBytes) return;
  GiveBallastAway();
  spdlog::warn("store: {} has {} bytes free: it opens without flushing {} bytes of its log",
               options_.directory, free, log_bytes);
  is_cramped_ = true;
  for (const auto& family : *families) buffer_bytes_.push_back(family.options.write_buffer_size);
  OpenWithoutFlush(log_bytes, db, families);
}

void DiskRoom::Watch(rocksdb::DB* db, std::vector<rocksdb::ColumnFamilyHandle*> families) {
  db_ = db;
  families_ = std::move(families);
  Look();
  const auto look = [this] {
    Look();
    return kInterval;
  };
  task_.Start("disk-room", look, kInterval);
}

void DiskRoom::Stop() { task_.Stop(); }

void DiskRoom::Look() {
  const uint64_t counted = in_memory_;  // counts twice until the new limits stand: never not at all
  uint64_t memtables = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &memtables);
  const uint64_t free = Free();
  // Collection and compactions dig into the reserve: they are what it is for.
  const uint64_t for_flushes = options_.disk_reserve_bytes / 4 + memtables;
  if (free >= for_flushes + kBallastBytes) space_->HoldBallast();
  if (free < kBallastBytes) GiveBallastAway();
  const uint64_t for_compactions = free - std::min(free, for_flushes);
  const uint64_t reserve = options_.disk_reserve_bytes + memtables;
  KeepForCompactions(free - std::min(free, reserve), for_compactions);
  const uint64_t for_upkeep = reserve + kept_for_compactions_;
  kept_from_upkeep_ = for_flushes;
  kept_from_batches_ = for_upkeep + (space_->has_ballast() ? 0 : kWithoutBallast);
  in_memory_ -= counted;
  if (RoomBeyondReserve(free) > kMostOverdraftBytes) overdrawn_ = 0;
  tables_->SetMaxAllowedSpaceUsage(tables_->GetTotalSize() + kCompactionBufferBytes +
                                   for_compactions);
  if (is_cramped_ && free >= for_flushes + kBallastBytes) EndCramped();
  if (is_cramped_) return;
  const uint64_t for_logs = RoomBeyondReserve(free) / kRoomPerLogByte;
  const bool are_logs_large =
      for_logs < options_.max_wal_bytes && for_logs < WriteAheadLogBytes(store_path_);
  if (must_release_logs_.exchange(false) || are_logs_large ||
      free < for_upkeep + options_.disk_reserve_bytes) {
    ReleaseWriteAheadLogs(memtables);
  }
}

void DiskRoom::KeepForCompactions(uint64_t spare, uint64_t allowed) {
  if (spare >= kPlenty && !is_stop_lifted_) {
    kept_for_compactions_ = 0;
    return;
  }
  rocksdb::ColumnFamilyMetaData pages;
  db_->GetColumnFamilyMetaData(families_[kPages], &pages);
  uint64_t base_level = pages.levels.size() - 1;
  db_->GetIntProperty(families_[kPages], rocksdb::DB::Properties::kBaseLevel, &base_level);
  const uint64_t needs = CompactionNeeds(pages, base_level);
  const uint64_t for_deletes = std::min({spare, options_.disk_reserve_bytes / 2, kRoomForDeletes});
  kept_for_compactions_ = std::min(needs, std::max(kept_for_compactions_, spare - for_deletes));
  AvoidWriteStop(pages.levels[0].files.size(), /*is_put_off=*/needs > allowed);
}

// RocksDB stops all writes while too many flushed tables wait for a compaction. If that lacks room,
// it would also stop those that give room back. The triggers return when the tables are few again.
void DiskRoom::AvoidWriteStop(size_t flushed_tables, bool is_put_off) {
  const bool lifts = flushed_tables >= kManyFlushedTables && (is_put_off || is_stop_lifted_);
  if (std::exchange(is_stop_lifted_, lifts) == lifts) return;
  const rocksdb::ColumnFamilyOptions usual;
  const auto trigger = [lifts](int tables) { return std::to_string(lifts ? 1 << 20 : tables); };
  db_->SetOptions(
      families_[kPages],
      {{"level0_slowdown_writes_trigger", trigger(usual.level0_slowdown_writes_trigger)},
       {"level0_stop_writes_trigger", trigger(usual.level0_stop_writes_trigger)}});
}

// A write-ahead log goes once everything in it is in tables. What keeps old ones are the families
// of which there is little: a flush of a few kilobytes gives back hundreds of megabytes. And what
// is in memory claims room for its flush, which upkeep could use.
void DiskRoom::ReleaseWriteAheadLogs(uint64_t memtable_bytes) {
  const uint64_t log_bytes = WriteAheadLogBytes(store_path_);
  if (std::max(log_bytes, memtable_bytes) < kIdleLogBytes) return;
  db_->Flush(InBackground(), families_);
}

void DiskRoom::EndCramped() {
  db_->SetDBOptions({{"max_total_wal_size", std::to_string(options_.max_wal_bytes)}});
  for (size_t i = 0; i < families_.size(); ++i) {
    db_->SetOptions(families_[i], {{"write_buffer_size", std::to_string(buffer_bytes_[i])}});
  }
  db_->Flush(InBackground(), families_);
  spdlog::info("store: {} has enough free space again for the data in memory", options_.directory);
  is_cramped_ = false;
}

void DiskRoom::MakeRoomForPromise() {
  if (space_->has_ballast() && Free() < kBallastBytes) GiveBallastAway();
}

void DiskRoom::GiveBallastAway() {
  if (space_->GiveAway()) kept_from_batches_ += kWithoutBallast;
}

}  // namespace sextant::storage
