// See log_tables.h.
#include "storage-node/store/log_tables.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "rocksdb/sst_file_reader.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"
#include "storage-node/store/table_removal.h"

namespace sextant::storage {
namespace {

// Whether a table holds a batch that counts: one at or above the first position of its segment. Of
// what cannot be read, or belongs to nobody known, any may.
bool HoldsLog(const rocksdb::Options& options, const std::string& path,
              const std::vector<SegmentState>& segments) {
  rocksdb::SstFileReader table(options);
  if (!table.Open(path).ok()) return true;
  const std::unique_ptr<rocksdb::Iterator> it(table.NewIterator({}));
  it->SeekToFirst();
  while (it->Valid()) {
    const SegmentId id = ParseSegmentKey(AsView(it->key()).substr(0, kSegmentKeyBytes));
    const auto state = std::ranges::find(segments, id, &SegmentState::segment);
    if (state == segments.end()) return true;
    if (!state->is_dropped) {
      LogPosition position;
      it->Seek(LogKey(id, state->first_position));
      if (!it->status().ok()) return true;  // the next seek would forget it
      if (it->Valid() && ParseLogKey(AsView(it->key()), id, &position)) return true;
    }
    it->Seek(SegmentEndKey(id));
  }
  return !it->status().ok();
}

}  // namespace

rocksdb::Status LogTables::Tidy(const std::vector<SegmentState>& segments) {
  const rocksdb::Options options = db_->GetOptions(log_);
  const auto too_many = static_cast<size_t>(options.level0_file_num_compaction_trigger);
  while (true) {
    rocksdb::ColumnFamilyMetaData family;
    db_->GetColumnFamilyMetaData(log_, &family);
    // What lies deeper is older. RocksDB deletes nothing above it, for it might come to light.
    const bool has_deeper = std::ranges::any_of(
        family.levels, [](const auto& level) { return level.level > 0 && level.size > 0; });
    const std::vector<rocksdb::SstFileMetaData>& tables = family.levels[0].files;
    if (has_deeper || tables.size() < 2 || tables.back().being_compacted ||
        HoldsLog(options, tables.back().db_path + tables.back().name, segments)) {
      Merge(has_deeper || tables.size() >= too_many);
      return rocksdb::Status::OK();
    }
    Merge(false);
    const rocksdb::Status status = RemoveOldestTable(db_, log_, tables.back().name);
    if (status.IsInvalidArgument() || status.IsAborted() || status.IsCompactionTooLarge()) {
      return rocksdb::Status::OK();  // until the next time
    }
    if (!status.ok()) return status;
  }
}

// Holds from the moment in which it is called: what fails, if anything, is writing it down.
void LogTables::Merge(bool is_on) {
  if (std::exchange(is_merging_, is_on) == is_on) return;
  db_->SetOptions(log_, {{"disable_auto_compactions", is_on ? "false" : "true"}});
}

}  // namespace sextant::storage
