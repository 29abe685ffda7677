// See rocksdb_options.h.
#include "storage-node/store/rocksdb_options.h"

#include <spdlog/spdlog.h>

#include <array>
#include <cstdarg>
#include <cstdio>
#include <mutex>
#include <utility>

#include "rocksdb/cache.h"
#include "rocksdb/env.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/rate_limiter.h"
#include "rocksdb/slice_transform.h"
#include "rocksdb/table.h"
#include "storage-node/store/store_codec.h"
#include "storage-node/store/table_removal.h"
#include "storage-node/store/table_samples.h"

namespace sextant::storage {
namespace {

// Few shards, because each must hold several batches of the log, which are up to 256 KiB large.
constexpr int kCacheShardBits = 3;
constexpr uint64_t kSmallMemtableBytes = 4ull << 20;

// RocksDB's own logger writes a file beside the tables, and aborts if that has met a full disk. The
// errors that matter also reach the store as statuses.
class ForwardingLogger final : public rocksdb::Logger {
 public:
  ForwardingLogger() : Logger(rocksdb::InfoLogLevel::WARN_LEVEL) {}

  using Logger::Logv;
  void LogHeader(const char* /*format*/, va_list /*arguments*/) override {}
  void Logv(const char* format, va_list arguments) override {
    std::array<char, 1024> line{};
    std::vsnprintf(line.data(), line.size(), format, arguments);
    spdlog::debug("rocksdb: {}", line.data());
  }
};

// RocksDB asks before each write of a compaction, which is where the compaction takes its rests.
// Flushes have a higher priority, and so has a compaction once writes are about to wait for it.
class CompactionPacer final : public rocksdb::RateLimiter {
 public:
  explicit CompactionPacer(std::shared_ptr<Scheduler> scheduler)
      : scheduler_(std::move(scheduler)), shift_(scheduler_.get(), Patience::kHigh) {}

  using RateLimiter::Request;
  void Request(int64_t /*bytes*/, rocksdb::Env::IOPriority priority,
               rocksdb::Statistics* /*statistics*/) override {
    if (priority != rocksdb::Env::IO_LOW) return;
    const std::lock_guard lock(mutex_);
    shift_.Yield();
  }
  void SetBytesPerSecond(int64_t /*rate*/) override {}
  int64_t GetSingleBurstBytes() const override { return 1 << 20; }
  int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority /*priority*/) const override { return 0; }
  int64_t GetTotalRequests(rocksdb::Env::IOPriority /*priority*/) const override { return 0; }
  // With 0, RocksDB keeps its own default for the rate of delayed writes.
  int64_t GetBytesPerSecond() const override { return 0; }

 private:
  const std::shared_ptr<Scheduler> scheduler_;
  std::mutex mutex_;  // compactions share one shift, and rest together
  Shift shift_;
};

rocksdb::BlockBasedTableOptions TableOptions(const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.format_version = 5;
  table.block_size = 16 << 10;
  table.cache_index_and_filter_blocks = true;  // within the bound of the cache
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // The index names the last key of each block, so that the end of a damaged block can be found.
  table.index_shortening = rocksdb::BlockBasedTableOptions::IndexShorteningMode::kNoShortening;
  return table;
}

rocksdb::ColumnFamilyOptions FamilyOptions(uint64_t memtable_bytes,
                                           const rocksdb::BlockBasedTableOptions& table) {
  rocksdb::ColumnFamilyOptions family;
  family.write_buffer_size = memtable_bytes;
  family.max_write_buffer_number = 3;
  family.compression = rocksdb::kLZ4Compression;
  family.level_compaction_dynamic_level_bytes = true;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return family;
}

}  // namespace

