// See space_reclaimer.h.
//
// One rule decides whether a table is worth a rewrite: a share of its bytes is dead (FindTables).
// Each table carries a sample of its keys, so that share is estimated without reading the table.
// One that an earlier release wrote has none, and is rewritten if a drop or an erasure touches it.
// All other state only says when and where to look, because a search costs a lookup for each
// sampled key. The store reports drops and erasures, and a step searches the tables that they
// touch.
//
// A page version that a newer one with content has replaced is dead too, but the load that
// replaces pages also drives compactions, which drop it at no extra cost. Such a version counts
// only if no compaction will come in time: space is short, or the database has shrunk and rests.
//
// Invariants:
// - A rewrite drops only keys that stay dead after a crash. A key that cannot be judged is kept.
// - The reports are hints in memory. After a start, dropped segments and erased pages are found
//   again from the segments' states and the tables. Replaced versions wait for a compaction then.
// - A rewrite begins only while its result fits the space for background work, and no compaction
//   runs that could need the same space.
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

// A step waits this long, so that one search covers several drops or rounds of collection.
constexpr absl::Duration kReclaimDelay = absl::Seconds(2);
// After this many steps without a round of collection, no compaction is to be expected either.
constexpr int kStepsToRest = 5;
// All tables of a family are searched when this share of it may be dead, within these bounds.
constexpr uint64_t kBytesPerReclaimedByte = 16;
constexpr uint64_t kLeastWorthReclaiming = 1 << 20, kAlwaysWorthReclaiming = 64 << 20;
constexpr uint64_t kLeastWorthRewriting = 256 << 10;  // of one table
// With more free space than this, copying less matters more than getting space back early.
constexpr uint64_t kRoomToWait = 1ull << 30;
// With more free space than this, replaced page versions wait for RocksDB's compactions.
constexpr uint64_t kRoomForReplaced = 256ull << 20;

// A rewrite copies at most 7 bytes for each one that it frees, or 15 while space is short.
bool IsWorthRewriting(uint64_t dead_bytes, uint64_t table_bytes, uint64_t room) {
  return dead_bytes >= std::max(table_bytes / (room < kRoomToWait ? 16 : 8), kLeastWorthRewriting);
}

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
  // After a start, nothing tells whether that log belonged to erased pages, so assume that it did.
  has_erased_ = collected >= kLeastWorthReclaiming;
  task_.Start("space-reclaimer", [this] { return Step(); });
}

void SpaceReclaimer::SegmentDropped(SegmentId segment) {
  Extend(&emptied_, segment, PageNo(0), PageNo(UINT64_MAX));
  store_.room->ReleaseLogsSoon();  // RocksDB's write-ahead logs may still have its batches.
  task_.WakeNow();
}

// A page that is erased before collection has ever stored it has no version to drop, but its log
// takes space.
void SpaceReclaimer::LogCollected() {
  const bool is_erasure = has_zeros_.exchange(false);
  if (is_erasure) is_erasing_ = true;
  if (is_erasure || store_.room->left() < kRoomToWait) task_.WakeNow();
}

void SpaceReclaimer::PageErased(SegmentId segment, PageNo page, const page::PageImage& zeros) {
  has_zeros_ = true;
  erased_bytes_ += zeros.bytes.size();
  Extend(&zeroed_, segment, page, page);
}

// The older versions of erased pages are dead only now, so an earlier search would find nothing.
void SpaceReclaimer::VersionsReplaced(SegmentId segment, uint64_t bytes) {
  replaced_bytes_ += bytes;
  quiet_steps_ = 0;
  std::unique_lock lock(mutex_);
  const auto zeroed = zeroed_.extract(segment);
  lock.unlock();
  if (zeroed) {
    Extend(&emptied_, segment, zeroed.mapped().first, zeroed.mapped().second);
    is_erasing_ = true;
  }
  if (zeroed || store_.room->left() < kRoomForReplaced) task_.WakeNow();
}

void SpaceReclaimer::Extend(Emptied* ranges, SegmentId segment, PageNo first, PageNo last) {
  const std::lock_guard lock(mutex_);
  auto& pages = ranges->try_emplace(segment, first, last).first->second;
  pages = {std::min(pages.first, first), std::max(pages.second, last)};
}

void SpaceReclaimer::NoteDroppedSegments() {
  for (const SegmentState& state : store_.states()) {
    const SegmentId id = state.segment;
    if (state.is_dropped && BytesInTables(store_.db, store_.pages, id, SegmentEndKey(id)) > 0) {
      Extend(&emptied_, id, PageNo(0), PageNo(UINT64_MAX));
    }
  }
}

