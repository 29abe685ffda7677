// See rocksdb_salvage.h.
#include "storage-node/store/rocksdb_salvage.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "rocksdb/sst_file_reader.h"
#include "storage-node/store/rocksdb_families.h"
#include "storage-node/store/rocksdb_file_checks.h"
#include "storage-node/store/store_codec.h"
#include "storage-node/store/table_removal.h"
#include "storage-node/store/uncached_file.h"
#include "storage-node/store/wal_salvage.h"

namespace sextant::storage {
namespace {

// Where more than these and more than are left are lost, all is copied from peers sooner than page
// by page. Otherwise what is left stays: the same page may be damaged elsewhere.
constexpr size_t kManyPages = 1000;
// Below every version of a page that is kept. Nothing at or above it is read from lower versions.
constexpr Lsn kLostVersion{1};
constexpr size_t kCopyBatchBytes = 1 << 20;

// The names of the files of `path` that end in `suffix`, in order of their numbers.
std::vector<std::string> FilesOf(rocksdb::Env* env, const std::string& path,
                                 std::string_view suffix) {
  std::vector<std::string> all, found;
  (void)env->GetChildren(path, &all);  // none there: nothing to say of them
  for (const std::string& file : all) {
    if (file.ends_with(suffix)) found.push_back(path + "/" + file);
  }
  std::ranges::sort(found);
  return found;
}

void RaiseByLogFile(std::string_view bytes, Witness* witness) {
  constexpr size_t kEntryBytes = 1 + kSegmentKeyBytes + 1 + kHighWaterBytes;
  for (size_t at = 0; at + kEntryBytes <= bytes.size(); ++at) {
    if (bytes[at] != kSegmentKeyBytes || bytes[at + 1 + kSegmentKeyBytes] != kHighWaterBytes)
      continue;
    const std::string_view entry = bytes.substr(at, kEntryBytes);
    const SegmentId segment = ParseSegmentKey(entry.substr(1, kSegmentKeyBytes));
    if (!witness->states.contains(segment) && !witness->marks.contains(segment)) continue;
    const auto mark = DecodeHighWater(segment, entry.substr(2 + kSegmentKeyBytes));
    if (mark.ok()) witness->RaiseMark(*mark);
  }
}

void RaiseByTable(rocksdb::Env* env, const std::string& file, Witness* witness) {
  rocksdb::Options options;
  options.env = env;
  rocksdb::SstFileReader reader(options);
  if (!reader.Open(file).ok()) return;
  if (!Text(reader.GetTableProperties()->column_family_name).starts_with("high_water")) return;
  const std::unique_ptr<rocksdb::Iterator> it(reader.NewIterator({}));
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    if (it->key().size() != kSegmentKeyBytes) continue;
    const SegmentId segment = ParseSegmentKey(AsView(it->key()));
    const auto mark = DecodeHighWater(segment, AsView(it->value()));
    if (mark.ok() && witness->states.contains(segment)) witness->RaiseMark(*mark);
  }
}

absl::Status RewriteLogFile(rocksdb::Env* env, const std::string& file,
                            const SetAsideFolder& aside) {
  ASSIGN_OR_RETURN(const ReadableBytes found, ReadAroundDamage(file));
  const SalvagedWal salvaged = SalvageWal(found.bytes);
  const size_t damages = std::max(salvaged.damages, found.unreadable.size());
  if (damages == 0) return absl::OkStatus();
  RETURN_IF_ERROR(aside.Link(file));
  // RocksDB itself removes a file of this name that a crash leaves behind.
  const std::string draft = file.substr(0, file.size() - 3) + "dbtmp";
  rocksdb::Status status = rocksdb::WriteStringToFile(env, salvaged.bytes, draft, true);
  if (status.ok()) status = env->RenameFile(draft, file);
  RETURN_IF_ERROR(FromRocks(status, Text("rewrite ", file)));
  spdlog::error(
      "store: the write-ahead log {} is damaged in {} places; {} whole records of it were kept, "
      "incomplete segments are repaired from their peers",
      file, damages, salvaged.records);
  return absl::OkStatus();
}

// Those families that have a table which cannot be read whole.
std::set<size_t> FindDamaged(const RocksDatabase& database, const rocksdb::DBOptions& db,
                             const std::vector<rocksdb::ColumnFamilyDescriptor>& wanted) {
  std::set<size_t> damaged;
  std::vector<rocksdb::LiveFileMetaData> files;
  database.db->GetLiveFilesMetaData(&files);
  for (const rocksdb::LiveFileMetaData& file : files) {
    size_t family = 0;
    while (database.families[family]->GetName() != file.column_family_name) ++family;
    const rocksdb::Status status =
        VerifyTable(rocksdb::Options(db, wanted[family].options), file.db_path + file.name);
    if (status.ok()) continue;
    damaged.insert(family);
    spdlog::error("store: table {}{} of family {} is damaged: {}", file.db_path, file.name,
                  file.column_family_name, status.ToString());
  }
  return damaged;
}

// One table that cannot be opened hides the keys of all that overlap it, so all are kept.
absl::Status SetTablesAside(const RocksDatabase& database, size_t which,
                            const SetAsideFolder& aside) {
  rocksdb::ColumnFamilyMetaData family;
  database.db->GetColumnFamilyMetaData(database.families[which], &family);
  for (const rocksdb::LevelMetaData& level : family.levels) {
    for (const rocksdb::SstFileMetaData& table : level.files) {
      RETURN_IF_ERROR(aside.Link(table.db_path + table.name));
    }
  }
  return absl::OkStatus();
}

// Writes into one family, without the write-ahead log; Finish makes it durable.
class FamilyWriter {
 public:
  FamilyWriter(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) : db_(db), family_(family) {
    no_wal_.disableWAL = true;
  }
  void Put(const std::string& key, std::string_view value) {
    batch_.Put(family_, key, AsSlice(value));
    if (batch_.GetDataSize() >= kCopyBatchBytes) Write();
  }
  absl::Status Finish() {
    Write();
    if (status_.ok()) status_ = db_->Flush({}, family_);
    RETURN_IF_ERROR(FromRocks(status_, "rewrite a column family"));
    rocksdb::ColumnFamilyMetaData written;
    db_->GetColumnFamilyMetaData(family_, &written);
    for (const rocksdb::SstFileMetaData& table : written.levels.front().files) {
      const rocksdb::Status read =
          VerifyTable(db_->GetOptions(family_), table.db_path + table.name);
      if (read.ok()) continue;
      // DATA_LOSS would give up the old tables too.
      return absl::UnavailableError(Text(
          "store: a rewritten table cannot be read back, so check the disk: ", read.ToString()));
    }
    return absl::OkStatus();
  }