rocksdb::DBOptions DatabaseOptions(const RocksDbStoreOptions& options, bool create,
                                   std::shared_ptr<rocksdb::EventListener> listener) {
  rocksdb::DBOptions db;
  if (options.env != nullptr) db.env = options.env;
  db.create_if_missing = create;
  db.create_missing_column_families = create;
  db.paranoid_checks = true;
  // Not the default kPointInTimeRecovery: that stops at a damaged record and forgets what was
  // acknowledged after it. This mode forgives a torn tail only, and refuses to open on damage.
  db.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  db.track_and_verify_wals_in_manifest = true;
  // That mode cannot tell a recycled file's old records from damage.
  db.recycle_log_file_num = 0;
  db.max_total_wal_size = options.max_wal_bytes;
  // Each new write-ahead log would take a memtable's size at once, which DiskRoom does not count.
  db.allow_fallocate = false;
  // No second try after a failed write or sync: the process ends.
  db.max_bgerror_resume_count = 0;
  db.listeners.push_back(std::move(listener));
  db.max_background_jobs = 2;
  db.compaction_readahead_size = 256 << 10;  // Each version would otherwise be a read of its own.
  db.rate_limiter = std::make_shared<CompactionPacer>(options.scheduler);
  db.bytes_per_sync = 1 << 20;  // spreads the write-back of flushes; commits sync beside it
  db.info_log = std::make_shared<ForwardingLogger>();
  db.info_log_level = db.info_log->GetInfoLogLevel();
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  return db;
}

void AllowRewrittenLogs(rocksdb::DBOptions* db) {
  db->track_and_verify_wals_in_manifest = false;  // a file may be missing or cut short
}

void OpenWithoutFlush(uint64_t log_bytes, rocksdb::DBOptions* db,
                      std::vector<rocksdb::ColumnFamilyDescriptor>* families) {
  db->avoid_flush_during_recovery = true;
  // A buffer that is full is flushed all the same. Small entries take more of it than of the log.
  const uint64_t in_memory = 4 * log_bytes;
  db->max_total_wal_size += in_memory;
  for (rocksdb::ColumnFamilyDescriptor& family : *families) {
    if (family.name != kPagesName) family.options.write_buffer_size += in_memory;
  }
}

void OpenWhatCanBeRead(rocksdb::DBOptions* db) {
  AllowRewrittenLogs(db);
  db->paranoid_checks = false;
}

std::vector<rocksdb::ColumnFamilyDescriptor> Families(const RocksDbStoreOptions& options) {
  const auto cache = rocksdb::NewLRUCache(options.block_cache_bytes, kCacheShardBits);
  const rocksdb::BlockBasedTableOptions table = TableOptions(cache);
  const auto small = FamilyOptions(kSmallMemtableBytes, table);
  // Tables of the log go as they are. Only of a very long log are they merged, when log_tables.h
  // says so.
  constexpr int kLogTables = 64;
  rocksdb::BlockBasedTableOptions log_table = table;
  log_table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
  auto log = FamilyOptions(options.log_memtable_bytes, log_table);
  log.disable_auto_compactions = true;
  AllowTableRemoval(&log);
  SampleTables(&log);
  log.level0_file_num_compaction_trigger = kLogTables;
  log.level0_slowdown_writes_trigger = 2 * kLogTables;
  log.level0_stop_writes_trigger = 3 * kLogTables;
  log.max_bytes_for_level_base = kLogTables * options.log_memtable_bytes;
  // Reads look for the newest version of one page: files without that page are skipped by its
  // prefix.
  rocksdb::BlockBasedTableOptions page_table = table;
  page_table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
  page_table.whole_key_filtering = false;
  page_table.block_size = 512;  // every version is its own block: damage to one is damage to one
  // The indexes of a full node outgrow the cache. A read then loads 4 KiB of one, and not all of
  // it.
  page_table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  page_table.partition_filters = true;
  auto pages = FamilyOptions(options.page_memtable_bytes, page_table);
  pages.prefix_extractor.reset(rocksdb::NewFixedPrefixTransform(kPagePrefixBytes));
  pages.memtable_prefix_bloom_size_ratio = 0.05;
  // Below this size, each compaction of flushed tables rewrites all that lies between their pages.
  pages.max_bytes_for_level_base = 128 << 20;
  pages.level0_file_num_compaction_trigger = kMergedPageTables;
  AllowTableRemoval(&pages);
  SampleTables(&pages);
  return {{rocksdb::kDefaultColumnFamilyName, small},
          {"meta", small},
          {"high_water", small},
          {"log", log},
          {kPagesName, pages}};
}

}  // namespace sextant::storage
