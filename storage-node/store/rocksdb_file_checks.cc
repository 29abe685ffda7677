// See rocksdb_file_checks.h.
#include "storage-node/store/rocksdb_file_checks.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/base/text.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/sst_file_reader.h"
#include "rocksdb/table.h"
#include "storage-node/store/rocksdb_options.h"
#include "storage-node/store/uncached_file.h"
#include "storage-node/store/wal_salvage.h"

namespace sextant::storage {
namespace {

constexpr absl::Duration kSearchInterval = absl::Seconds(1);

std::set<uint64_t> LogNumbers(const std::set<std::string>& names) {
  std::set<uint64_t> numbers;
  for (const std::string& name : names) {
    if (name.ends_with(".log")) numbers.insert(std::strtoull(name.c_str(), nullptr, 10));
  }
  return numbers;
}

class FlushVerifier final : public rocksdb::EventListener {
 public:
  FlushVerifier(std::shared_ptr<RepairMark> mark, rocksdb::Env* env)
      : mark_(std::move(mark)), env_(env) {}

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& table) override {
    if (table.reason != rocksdb::TableFileCreationReason::kFlush || !table.status.ok() ||
        table.file_size == 0 || !table.cf_name.starts_with(kPagesName)) {
      return;
    }
    rocksdb::Options options;
    options.env = env_;
    const rocksdb::Status status = VerifyTable(options, table.file_path);
    if (status.ok()) return;
    spdlog::error("store: the new table {} cannot be read back from the disk: {}", table.file_path,
                  status.ToString());
    mark_->SetLostFlush();
  }

 private:
  const std::shared_ptr<RepairMark> mark_;
  rocksdb::Env* const env_;
};

}  // namespace

rocksdb::Status VerifyTable(rocksdb::Options options, const std::string& path) {
  // The store's block cache would stand in for the table's index.
  rocksdb::BlockBasedTableOptions table;
  // Only a reader that uses filters verifies their partitions.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  const auto verify = [&](bool is_direct) {
    options.use_direct_reads = is_direct;
    rocksdb::SstFileReader reader(options);
    const rocksdb::Status opened = reader.Open(path);
    return opened.ok() ? reader.VerifyChecksum() : opened;
  };
  const rocksdb::Status direct = verify(/*is_direct=*/true);
  return direct.ok() || IsDamage(direct) ? direct : verify(/*is_direct=*/false);
}

void VerifyFlushes(std::shared_ptr<RepairMark> mark, rocksdb::DBOptions* db) {
  db->listeners.push_back(std::make_shared<FlushVerifier>(std::move(mark), db->env));
}

RocksDbFileChecks::RocksDbFileChecks(Store store)
    : store_(std::move(store)), db_(store_.db), logs_(LogNumbers(ListFiles())) {
  const auto search = [this] {
    ReplaceMissingFiles();
    return kSearchInterval;
  };
  task_.Start("file-checks", search, kSearchInterval);
}

RocksDbFileChecks::~RocksDbFileChecks() {
  task_.Stop();
  ReplaceMissingFiles();
}

bool RocksDbFileChecks::IsErased() const {
  return db_->GetEnv()->FileExists(db_->GetName() + "/CURRENT").IsNotFound() &&
         db_->GetEnv()->FileExists(db_->GetName() + "/LOCK").IsNotFound();
}

std::set<std::string> RocksDbFileChecks::ListFiles() const {
  std::vector<std::string> names;
  if (!db_->GetEnv()->GetChildren(db_->GetName(), &names).ok()) return {};
  return {names.begin(), names.end()};
}

rocksdb::ColumnFamilyHandle* RocksDbFileChecks::FamilyOf(
    const rocksdb::LiveFileMetaData& table) const {
  return *std::ranges::find(store_.families, table.column_family_name,
                            &rocksdb::ColumnFamilyHandle::GetName);
}

void RocksDbFileChecks::Written(const absl::Status& status) {
  if (!status.ok()) (void)store_.first_error->Set(status);
}

