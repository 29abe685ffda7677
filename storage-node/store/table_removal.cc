// See table_removal.h.
#include "storage-node/store/table_removal.h"

#include <functional>
#include <memory>
#include <vector>

#include "rocksdb/compaction_filter.h"
#include "rocksdb/convenience.h"
#include "rocksdb/sst_file_manager.h"
#include "storage-node/store/disk_room.h"

namespace sextant::storage {
namespace {

// Set while this thread removes a table, and called once the compaction has begun. CompactFiles
// works on the thread of its caller, so every other compaction keeps all keys.
thread_local const std::function<void()>* removal_began = nullptr;

// Skips from the first key to beyond the last, which leaves no tombstones.
class SkipAllKeys final : public rocksdb::CompactionFilter {
 public:
  const char* Name() const override { return "sextant.SkipAllKeys"; }
  Decision FilterV2(int /*level*/, const rocksdb::Slice& key, ValueType /*type*/,
                    const rocksdb::Slice& /*value*/, std::string* /*new_value*/,
                    std::string* skip_until) const override {
    skip_until->assign(key.size() + 1, '\xff');
    return Decision::kRemoveAndSkipUntil;
  }
};

class TableRemovalFilters final : public rocksdb::CompactionFilterFactory {
 public:
  const char* Name() const override { return "sextant.TableRemoval"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& /*context*/) override {
    if (removal_began == nullptr) return nullptr;
    (*removal_began)();
    return std::make_unique<SkipAllKeys>();
  }
};

rocksdb::Status CompactToNothing(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                 const std::string& table, const std::function<void()>& began) {
  std::vector<std::string> written;
  removal_began = &began;
  // Into a deeper level, RocksDB would add the tables that overlap this one.
  rocksdb::Status status =
      db->CompactFiles({}, family, {table}, /*output_level=*/0, /*output_path_id=*/-1, &written);
  removal_began = nullptr;
  if (!status.ok() || written.empty()) return status;
  return rocksdb::Status::Aborted("a snapshot keeps the table's tombstones");
}

}  // namespace

void AllowTableRemoval(rocksdb::ColumnFamilyOptions* family) {
  family->compaction_filter_factory = std::make_shared<TableRemovalFilters>();
  family->periodic_compaction_seconds = 0;  // a filter would switch them on
}

rocksdb::Status RemoveOldestTable(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                  const std::string& table) {
  rocksdb::Status status = CompactToNothing(db, family, table, [] {});
  if (!status.IsCompactionTooLarge()) return status;
  // On a full disk RocksDB puts off every compaction. This one needs no space, so the limit is
  // lifted until it has begun.
  const std::shared_ptr<rocksdb::SstFileManager> space = db->GetDBOptions().sst_file_manager;
  const auto limit = [&space] { space->SetCompactionBufferSize(kCompactionBufferBytes); };
  space->SetCompactionBufferSize(0);
  status = CompactToNothing(db, family, table, limit);
  limit();
  return status;
}

void AllowEmptying(rocksdb::ColumnFamilyOptions* family) {
  family->disable_auto_compactions = true;
  family->compaction_style = rocksdb::kCompactionStyleFIFO;
  family->compaction_options_fifo.max_table_files_size = 1;
}

rocksdb::Status RemoveAllTables(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::Status deeper = rocksdb::DeleteFilesInRange(db, family, nullptr, nullptr);
  if (!deeper.ok()) return deeper;
  return db->CompactRange({}, family, nullptr, nullptr);
}

}  // namespace sextant::storage
