// RocksDbStore: the SegmentStore of a real storage node, one RocksDB per data directory.
//
// Column families: log (batches), high_water, meta (segment states), pages (versions, written
// without the write-ahead log: while the redo log is kept they can be made again). One Commit is
// one WriteBatch and one sync, unless the journal in front of it takes it (journal/journal.h).
// Keys, values and options: docs/design/formats.md, "Storage node directory".
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage-node/scheduler/scheduler.h"
#include "storage-node/store/journal/journal_options.h"
#include "storage-node/store/segment_store.h"

namespace rocksdb {
class Env;
}

namespace sextant::storage {

class FreeSpace;

struct RocksDbStoreOptions {
  std::string directory;
  std::string node;  // the directory must be this node's
  std::string zone;
  std::vector<std::string> former_zones;  // as in DirectoryOwner
  uint64_t block_cache_bytes = 64ull << 20;
  uint64_t log_memtable_bytes = 32ull << 20;  // up to three of them, of each kind
  uint64_t page_memtable_bytes = 16ull << 20;
  uint64_t max_wal_bytes = 256ull << 20;  // beyond this the oldest memtables are flushed
  // Commit is refused (RESOURCE_EXHAUSTED) when less than this would be left: room for the work
  // that must not fail, flushing memtables and compaction.
  uint64_t disk_reserve_bytes = 64ull << 20;
  uint64_t max_journal_bytes = 4ull << 30;  // 0: every commit goes to RocksDB
  std::shared_ptr<JournalCounters> journal_counters = std::make_shared<JournalCounters>();
  // The node's own, which paces compactions and the store's other background work.
  std::shared_ptr<Scheduler> scheduler = std::make_shared<Scheduler>();

  rocksdb::Env* env = nullptr;            // null: the default one. Tests inject faults here.
  std::function<uint64_t()> free_bytes;   // empty: ask the file system
  std::shared_ptr<FreeSpace> free_space;  // null: the store has its own, which knows of no quota
  // Told once, on any thread, of the first failed write or sync, in the background too. The process
  // should end there: RocksDB may let whoever waits for it wait for ever. Empty: the next write
  // tells.
  std::function<void(const absl::Status&)> on_error;
};

// Opens or makes the directory. FAILED_PRECONDITION: the directory is somebody else's, nothing was
// touched. UNAVAILABLE: in use by another process, or an I/O error. DATA_LOSS: its files are
// too damaged
// to be opened. Lesser damage is logged, and is told by the high-water marks (witness.h).
absl::StatusOr<std::unique_ptr<SegmentStore>> OpenRocksDbStore(const RocksDbStoreOptions& options);

}  // namespace sextant::storage