// After a flush RocksDB needs none of its write-ahead logs. It begins a new one only if the flush
// has something to write, which the deletion of an unused key ensures.
bool RocksDbFileChecks::SaveMemory(std::string_view why) {
  if (!store_.room->CheckUpkeep(0).ok()) return false;
  spdlog::error("store: {}; saving its content from memory", why);
  rocksdb::FlushOptions how;
  how.allow_write_stall = true;
  rocksdb::Status status = db_->Delete({}, "unused");
  if (status.ok()) status = db_->Flush(how, store_.families);
  Written(FromRocks(status, "flush in place of a write-ahead log"));
  return true;
}

void RocksDbFileChecks::ReplaceMissingFiles() {
  if (!store_.first_error->Get().ok() || IsErased()) return;
  Written(store_.witness->ReplaceMissing());
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_->GetLiveFilesMetaData(&tables);
  const std::set<std::string> names = ListFiles();
  if (names.empty()) return;
  SaveMissingLogs(names);
  RewriteMissingTables(tables, names);
}

// RocksDB raises the lowest number that it needs before it deletes a log.
void RocksDbFileChecks::SaveMissingLogs(const std::set<std::string>& names) {
  std::set<uint64_t> found = LogNumbers(names);
  uint64_t needed = 0;
  if (!db_->GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep, &needed)) return;
  const bool has_all = !found.empty() && std::includes(found.begin(), found.end(),
                                                       logs_.lower_bound(needed), logs_.end());
  if (has_all || SaveMemory(Text("a write-ahead log in ", db_->GetName(), " was deleted"))) {
    logs_ = std::move(found);
  }
}

void RocksDbFileChecks::RewriteMissingTables(const std::vector<rocksdb::LiveFileMetaData>& tables,
                                             const std::set<std::string>& names) {
  for (const rocksdb::LiveFileMetaData& table : tables) {
    if (names.contains(table.relative_filename)) continue;
    rocksdb::CompactionOptions how;
    how.compression = rocksdb::kDisableCompressionOption;  // that of the family
    const rocksdb::Status status =
        db_->CompactFiles(how, FamilyOf(table), {table.name}, table.level);
    // A compaction may have replaced it since it was listed. Otherwise the next search tries again.
    if (!status.ok()) continue;
    spdlog::error("store: table {}{} was deleted, and has been written again", table.db_path,
                  table.name);
  }
}

std::vector<FileCheck> RocksDbFileChecks::Plan() {
  std::vector<FileCheck> checks;
  checks.emplace_back([this] {
    if (!IsErased()) Written(store_.witness->ReplaceDamaged());
    return 0;
  });
  for (const std::string& name : ListFiles()) {
    if (!name.ends_with(".log")) continue;
    checks.emplace_back([this, path = Text(db_->GetName(), "/", name)] { return CheckLog(path); });
  }
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_->GetLiveFilesMetaData(&tables);
  for (const rocksdb::LiveFileMetaData& table : tables) {
    checks.emplace_back([this, table] { return CheckTable(table); });
  }
  return checks;
}

uint64_t RocksDbFileChecks::CheckLog(const std::string& path) {
  const absl::StatusOr<ReadableBytes> found = ReadAroundDamage(path);
  if (!found.ok()) return 0;
  const size_t damages = SalvageWal(found->bytes).damages;
  // The last record of a log that grows may have been read in part.
  uint64_t size = 0;
  const bool has_grown = db_->GetEnv()->GetFileSize(path, &size).ok() && size > found->bytes.size();
  if (!found->unreadable.empty() || damages > (has_grown ? 1 : 0)) {
    SaveMemory(Text("the write-ahead log ", path, " is damaged"));
  }
  return found->bytes.size();
}

uint64_t RocksDbFileChecks::CheckTable(const rocksdb::LiveFileMetaData& table) {
  const rocksdb::Status status =
      VerifyTable(db_->GetOptions(FamilyOf(table)), table.db_path + table.name);
  if (status.IsPathNotFound()) return 0;  // compacted since, or left to RewriteMissingTables
  if (IsDamage(status)) store_.mark->SetVerify();
  return table.size;
}

}  // namespace sextant::storage
