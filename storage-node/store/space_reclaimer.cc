// See space_reclaimer.h.
#include "storage-node/store/space_reclaimer.h"

#include <algorithm>
#include <optional>

#include "common/page/scratch.h"
#include "storage-node/store/rocksdb_cursor.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"
#include "storage-node/store/table_samples.h"

namespace sextant::storage {
namespace {

// More drops may follow.
constexpr absl::Duration kReclaimDelay = absl::Seconds(2);
// After so many delays without a round, no compaction is to be expected either.
constexpr int kStepsToRest = 5;
// Tables are looked at for such a share of their family, within these bounds.
constexpr uint64_t kBytesPerReclaimedByte = 16;
constexpr uint64_t kLeastWorthReclaiming = 1 << 20, kAlwaysWorthReclaiming = 64 << 20;
constexpr uint64_t kLeastWorthRewriting = 256 << 10;  // of one table
// With more room than this, collected log waits for its turn in the queue of tables, and a table of
// pages for the rest of its erasure.
constexpr uint64_t kRoomToWait = 1ull << 30;
// With more room than this, replaced page versions wait for RocksDB's compactions.
constexpr uint64_t kRoomForReplaced = 256ull << 20;

// A table is rewritten if one of so many bytes is dead.
uint64_t BytesPerDeadByte(uint64_t room) { return room < kRoomToWait ? 16 : 8; }

// By segment: the first key of the log that counts.
using LogBeginnings = std::map<SegmentId, std::string>;

LogBeginnings BeginningsOf(const std::vector<SegmentState>& states) {
  LogBeginnings beginnings;
  for (const SegmentState& state : states) {
    const SegmentId id = state.segment;
    beginnings[id] = state.is_dropped ? SegmentEndKey(id) : LogKey(id, state.first_position);
  }
  return beginnings;
}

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

// As SkipKeys. The log of an unknown segment is kept.
std::optional<std::string> SkipDeadLog(const LogBeginnings& beginnings, const rocksdb::Slice& key) {
  const auto found = beginnings.find(SegmentOfKey(key));
  if (found == beginnings.end() || AsView(key) >= found->second) return std::nullopt;
  return found->second;
}

// As SkipKeys, for this key alone.
std::optional<std::string> SkipKeyIf(bool is_dead, const rocksdb::Slice& key) {
  if (!is_dead) return std::nullopt;
  return key.ToString() + '\0';
}

// A key that cannot be read is kept.
bool IsDeleted(const SpaceReclaimer::Store& store, const rocksdb::Slice& key,
               rocksdb::ReadTier tier) {
  rocksdb::ReadOptions how;
  how.read_tier = tier;
  rocksdb::PinnableSlice value;
  return store.db->Get(how, store.pages, key, &value).IsNotFound();
}

// Other errors reach the store's listener, as those of any compaction do.
bool MayPassLater(const rocksdb::Status& status) {
  const bool has_moved = status.IsAborted() || status.IsInvalidArgument();
  return has_moved || status.IsCompactionTooLarge() || IsOutOfSpace(status);
}

}  // namespace

SpaceReclaimer::SpaceReclaimer(Store store)
    : store_(std::move(store)), replaced_bytes_(kAlwaysWorthReclaiming) {
  uint64_t collected = 0;
  for (const SegmentState& state : store_.states()) {
    if (state.is_dropped || state.log_start == Lsn()) continue;
    const SegmentId id = state.segment;
    collected += BytesInTables(store_.db, store_.log, id, LogKey(id, state.first_position));
  }
  // Nothing tells any more whether that log belonged to erased pages.
  has_erased_ = collected >= kLeastWorthReclaiming;
  task_.Start("space-reclaimer", [this] { return Step(); });
}

void SpaceReclaimer::SegmentDropped(SegmentId segment) {
  NoteEmptied(segment, PageNo(0), PageNo(UINT64_MAX));
  store_.room->ReleaseLogsSoon();
  task_.WakeNow();
}

// Pages that are erased before their first round have no version to drop, but their log has space.
void SpaceReclaimer::LogCollected() {
  const bool is_erasure = has_zeros_.exchange(false);
  if (is_erasure) is_erasing_ = true;
  if (is_erasure || store_.room->left() < kRoomToWait) task_.WakeNow();
}

void SpaceReclaimer::PageErased(SegmentId segment, PageNo page, const page::PageImage& zeros) {
  has_zeros_ = true;
  erased_bytes_ += zeros.bytes.size();
  const std::lock_guard lock(mutex_);
  Erasure& erasure = erasures_.try_emplace(segment, Erasure{page, page}).first->second;
  erasure = {std::min(erasure.first, page), std::max(erasure.last, page),
             erasure.bytes + zeros.bytes.size()};
}

void SpaceReclaimer::VersionsReplaced(SegmentId segment, uint64_t bytes) {
  replaced_bytes_ += bytes;
  quiet_steps_ = 0;
  // Erased pages among many that were written again wait for a compaction, as those do.
  const uint64_t least =
      std::max(store_.room->left() < kRoomToWait ? 0 : bytes / 2, kLeastWorthRewriting);
  std::unique_lock lock(mutex_);
  const auto found = erasures_.find(segment);
  const bool is_erasure = found != erasures_.end() && found->second.bytes >= least;
  if (is_erasure) {
    const Erasure erasure = erasures_.extract(found).mapped();
    lock.unlock();
    NoteEmptied(segment, erasure.first, erasure.last);
    is_erasing_ = true;
  }
  if (is_erasure || store_.room->left() < kRoomForReplaced) task_.WakeNow();
}

void SpaceReclaimer::NoteEmptied(SegmentId segment, PageNo first, PageNo last) {
  const std::lock_guard lock(mutex_);
  auto& pages = emptied_.try_emplace(segment, first, last).first->second;
  pages = {std::min(pages.first, first), std::max(pages.second, last)};
}

void SpaceReclaimer::NoteDroppedSegments() {
  for (const SegmentState& state : store_.states()) {
    const SegmentId id = state.segment;
    if (state.is_dropped && BytesInTables(store_.db, store_.pages, id, SegmentEndKey(id)) > 0) {
      NoteEmptied(id, PageNo(0), PageNo(UINT64_MAX));
    }
  }
}

absl::Duration SpaceReclaimer::Step() {
  if (!task_.Sleep(kReclaimDelay)) return absl::InfiniteDuration();
  // Not even a flush is sure to fit.
  if (!store_.room->CheckUpkeep(0).ok()) return absl::ZeroDuration();
  if (!std::exchange(has_begun_, true)) NoteDroppedSegments();
  // When an erasure has ended, no later write may come to push the log of those pages out.
  const bool is_erasing = is_erasing_.exchange(false);
  const bool has_ended = has_erased_ && !is_erasing;
  if (has_ended) store_.room->ReleaseLogsSoon();
  const bool is_log_done = ReclaimLog(/*takes_all=*/has_ended);
  has_erased_ = is_erasing || (has_ended && !is_log_done);

  std::unique_lock lock(mutex_);
  const Emptied emptied = std::exchange(emptied_, {});
  lock.unlock();
  // A VACUUM replaces as many pages as it erases, and the space of both must return.
  const uint64_t erased = erased_bytes_;
  const bool has_shrunk = erased >= BytesWorthReclaiming(store_.db, store_.pages);
  const bool takes_all = has_shrunk && ++quiet_steps_ > kStepsToRest;
  const bool are_pages_done = ReclaimPages(emptied, takes_all, is_erasing);
  if (are_pages_done && takes_all) erased_bytes_ -= erased;
  if (!are_pages_done) {
    for (const auto& [segment, pages] : emptied) NoteEmptied(segment, pages.first, pages.second);
  }
  has_earlier_erasures_ &= !are_pages_done;
  const bool is_done =
      is_log_done && are_pages_done && !has_erased_ && !has_shrunk && postponed_.empty();
  return is_done ? absl::InfiniteDuration() : absl::ZeroDuration();
}

bool SpaceReclaimer::ReclaimPages(const Emptied& emptied, bool takes_all, bool is_erasing) {
  const uint64_t replaced = replaced_bytes_;
  const bool wants_space = (takes_all || store_.room->left() < kRoomForReplaced) &&
                           replaced >= BytesWorthReclaiming(store_.db, store_.pages);
  const bool is_everywhere = wants_space || has_earlier_erasures_;
  if (emptied.empty() && postponed_.empty() && !is_everywhere) return true;
  std::map<std::string, std::string> first_keys;  // by the last key of each range
  for (const auto& [segment, pages] : emptied) {
    first_keys[PageKey(segment, pages.second, Lsn())] =
        PageKey(segment, pages.first, Lsn(UINT64_MAX));
  }
  const auto is_emptied = [&first_keys](const std::string& smallest, const std::string& largest) {
    const auto range = first_keys.lower_bound(smallest);
    return range != first_keys.end() && range->second <= largest;
  };
  const auto is_suspect = [&](const rocksdb::SstFileMetaData& file) {
    return postponed_.contains(file.name) || is_emptied(file.smallestkey, file.largestkey);
  };
  // While there is space, only erasures make a table worth it. Compactions drop the rest for less.
  Shift shift(store_.scheduler);
  const SkipKeys counted = [&](const rocksdb::Slice& key) {
    shift.Yield();
    const std::optional<page::PageImage> newer = store_.replaced->FindReplacement(key);
    return SkipKeyIf(newer.has_value() ? wants_space || page::IsBlank(newer->bytes)
                                       : IsDeleted(store_, key, rocksdb::kReadAllTier),
                     key);
  };
  std::vector<Table> tables = FindTables(store_.pages, {is_everywhere, is_suspect}, counted);
  // An erasure passes through a table in several rounds. A rewrite after each would copy the pages
  // that the next one erases.
  const bool may_wait = store_.room->left() >= kRoomToWait;
  std::map<std::string, int> postponed;
  std::erase_if(tables, [&](const Table& table) {
    const auto before = postponed_.find(table.name.file);
    int steps = before != postponed_.end() ? before->second - 1 : 0;
    if (is_erasing && is_emptied(table.smallest_key, table.largest_key)) steps = kStepsToRest;
    const bool waits = may_wait && steps > 0 && table.dead_bytes < table.bytes - table.bytes / 8;
    if (waits) postponed[table.name.file] = steps;
    return waits;
  });
  // Deletions of versions are in no write-ahead log. One that a crash could undo must remove
  // nothing, because the version that replaces it could be undone too.
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;
  if (!tables.empty() && !store_.db->Flush(flush, store_.pages).ok()) return false;
  bool is_done = true;
  for (const Table& table : tables) is_done &= RewritePages(table);
  if (is_done && wants_space) replaced_bytes_ -= replaced;
  if (!is_done) postponed.merge(postponed_);
  postponed_ = std::move(postponed);
  return is_done;
}

bool SpaceReclaimer::RewritePages(const Table& table) {
  using enum ReplacedVersions::Walk::Verdict;
  ReplacedVersions::Walk walk(store_.replaced, table.largest_key);
  return Rewrite(store_.pages, table, [&](const rocksdb::Slice& key) {
    const auto verdict = walk.Judge(key);
    return SkipKeyIf(verdict == kReplaced ||
                         (verdict == kUnknown && IsDeleted(store_, key, rocksdb::kPersistedTier)),
                     key);
  });
}

bool SpaceReclaimer::ReclaimLog(bool takes_all) {
  const std::vector<SegmentState> states = store_.states();
  std::optional<LogBeginnings> beginnings = BeginningsOf(states);
  uint64_t dropped = 0, dead = 0;
  for (const SegmentState& state : states) {
    const SegmentId id = state.segment;
    const uint64_t bytes = BytesInTables(store_.db, store_.log, id, beginnings->at(id));
    dead += bytes;
    if (state.is_dropped) dropped += bytes;
  }
  takes_all |= store_.room->left() < std::min(4 * dead, kRoomToWait);
  if ((takes_all ? dead : dropped) < BytesWorthReclaiming(store_.db, store_.log)) return true;
  // The states are read again when a rewrite has its input. A segment that is made again later has
  // no batch in that, so nothing of it is taken for dropped.
  const SkipKeys skip = [this, &beginnings](const rocksdb::Slice& key) {
    if (!beginnings.has_value()) beginnings = BeginningsOf(store_.states());
    return SkipDeadLog(*beginnings, key);
  };
  const auto any = [](const rocksdb::SstFileMetaData& /*file*/) { return true; };
  bool is_done = true;
  for (const Table& table : FindTables(store_.log, {.is_suspect = any}, skip)) {
    beginnings.reset();
    is_done &= Rewrite(store_.log, table, skip);
  }
  store_.log_rewritten();
  return is_done;
}

std::vector<SpaceReclaimer::Table> SpaceReclaimer::FindTables(rocksdb::ColumnFamilyHandle* family,
                                                              const Search& search,
                                                              const SkipKeys& skip) const {
  rocksdb::ColumnFamilyMetaData listed;
  store_.db->GetColumnFamilyMetaData(family, &listed);
  rocksdb::TablePropertiesCollection properties;
  if (!store_.db->GetPropertiesOfAllTables(family, &properties).ok()) return {};
  const uint64_t bytes_per_dead_byte = BytesPerDeadByte(store_.room->left());
  std::vector<Table> tables;
  for (const rocksdb::LevelMetaData& level : listed.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const bool is_suspect = search.is_suspect(file);
      if (task_.is_stopping() || (!is_suspect && !search.is_everywhere)) continue;
      // A table that has gone meanwhile is listed too: its rewrite fails, and the search repeats.
      const auto found = properties.find(file.db_path + file.name);
      const std::optional<uint64_t> dead =
          found == properties.end() ? std::nullopt : EstimateSkippedBytes(*found->second, skip);
      const uint64_t wanted = std::max(file.size / bytes_per_dead_byte, kLeastWorthRewriting);
      if (dead.has_value() ? *dead < wanted : !is_suspect) continue;
      tables.push_back({{file.name, level.level},
                        file.smallestkey,
                        file.largestkey,
                        file.size,
                        dead.value_or(0)});
    }
  }
  std::ranges::sort(tables, {}, [](const Table& table) { return table.bytes - table.dead_bytes; });
  return tables;
}

bool SpaceReclaimer::Rewrite(rocksdb::ColumnFamilyHandle* family, const Table& table,
                             const SkipKeys& skip) {
  if (task_.is_stopping()) return false;
  Shift shift(store_.scheduler);
  // The samples may miss some of what stays.
  const uint64_t written = table.bytes - table.dead_bytes + table.bytes / 8;
  const rocksdb::Status status = RewriteTable(store_.db, family, table.name, skip, [this, written] {
    uint64_t others = 0;
    store_.db->GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &others);
    return others == 0 && store_.room->CheckUpkeep(written).ok();
  });
  shift.Rest();
  return !MayPassLater(status);
}

}  // namespace sextant::storage
