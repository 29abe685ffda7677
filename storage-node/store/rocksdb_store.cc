// RocksDbStore: commits and the log. See rocksdb_store_impl.h.
#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/log/batch.h"
#include "storage-node/store/commit_failpoints.h"
#include "storage-node/store/confirmations.h"
#include "storage-node/store/data_directory.h"
#include "storage-node/store/rocksdb_cursor.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"

namespace sextant::storage {
namespace {

// What recovery writes back other members hold already, and it is not much. Refused everywhere, it
// would keep a volume closed whose disks are full.
bool HasOldRecordsOnly(const StoreWrite& write) {
  return std::ranges::all_of(write.log, [](const LogAppend& append) {
    const absl::StatusOr<log::BatchView> batch = log::DecodeBatch(*append.batch);
    return batch.ok() && std::ranges::all_of(batch->entries, [&](const auto& entry) {
             return entry.record.header.epoch < batch->header.epoch;
           });
  });
}

}  // namespace

RocksDbStore::RocksDbStore(RocksDbStoreOptions options, std::shared_ptr<FirstError> first_error,
                           std::shared_ptr<RepairMark> repair_mark,
                           std::shared_ptr<ReplacedVersions> replaced, RocksDatabase database,
                           std::unique_ptr<WitnessFiles> witness, std::unique_ptr<DiskRoom> room,
                           DataDirectory directory, std::vector<LostPage> lost)
    : options_(std::move(options)),
      first_error_(std::move(first_error)),
      repair_mark_(std::move(repair_mark)),
      replaced_(std::move(replaced)),
      database_(std::move(database)),
      db_(database_.db.get()),
      witness_(std::move(witness)),
      room_(std::move(room)),
      directory_(std::move(directory)),
      lost_(std::move(lost)),
      log_tables_(db_, family(kLog)) {
  replaced_->Start(db_, family(kPages), witness_->States());
  sync_.sync = true;
  no_wal_.disableWAL = true;
  for (size_t draft = 0; draft < is_draft_taken_.size(); ++draft) {
    (void)RemoveDraft(draft);  // the next run tries again
  }
  dropper_ = std::make_unique<TableDropper>(
      db_, [this](const rocksdb::Status& status) { (void)Written(status, "drop table files"); },
      [this] { return log_tables_.Tidy(witness_->States()); });
  dropper_->Tidy();
  walk_.total_order_seek = true;  // from page to page, across prefixes
  walk_.fill_cache = false;
  room_->Watch(db_, database_.families);
  reclaimer_ = std::make_unique<SpaceReclaimer>(
      SpaceReclaimer::Store{.db = db_,
                            .log = family(kLog),
                            .pages = family(kPages),
                            .replaced = replaced_.get(),
                            .room = room_.get(),
                            .scheduler = options_.scheduler.get(),
                            .states = [this] { return witness_->States(); },
                            .log_rewritten = [this] { dropper_->Tidy(); }});
  file_checks_ = std::make_unique<RocksDbFileChecks>(
      RocksDbFileChecks::Store{.db = db_,
                               .families = database_.families,
                               .witness = witness_.get(),
                               .room = room_.get(),
                               .mark = repair_mark_.get(),
                               .first_error = first_error_.get()});
  first_error_->Watch(options_.on_error);
}

absl::Status RocksDbStore::CheckRoom(const StoreWrite& write, Origin origin, uint64_t bytes) {
  if (!write.TakesRoom()) {
    room_->MakeRoomForPromise();
    return absl::OkStatus();
  }
  if (origin == Origin::kJournal) return room_->CheckUpkeep(bytes);
  const absl::Status status = room_->CheckBatch(bytes);
  return status.ok() || !HasOldRecordsOnly(write) ? status : room_->CheckUpkeep(bytes);
}

absl::Status RocksDbStore::Written(const rocksdb::Status& status, std::string_view doing) {
  if (status.ok()) return absl::OkStatus();
  return first_error_->Set(FromRocks(status, doing));
}

absl::Status RocksDbStore::Read(const rocksdb::Status& status, std::string_view doing) {
  if (IsDamage(status)) repair_mark_->SetVerify();
  return FromRocks(status, doing);
}

absl::Status RocksDbStore::Commit(const StoreWrite& write) {
  const std::vector<SegmentState> confirmations = ConfirmationsOf(write.states);
  if (confirmations.empty()) return Write(write, Origin::kSegments);
  StoreWrite whole = write;
  whole.remains.insert(whole.remains.end(), confirmations.begin(), confirmations.end());
  return Write(whole, Origin::kSegments);
}

void RocksDbStore::NoteMarks(const std::vector<LogHighWater>& marks) {
  (void)witness_->Commit({.high_water = marks});  // only a change of states can fail
}

absl::Status RocksDbStore::JournalRemoved() {
  RETURN_IF_ERROR(directory_.SetHasJournal(false));
  return witness_->SaveMarker(directory_.ReadyMarker());
}

absl::Status RocksDbStore::Write(const StoreWrite& write, Origin origin) {
  RETURN_IF_ERROR(first_error_->Get());
  rocksdb::WriteBatch batch;
  replaced_->BeforeWrite(write);
  for (const SegmentId segment : write.dropped_segments) {
    database_.DropSegment(segment, &batch);
    const std::lock_guard lock(drops_mutex_);
    ++drops_[segment];
  }
  for (const LogDrop& drop : write.log_drops) {
    batch.DeleteRange(family(kLog), SegmentKey(drop.segment), LogKey(drop.segment, drop.before));
  }
  for (const SegmentState& state : write.states) dropper_->AwaitSegment(state.segment);
  for (const LogAppend& append : write.log) {
    dropper_->AwaitSegment(append.segment);
    batch.Put(family(kLog), LogKey(append.segment, append.position), AsSlice(*append.batch));
  }
  for (const LogHighWater& mark : write.high_water) {
    batch.Put(family(kHighWater), SegmentKey(mark.segment), EncodeHighWater(mark));
  }
  for (const SegmentState& state : write.remains) {
    batch.Put(family(kMeta), SegmentKey(state.segment), EncodeState(state));
  }
  for (const SegmentState& state : write.states) {
    batch.Put(family(kMeta), SegmentKey(state.segment), EncodeState(state));
  }
  if (ChangesStates(write)) database_.PutVersion(witness_->version() + 1, &batch);
  RETURN_IF_ERROR(CheckRoom(write, origin, batch.GetDataSize()));
  if (absl::Status hit = failpoint::store_sync.Hit(); !hit.ok())
    return first_error_->Set(std::move(hit));
  rocksdb::WriteOptions how = sync_;
  if (!ChangesStates(write) && failpoint::ack_before_sync.IsOn()) how.sync = false;
  RETURN_IF_ERROR(Written(db_->Write(how, &batch), "commit"));
  const absl::Status witnessed = witness_->Commit(write);
  if (!witnessed.ok()) return first_error_->Set(witnessed);
  if (absl::Status hit = failpoint::store_synced.Hit(); !hit.ok())
    return first_error_->Set(std::move(hit));
  replaced_->AfterDurableWrite(write);
  DropTables(write);
  appended_bytes_ += write.TakesRoom() ? batch.GetDataSize() : 0;
  if (appended_bytes_ >= options_.log_memtable_bytes) {  // about one more table
    appended_bytes_ = 0;
    dropper_->Tidy();
  }
  return absl::OkStatus();
}

void RocksDbStore::DropTables(const StoreWrite& write) {
  if (!write.log_drops.empty()) reclaimer_->LogCollected();
  for (const SegmentId segment : write.dropped_segments) {
    reclaimer_->SegmentDropped(segment);
    for (const Family which : {kLog, kPages}) {
      dropper_->Drop(family(which), SegmentKey(segment), SegmentEndKey(segment), segment);
    }
    for (const SegmentState& state : write.states) dropper_->AwaitSegment(state.segment);
  }
  for (const LogDrop& drop : write.log_drops) {
    dropper_->Drop(family(kLog), SegmentKey(drop.segment), LogKey(drop.segment, drop.before),
                   std::nullopt);
  }
}

absl::StatusOr<std::vector<SegmentState>> RocksDbStore::LoadStates() {
  return MergeConfirmations(witness_->States());
}

absl::StatusOr<std::optional<LogHighWater>> RocksDbStore::LoadHighWater(SegmentId segment) {
  return witness_->Mark(segment);
}

absl::StatusOr<bool> ScanLogFamily(
    rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, SegmentId segment, LogPosition from,
    LogPosition last,
    const std::function<void(LogPosition, std::shared_ptr<const std::string>)>& visit) {
  rocksdb::ReadOptions read;
  read.readahead_size = 1 << 20;
  // The log is scanned only at the start.
  Cursor it(db, family, SegmentEndKey(segment), read, Cursor::Tombstones::kConstant);
  LogPosition next = from;
  bool is_damaged = false;
  it.Seek(LogKey(segment, next));
  while (true) {
    LogPosition position;
    if (it.Valid()) {
      if (!ParseLogKey(it.key(), segment, &position)) return is_damaged;
      visit(position, std::make_shared<const std::string>(it.value()));
      next = position.Next();
      it.Next();
    } else if (it.status().ok()) {
      return is_damaged;
    } else if (IsDamage(it.status())) {
      is_damaged = true;
      // A damaged block: what lies in it is left out, and the caller sees the gap in the positions.
      if (next >= last) return is_damaged;
      next = next.Next();
      it.Seek(LogKey(segment, next));
    } else {
      return FromRocks(it.status(), "scan log");
    }
  }
}

absl::Status RocksDbStore::ScanLog(
    SegmentId segment, LogPosition from,
    const std::function<void(LogPosition, std::shared_ptr<const std::string>)>& visit) {
  // Behind the mark it holds nothing of this segment.
  const std::optional<LogHighWater> mark = witness_->Mark(segment);
  ASSIGN_OR_RETURN(const bool is_damaged, ScanLogFamily(db_, family(kLog), segment, from,
                                                        mark ? mark->last_position : from, visit));
  if (is_damaged) repair_mark_->SetVerify();
  return absl::OkStatus();
}

absl::StatusOr<std::string> RocksDbStore::ReadBatch(SegmentId segment, LogPosition position) {
  std::string batch;
  rocksdb::ReadOptions once;  // scrub and peers come by once: they leave the cache to page reads
  once.fill_cache = false;
  RETURN_IF_ERROR(Read(db_->Get(once, family(kLog), LogKey(segment, position), &batch),
                       Text("read batch at position ", position)));
  return batch;
}

absl::StatusOr<std::string> RocksDbStore::ReadRecord(SegmentId segment, LogPosition position,
                                                     uint32_t offset, uint32_t size) {
  rocksdb::PinnableSlice batch;
  RETURN_IF_ERROR(Read(db_->Get({}, family(kLog), LogKey(segment, position), &batch),
                       Text("read batch at position ", position)));
  return CutRecord(AsView(batch), offset, size);
}

}  // namespace sextant::storage