 private:
  void Write() {
    if (status_.ok()) status_ = db_->Write(no_wal_, &batch_);
    batch_.Clear();
  }

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const family_;
  rocksdb::WriteOptions no_wal_;
  rocksdb::WriteBatch batch_;
  rocksdb::Status status_;
};

absl::Status CopyLog(const RocksDatabase& database, const Witness& contents, FamilyWriter* out) {
  for (const auto& [segment, state] : contents.states) {
    const auto mark = contents.marks.find(segment);
    const LogPosition last =
        mark == contents.marks.end() ? state.first_position : mark->second.last_position;
    RETURN_IF_ERROR(ScanLogFamily(database.db.get(), database.families[kLog], segment,
                                  state.first_position, last,
                                  [&](LogPosition position, const auto& bytes) {
                                    out->Put(LogKey(segment, position), *bytes);
                                  })
                        .status());
  }
  return absl::OkStatus();
}

// DATA_LOSS: too many are lost.
absl::Status CopyPages(const RocksDatabase& database, const Witness& contents, FamilyWriter* out,
                       std::vector<LostPage>* lost) {
  size_t whole = 0;
  for (const auto& [segment, state] : contents.states) {
    for (std::optional<PageNo> next = PageNo(0); next.has_value();) {
      const PageNo from = *next;
      ASSIGN_OR_RETURN(
          next,
          ScanPageFamily(database.db.get(), database.families[kPages], segment, from,
                         PagesOf(state), kManyPages,
                         [&](PageNo page, Lsn lsn, const absl::StatusOr<page::PageImage>& image) {
                           if (image.ok()) {
                             ++whole;
                             out->Put(PageKey(segment, page, lsn),
                                      EncodePageCrc(segment, page, *image) + image->bytes);
                           } else if (state.log_start > Lsn()) {  // else the log can make them all
                             lost->push_back({segment, page, std::max(lsn, kLostVersion)});
                             out->Put(PageKey(segment, page, lost->back().lsn), "");
                           }
                         }));
    }
  }
  if (lost->size() <= std::max(kManyPages, whole)) return absl::OkStatus();
  return absl::DataLossError("most page versions cannot be read");
}

absl::Status CopyFamily(const RocksDatabase& database, size_t which, const Reconciled& reconciled,
                        FamilyWriter* out, std::vector<LostPage>* lost) {
  const Witness& contents = reconciled.contents;
  switch (which) {
    case kMeta:
      for (const auto& [segment, state] : contents.states)
        out->Put(SegmentKey(segment), EncodeState(state));
      return absl::OkStatus();
    case kHighWater:
      for (const auto& [segment, mark] : contents.marks)
        out->Put(SegmentKey(segment), EncodeHighWater(mark));
      return absl::OkStatus();
    case kLog:
      return CopyLog(database, contents, out);
    case kPages:
      return CopyPages(database, contents, out, lost);
    default:
      return absl::InternalError("no family that is copied");
  }
}

// The old family goes with its last trace in the manifest, in the moment that the new one counts.
absl::Status RewriteFamily(RocksDatabase* database, size_t which, const Reconciled& reconciled,
                           const rocksdb::ColumnFamilyOptions& options,
                           std::vector<LostPage>* lost) {
  rocksdb::DB* db = database->db.get();
  rocksdb::ColumnFamilyHandle* rewritten = nullptr;
  const std::string name = NextFamilyName(database->families[which]->GetName());
  RETURN_IF_ERROR(FromRocks(db->CreateColumnFamily(options, name, &rewritten), name));
  FamilyWriter out(db, rewritten);
  absl::Status status = CopyFamily(*database, which, reconciled, &out, lost);
  if (status.ok()) status = out.Finish();
  if (status.ok()) status = FromRocks(db->DropColumnFamily(database->families[which]), name);
  if (status.ok()) std::swap(database->families[which], rewritten);
  db->DestroyColumnFamilyHandle(rewritten);
  return status;
}

}  // namespace

