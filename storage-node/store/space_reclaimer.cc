// See space_reclaimer.h.
#include "storage-node/store/space_reclaimer.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/run/clock.h"
#include "rocksdb/sst_file_reader.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"
#include "storage-node/store/table_removal.h"

namespace sextant::storage {
namespace {

// More drops may follow, and the memtables are flushed meanwhile.
constexpr absl::Duration kReclaimDelay = absl::Seconds(2);
// A step is followed by a rest of so many times its length.
constexpr int kRestPerWork = 4;
// Tables are rewritten for such a share of their family, within these bounds.
constexpr uint64_t kBytesPerReclaimedByte = 16;
constexpr uint64_t kLeastWorthReclaiming = 1 << 20, kAlwaysWorthReclaiming = 64 << 20;
// With more room than this, collected log waits for its turn in the queue of tables.
constexpr uint64_t kRoomToWait = 1ull << 30;

// By segment: the first key of the log that counts.
using LogBeginnings = std::map<SegmentId, std::string>;

uint64_t BytesInTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, SegmentId segment,
                       const std::string& end) {
  const std::string begin = SegmentKey(segment);
  const rocksdb::Range range(begin, end);
  uint64_t bytes = 0;
  return db->GetApproximateSizes(family, &range, 1, &bytes).ok() ? bytes : 0;
}

uint64_t BytesWorthReclaiming(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  uint64_t total = 0;
  db->GetIntProperty(family, rocksdb::DB::Properties::kLiveSstFilesSize, &total);
  return std::clamp(total / kBytesPerReclaimedByte, kLeastWorthReclaiming, kAlwaysWorthReclaiming);
}

SegmentId SegmentOfKey(const rocksdb::Slice& key) {
  return ParseSegmentKey(AsView(key).substr(0, kSegmentKeyBytes));
}

// As SkipKeys. The log of an unknown segment is kept.
std::optional<std::string> SkipDeadLog(const LogBeginnings& beginnings, const rocksdb::Slice& key) {
  const auto found = beginnings.find(SegmentOfKey(key));
  if (found == beginnings.end() || AsView(key) >= found->second) return std::nullopt;
  return found->second;
}

// False also for a table that cannot be read, which the next start mends.
bool HoldsDeadLog(const rocksdb::Options& options, const std::string& path, const SkipKeys& skip) {
  rocksdb::SstFileReader table(options);
  if (!table.Open(path).ok()) return false;
  const std::unique_ptr<rocksdb::Iterator> it(table.NewIterator({}));
  for (it->SeekToFirst(); it->Valid(); it->Seek(SegmentEndKey(SegmentOfKey(it->key())))) {
    if (skip(it->key()).has_value()) return true;
  }
  return false;
}

// Other errors reach the store's listener, as those of any compaction do.
bool MayPassLater(const rocksdb::Status& status) {
  return status.IsCompactionTooLarge() || status.IsNoSpace() || status.IsAborted();
}

}  // namespace

SpaceReclaimer::SpaceReclaimer(Store store) : store_(std::move(store)) {
  task_.Start("space-reclaimer", [this] { return Step(); });
}

void SpaceReclaimer::SegmentDropped() {
  store_.room->ReleaseLogsSoon();
  task_.WakeNow();
}

void SpaceReclaimer::LogCollected() {
  if (store_.room->left() < kRoomToWait) task_.WakeNow();
}

absl::Duration SpaceReclaimer::Step() {
  if (!task_.Sleep(std::max(kReclaimDelay, std::exchange(rest_, {}))))
    return absl::InfiniteDuration();
  // Not even a flush is sure to fit.
  if (!store_.room->CheckUpkeep(0).ok()) return absl::ZeroDuration();
  const Instant began = run::Now();
  const bool is_log_done = ReclaimLog();
  const bool are_pages_done = ReclaimPages();
  rest_ = (run::Now() - began) * kRestPerWork;
  return is_log_done && are_pages_done ? absl::InfiniteDuration() : absl::ZeroDuration();
}

bool SpaceReclaimer::ReclaimPages() {
  const auto bytes_of = [this](SegmentId segment) {
    return BytesInTables(store_.db, store_.pages, segment, SegmentEndKey(segment));
  };
  std::vector<SegmentId> dropped;
  uint64_t garbage = 0;
  for (const SegmentState& state : store_.states()) {
    if (!state.is_dropped) continue;
    dropped.push_back(state.segment);
    garbage += bytes_of(state.segment);
  }
  if (garbage < BytesWorthReclaiming(store_.db, store_.pages)) return true;
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;
  how.allow_write_stall = true;
  how.canceled = &is_cancelled_;
  bool is_done = true;
  for (const SegmentId segment : dropped) {
    if (is_cancelled_ || bytes_of(segment) == 0) continue;  // mostly gone with a neighbour
    const std::string begin = SegmentKey(segment), end = SegmentEndKey(segment);
    const rocksdb::Slice begin_key(begin), end_key(end);
    is_done &= !MayPassLater(store_.db->CompactRange(how, store_.pages, &begin_key, &end_key));
  }
  return is_done;
}

// The tables are listed before the states are read. A segment that is made again later has no
// batch in them, so nothing of it is taken for dropped.
bool SpaceReclaimer::ReclaimLog() {
  const rocksdb::Options options = store_.db->GetOptions(store_.log);
  if (!options.disable_auto_compactions) return true;  // RocksDB merges so long a log itself
  rocksdb::ColumnFamilyMetaData family;
  store_.db->GetColumnFamilyMetaData(store_.log, &family);
  LogBeginnings beginnings;
  uint64_t dropped = 0, dead = 0;
  for (const SegmentState& state : store_.states()) {
    const SegmentId id = state.segment;
    beginnings[id] = state.is_dropped ? SegmentEndKey(id) : LogKey(id, state.first_position);
    const uint64_t bytes = BytesInTables(store_.db, store_.log, id, beginnings[id]);
    dead += bytes;
    if (state.is_dropped) dropped += bytes;
  }
  const bool is_room_short = store_.room->left() < std::min(4 * dead, kRoomToWait);
  if ((is_room_short ? dead : dropped) < BytesWorthReclaiming(store_.db, store_.log)) return true;
  const SkipKeys skip = [&beginnings](const rocksdb::Slice& key) {
    return SkipDeadLog(beginnings, key);
  };
  bool is_done = true;
  for (const rocksdb::SstFileMetaData& table : family.levels[0].files) {
    if (is_cancelled_ || !HoldsDeadLog(options, table.db_path + table.name, skip)) continue;
    is_done &= !MayPassLater(RewriteTable(store_.db, store_.log, table.name, skip));
  }
  store_.log_rewritten();
  return is_done;
}

}  // namespace sextant::storage