// Steps follow each other while work remains. Otherwise the thread sleeps until the next report.
absl::Duration SpaceReclaimer::Step() {
  if (!task_.Sleep(kReclaimDelay)) return absl::InfiniteDuration();
  // A rewrite of pages begins with a flush, and not even that is sure to fit now.
  if (!store_.room->CheckUpkeep(0).ok()) return absl::ZeroDuration();
  if (!std::exchange(has_begun_, true)) NoteDroppedSegments();
  // Collected log normally goes when newer log pushes its tables out. After an erasure no write may
  // come, so the first step in which nothing more was erased rewrites the log's tables too.
  const bool is_erasing = is_erasing_.exchange(false);
  const bool has_ended = has_erased_ && !is_erasing;
  if (has_ended) store_.room->ReleaseLogsSoon();
  const bool is_log_done = ReclaimLog(/*takes_all=*/has_ended);
  has_erased_ = is_erasing || (has_ended && !is_log_done);

  std::unique_lock lock(mutex_);
  const Emptied emptied = std::exchange(emptied_, {});
  lock.unlock();
  // A VACUUM replaces as many pages as it erases, and the space of both must return. So replaced
  // versions count once the database has shrunk noticeably, and collection has come to rest.
  const uint64_t erased = erased_bytes_;
  const bool has_shrunk = erased >= BytesWorthReclaiming(store_.db, store_.pages);
  const bool has_rested = has_shrunk && ++quiet_steps_ > kStepsToRest;
  const bool are_pages_done = ReclaimPages(emptied, has_rested, is_erasing);
  if (are_pages_done && has_rested) erased_bytes_ -= erased;
  if (!are_pages_done) {
    for (const auto& [segment, pages] : emptied)
      Extend(&emptied_, segment, pages.first, pages.second);
  }
  has_earlier_erasures_ &= !are_pages_done;
  const bool is_done =
      is_log_done && are_pages_done && !has_erased_ && !has_shrunk && postponed_.empty();
  return is_done ? absl::InfiniteDuration() : absl::ZeroDuration();
}

bool SpaceReclaimer::ReclaimPages(const Emptied& emptied, bool has_rested, bool is_erasing) {
  const uint64_t replaced = replaced_bytes_;
  const bool counts_replaced = (has_rested || store_.room->left() < kRoomForReplaced) &&
                               replaced >= BytesWorthReclaiming(store_.db, store_.pages);
  // Replaced versions can be in any table, and so can the erasures of before the start.
  const bool is_everywhere = counts_replaced || has_earlier_erasures_;
  if (emptied.empty() && postponed_.empty() && !is_everywhere) return true;
  // The keys of a page run from its newest version to its oldest.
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
  // A sampled version is dead if zeros have replaced it, or if it is deleted, as those of a dropped
  // segment are. The search yields to commits between its lookups.
  Shift shift(store_.scheduler);
  const SkipKeys counted = [&](const rocksdb::Slice& key) {
    shift.Yield();
    const std::optional<page::PageImage> newer = store_.replaced->FindReplacement(key);
    return SkipKeyIf(newer.has_value() ? counts_replaced || page::IsBlank(newer->bytes)
                                       : IsDeleted(store_, key, rocksdb::kReadAllTier),
                     key);
  };
  std::vector<Table> tables = FindTables(store_.pages, {is_everywhere, is_suspect}, counted);
  // An erasure passes through a table in several rounds. A rewrite after each would copy the pages
  // that the next one erases. So a table waits until it is nearly all dead, or until no round has
  // touched it for kStepsToRest steps.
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
  if (is_done && counts_replaced) replaced_bytes_ -= replaced;
  if (!is_done) postponed.merge(postponed_);
  postponed_ = std::move(postponed);
  return is_done;
}

// A rewrite copies the table anyway, so it drops all replaced versions, whether they counted or
// not.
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

// The log of a dropped segment always counts. Collected log counts after an erasure (`takes_all`),
// or when it is more than a quarter of the free space on a short disk.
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
  // The states are read again once a rewrite has fixed its input. A dropped segment that is created
  // again after that has no new batch in this table, so none is taken for dropped.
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
  const uint64_t room = store_.room->left();
  std::vector<Table> tables;
  for (const rocksdb::LevelMetaData& level : listed.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const bool is_suspect = search.is_suspect(file);
      if (task_.is_stopping() || (!is_suspect && !search.is_everywhere)) continue;
      // A suspect table that has gone meanwhile is listed: its rewrite fails, and the search
      // repeats.
      const auto found = properties.find(file.db_path + file.name);
      const std::optional<uint64_t> dead =
          found == properties.end() ? std::nullopt : EstimateSkippedBytes(*found->second, skip);
      if (dead.has_value() ? !IsWorthRewriting(*dead, file.size, room) : !is_suspect) continue;
      tables.push_back({{file.name, level.level},
                        file.smallestkey,
                        file.largestkey,
                        file.size,
                        dead.value_or(0)});
    }
  }
  // On a full disk, the space that a cheap rewrite frees lets the next one fit.
  std::ranges::sort(tables, {}, [](const Table& table) { return table.bytes - table.dead_bytes; });
  return tables;
}

bool SpaceReclaimer::Rewrite(rocksdb::ColumnFamilyHandle* family, const Table& table,
                             const SkipKeys& skip) {
  if (task_.is_stopping()) return false;
  Shift shift(store_.scheduler);
  // The estimate of dead bytes comes from samples, so the result gets a margin.
  const uint64_t written = table.bytes - table.dead_bytes + table.bytes / 8;
  const rocksdb::Status status = RewriteTable(store_.db, family, table.name, skip, [this, written] {
    uint64_t others = 0;
    store_.db->GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &others);
    return others == 0 && store_.room->CheckUpkeep(written).ok();
  });
  shift.Rest();  // The scheduler pauses background work in proportion to the time that it took.
  return !MayPassLater(status);
}

}  // namespace sextant::storage