void RaiseByRawMarks(rocksdb::Env* env, const std::string& store_path, Witness* witness) {
  for (const std::string& file : FilesOf(env, store_path, ".log")) {
    const absl::StatusOr<ReadableBytes> found = ReadAroundDamage(file);
    if (found.ok()) RaiseByLogFile(found->bytes, witness);
  }
  for (const std::string& file : FilesOf(env, store_path, ".sst")) RaiseByTable(env, file, witness);
}

absl::Status SalvageWriteAheadLogs(rocksdb::Env* env, const std::string& store_path,
                                   const SetAsideFolder& aside) {
  for (const std::string& file : FilesOf(env, store_path, ".log")) {
    RETURN_IF_ERROR(RewriteLogFile(env, file, aside));
  }
  return absl::OkStatus();
}

absl::Status SalvageTables(const RocksDbStoreOptions& options, const std::string& store_path,
                           const absl::StatusOr<Witness>& witness, std::vector<LostPage>* lost) {
  // An error of the background would only be about a damage that is known: nothing is compacted.
  const auto errors = std::make_shared<FirstError>([] {});
  rocksdb::DBOptions db = DatabaseOptions(options, /*create=*/false, errors);
  OpenWhatCanBeRead(&db);
  std::vector<rocksdb::ColumnFamilyDescriptor> wanted = Families(options);
  for (auto& family : wanted) family.options.disable_auto_compactions = true;
  AllowEmptying(&wanted[kDefault].options);
  RocksDatabase database;
  const rocksdb::Status opened = OpenFamilies(db, wanted, store_path, &database);
  if (!opened.ok()) return FromRocks(opened, Text("open ", store_path));
  const std::set<size_t> damaged = FindDamaged(database, db, wanted);
  if (damaged.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Reconciled reconciled, ReconcileWith(database, witness));
  for (const size_t which : damaged) {
    RETURN_IF_ERROR(SetTablesAside(database, which, SetAsideFolder(options.directory)));
    // RocksDB cannot drop this one. It holds the version of the states only, which is written anew.
    if (which == kDefault) {
      RETURN_IF_ERROR(FromRocks(RemoveAllTables(database.db.get(), database.families[kDefault]),
                                "empty the default family"));
      continue;
    }
    RETURN_IF_ERROR(RewriteFamily(&database, which, reconciled, wanted[which].options, lost));
    spdlog::error(
        "store: family {} was rewritten; what could not be read of it is repaired from peers",
        database.families[which]->GetName());
  }
  return absl::OkStatus();
}

absl::Status GiveTablesUp(const std::string& store_path, const SetAsideFolder& aside,
                          RepairMark* mark) {
  RETURN_IF_ERROR(mark->Set(RepairMark::Kind::kBeginAnew));
  return aside.Move(store_path);
}

void BeginSegmentsAnew(Witness* contents) {
  for (auto& [segment, state] : contents->states) {
    const auto known = contents->marks.find(segment);
    if (known == contents->marks.end() && state.log_start == Lsn()) continue;  // never held any
    LogHighWater& mark = contents->marks.try_emplace(segment, LogHighWater{segment}).first->second;
    // A position that no batch will have: the log is not whole, however much of it is left.
    mark.last_position = mark.last_position.Next();
    mark.scl = std::max(mark.scl, state.log_start);
    state.log_start = Lsn();
    state.read_floor = Lsn();
    state.healed = {};  // what had come again is gone with the rest
  }
}

}  // namespace sextant::storage
