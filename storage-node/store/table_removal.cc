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

struct Removal {
  SkipKeys skip;
  std::function<void()> began;  // called once the compaction has begun
};

// Set while this thread removes keys. CompactFiles works on the thread of its caller, so no
// other compaction sees it.
thread_local const Removal* current_removal = nullptr;

// Skipping leaves no tombstones.
class SkipFilter final : public rocksdb::CompactionFilter {
 public:
  explicit SkipFilter(SkipKeys skip) : skip_(std::move(skip)) {}
  const char* Name() const override { return "sextant.SkipKeys"; }
  Decision FilterV2(int /*level*/, const rocksdb::Slice& key, ValueType /*type*/,
                    const rocksdb::Slice& /*value*/, std::string* /*new_value*/,
                    std::string* skip_until) const override {
    std::optional<std::string> next = skip_(key);
    if (!next.has_value()) return Decision::kKeep;
    *skip_until = *std::move(next);
    return Decision::kRemoveAndSkipUntil;
  }

 private:
  const SkipKeys skip_;
};

class TableRemovalFilters final : public rocksdb::CompactionFilterFactory {
 public:
  explicit TableRemovalFilters(std::shared_ptr<CompactionFilterFactory> usual)
      : usual_(std::move(usual)) {}
  const char* Name() const override { return "sextant.TableRemoval"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override {
    if (current_removal == nullptr)
      return usual_ ? usual_->CreateCompactionFilter(context) : nullptr;
    current_removal->began();
    return std::make_unique<SkipFilter>(current_removal->skip);
  }

 private:
  const std::shared_ptr<CompactionFilterFactory> usual_;
};

rocksdb::Status CompactTable(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                             const TableName& table, const Removal& removal,
                             std::vector<std::string>* written) {
  rocksdb::CompactionOptions how;
  how.compression = rocksdb::kDisableCompressionOption;  // which means the family's
  current_removal = &removal;
  // Into a deeper level, RocksDB would add the tables that overlap this one.
  rocksdb::Status status =
      db->CompactFiles(how, family, {table.file}, table.level, /*output_path_id=*/-1, written);
  current_removal = nullptr;
  return status;
}

// On a full disk RocksDB puts off every compaction. If what this one writes fits, the limit is
// lifted until it has begun.
rocksdb::Status CompactIfItFits(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                const TableName& table, const SkipKeys& skip,
                                const std::function<bool()>& fits,
                                std::vector<std::string>* written) {
  rocksdb::Status status = CompactTable(db, family, table, {skip, [] {}}, written);
  if (!status.IsCompactionTooLarge() || !fits()) return status;
  const std::shared_ptr<rocksdb::SstFileManager> space = db->GetDBOptions().sst_file_manager;
  const auto limit = [&space] { space->SetCompactionBufferSize(kCompactionBufferBytes); };
  space->SetCompactionBufferSize(0);
  status = CompactTable(db, family, table, {skip, limit}, written);
  limit();
  return status;
}

}  // namespace

void AllowTableRemoval(rocksdb::ColumnFamilyOptions* family,
                       std::shared_ptr<rocksdb::CompactionFilterFactory> usual) {
  family->compaction_filter_factory = std::make_shared<TableRemovalFilters>(std::move(usual));
  family->periodic_compaction_seconds = 0;  // a filter would switch them on
}

rocksdb::Status RemoveOldestTable(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                                  const std::string& table) {
  const auto beyond_all = [](const rocksdb::Slice& key) {
    return std::string(key.size() + 1, '\xff');
  };
  const auto needs_no_space = [] { return true; };
  std::vector<std::string> written;
  rocksdb::Status status =
      CompactIfItFits(db, family, {table}, beyond_all, needs_no_space, &written);
  if (!status.ok() || written.empty()) return status;
  return rocksdb::Status::Aborted("a snapshot keeps the table's tombstones");
}

rocksdb::Status RewriteTable(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                             const TableName& table, const SkipKeys& skip,
                             const std::function<bool()>& rest_fits) {
  return CompactIfItFits(db, family, table, skip, rest_fits, /*written=*/nullptr);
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
