// Opening a RocksDbStore, also one that is damaged. See rocksdb_store_impl.h and witness.h.
//
// Where RocksDB refuses, or the mark of an earlier run asks for it, the files are salvaged first
// (rocksdb_salvage.h) and the witness tells which segments lack something. The node does not start
// where damaged tables meet damaged witness files: nothing is left to tell what it promised.
#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/log/batch.h"
#include "common/run/process_limits.h"
#include "rocksdb/convenience.h"
#include "storage-node/store/data_directory.h"
#include "storage-node/store/disk_room.h"
#include "storage-node/store/journal/journal_directory.h"
#include "storage-node/store/journal/journaled_store.h"
#include "storage-node/store/rocksdb_cursor.h"
#include "storage-node/store/rocksdb_families.h"
#include "storage-node/store/rocksdb_manifest.h"
#include "storage-node/store/rocksdb_salvage.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"
#include "storage-node/store/table_removal.h"

namespace sextant::storage {
namespace {

constexpr char kVersionKey[] = "version";

absl::Status OpenError(const rocksdb::Status& status, const DataDirectory& directory) {
  if (status.IsIOError() && status.ToString().find("/LOCK") != std::string::npos) {
    return absl::UnavailableError(Text("data directory ", directory.path(),
                                       " is in use by another process; stop that one first"));
  }
  return FromRocks(status, Text("open ", directory.store_path()));
}

// RocksDB's own lock, while files are changed with the database closed.
class StoreLock {
 public:
  StoreLock(rocksdb::Env* env, const std::string& store_path) : env_(env) {
    status_ = env->LockFile(store_path + "/LOCK", &lock_);
  }
  ~StoreLock() {
    if (lock_ != nullptr) env_->UnlockFile(lock_);
  }
  StoreLock(const StoreLock&) = delete;
  StoreLock& operator=(const StoreLock&) = delete;
  const rocksdb::Status& status() const { return status_; }

 private:
  rocksdb::Env* const env_;
  rocksdb::FileLock* lock_ = nullptr;
  rocksdb::Status status_;
};

// A directory that has lost its store altogether is not mended: an operator emptied it.
bool IsStoreDamaged(const rocksdb::Status& status, rocksdb::Env* env,
                    const DataDirectory& directory) {
  std::vector<std::string> files;
  return IsDamage(status) && env->GetChildren(directory.store_path(), &files).ok() &&
         std::ranges::any_of(files, [](const std::string& file) {
           return file == "CURRENT" || file.starts_with("MANIFEST-") || file.ends_with(".sst");
         });
}

absl::StatusOr<uint64_t> ReadVersion(const RocksDatabase& database) {
  std::string value;
  const rocksdb::Status status =
      database.db->Get({}, database.families[kDefault], kVersionKey, &value);
  if (status.IsNotFound()) return 0;
  RETURN_IF_ERROR(FromRocks(status, "load version"));
  std::string_view in = value;
  uint32_t crc;
  uint64_t version;
  if (!GetFixed32(&in, &crc) || crc != Crc32c(in) || !GetFixed64(&in, &version)) {
    return absl::DataLossError("store: the version of the segment states is damaged");
  }
  return version;
}

// decode(key, value) for each entry of a family.
template <typename Decode>
absl::Status ReadFamily(const RocksDatabase& database, Family which, Decode decode) {
  Cursor it(database.db.get(), database.families[which], "", {}, Cursor::Tombstones::kConstant);
  for (it.Seek(""); it.Valid(); it.Next()) RETURN_IF_ERROR(decode(it.key(), it.value()));
  return FromRocks(it.status(), "load segments");
}

absl::StatusOr<std::map<SegmentId, SegmentState>> ReadStates(const RocksDatabase& database) {
  std::map<SegmentId, SegmentState> states;
  RETURN_IF_ERROR(ReadFamily(database, kMeta, [&](std::string_view key, std::string_view value) {
    const absl::StatusOr<SegmentState> state = DecodeState(key, value);
    if (state.ok()) states[state->segment] = *state;
    return state.status();
  }));
  return states;
}

absl::StatusOr<std::map<SegmentId, LogHighWater>> ReadMarks(const RocksDatabase& database) {
  std::map<SegmentId, LogHighWater> marks;
  RETURN_IF_ERROR(
      ReadFamily(database, kHighWater, [&](std::string_view key, std::string_view value) {
        if (key.size() != kSegmentKeyBytes)
          return absl::DataLossError("log high-water mark under an invalid key");
        const SegmentId segment = ParseSegmentKey(key);
        const absl::StatusOr<LogHighWater> mark = DecodeHighWater(segment, value);
        if (mark.ok()) marks[segment] = *mark;
        return mark.status();
      }));
  return marks;
}

// Writes into the database what it lacks.
absl::Status BringInLine(const RocksDatabase& database, const Reconciled& reconciled) {
  if (!reconciled.is_database_behind) return absl::OkStatus();
  rocksdb::WriteBatch batch;
  for (const SegmentId segment : reconciled.dropped_segments) {
    database.DropSegment(segment, &batch);
  }
  for (const auto& [segment, state] : reconciled.contents.states) {
    batch.Put(database.families[kMeta], SegmentKey(segment), EncodeState(state));
  }
  for (const auto& [segment, mark] : reconciled.contents.marks) {
    batch.Put(database.families[kHighWater], SegmentKey(segment), EncodeHighWater(mark));
  }
  database.PutVersion(reconciled.contents.version, &batch);
  rocksdb::WriteOptions sync;
  sync.sync = true;
  return FromRocks(database.db->Write(sync, &batch),
                   "reconcile the database with the witness files");
}

}  // namespace

RocksDatabase::~RocksDatabase() {
  if (db == nullptr) return;
  rocksdb::CancelAllBackgroundWork(db.get(), /*wait=*/true);  // A compaction may use a handle.
  for (rocksdb::ColumnFamilyHandle* family : families) db->DestroyColumnFamilyHandle(family);
  db->Close();
}

void RocksDatabase::DropSegment(SegmentId segment, rocksdb::WriteBatch* batch) const {
  const std::string begin = SegmentKey(segment);
  const std::string end = SegmentEndKey(segment);
  batch->Delete(families[kMeta], begin);
  batch->Delete(families[kHighWater], begin);
  batch->DeleteRange(families[kLog], begin, end);
  batch->DeleteRange(families[kPages], begin, end);
}

void RocksDatabase::PutVersion(uint64_t version, rocksdb::WriteBatch* batch) const {
  std::string body;
  PutFixed64(&body, version);
  std::string value;
  PutFixed32(&value, Crc32c(body));
  batch->Put(families[kDefault], kVersionKey, value + body);
}

DatabaseContents ReadContents(const RocksDatabase& database) {
  return {ReadVersion(database), ReadStates(database), ReadMarks(database)};
}

namespace {

// How far the logs reach beyond what the witness has seen of them.
void RaiseByLogs(const RocksDatabase& database, Witness* witness) {
  for (const auto& [segment, state] : witness->states) {
    if (state.is_dropped) continue;
    const auto mark = witness->marks.find(segment);
    const LogPosition from =
        mark == witness->marks.end() ? state.first_position : mark->second.last_position.Next();
    const auto raise = [&, id = segment](LogPosition position, const auto& bytes) {
      LogHighWater found{id, position};
      const absl::StatusOr<log::BatchView> batch = log::DecodeBatch(*bytes);
      if (batch.ok()) {
        for (const auto& entry : batch->entries)
          found.scl = std::max(found.scl, entry.record.header.lsn);
      }
      witness->RaiseMark(found);
    };
    // What is damaged there is found when the segment is loaded.
    (void)ScanLogFamily(database.db.get(), database.families[kLog], segment, from, from, raise);
  }
}

}  // namespace

absl::StatusOr<Reconciled> ReconcileWith(const RocksDatabase& database,
                                         absl::StatusOr<Witness> witness,
                                         std::span<const JournalMark> journal) {
  const DatabaseContents contents = ReadContents(database);
  if (witness.ok() && contents.IsDamaged()) RaiseByLogs(database, &*witness);
  return Reconcile(contents, witness, journal);
}

namespace {

// Each file takes two descriptors, and RocksDB and the connections get at least half of all.
uint64_t MostJournalFiles() { return std::clamp<uint64_t>(run::OpenFileLimit() / 4, 64, 1024); }

// A small journal has small files, and a large one has large files.
JournalOptions JournalOptionsOf(const RocksDbStoreOptions& store) {
  constexpr uint64_t kMinFileBytes = kMaxSectorBytes;
  JournalOptions journal{.counters = store.journal_counters, .scheduler = store.scheduler};
  const auto share = [&](uint64_t files) {
    return store.max_journal_bytes / files / kMaxSectorBytes * kMaxSectorBytes;
  };
  journal.file_bytes =
      std::max(std::clamp(share(4), kMinFileBytes, journal.file_bytes), share(MostJournalFiles()));
  journal.max_files =
      store.max_journal_bytes == 0
          ? 0
          : std::max<size_t>(store.max_journal_bytes / journal.file_bytes, JournalRing::kMinFiles);
  // A file that is reused at once is then not read back.
  journal.cache_bytes = std::max(store.log_memtable_bytes, 2 * journal.file_bytes);
  return journal;
}

// Everything that opening one directory needs.
class Opening {
 public:
  explicit Opening(const RocksDbStoreOptions& options, DataDirectory directory)
      : options_(options),
        env_(options.env != nullptr ? options.env : rocksdb::Env::Default()),
        directory_(std::move(directory)),
        aside_(options.directory),
        mark_(std::make_shared<RepairMark>(env_, options.directory)),
        first_error_(std::make_shared<FirstError>([mark = mark_] { mark->SetVerify(); })),
        witness_(std::make_unique<WitnessFiles>(
            env_, options.directory,
            [error = first_error_](absl::Status status) { (void)error->Set(std::move(status)); })),
        room_(std::make_unique<DiskRoom>(options)) {}

  absl::StatusOr<std::unique_ptr<SegmentStore>> Open();

 private:
  absl::Status OpenDatabase();
  absl::Status Witnessed(Witness contents);
  absl::Status SalvageLogs();
  absl::Status SalvageAll();
  absl::Status GiveUp(const absl::Status& why);
  rocksdb::Status TryOpen(bool has_rewritten_logs);

  const RocksDbStoreOptions& options_;
  rocksdb::Env* const env_;
  DataDirectory directory_;
  const SetAsideFolder aside_;
  const std::shared_ptr<RepairMark> mark_;
  const std::shared_ptr<FirstError> first_error_;
  const std::shared_ptr<ReplacedVersions> replaced_ = std::make_shared<ReplacedVersions>();
  std::unique_ptr<WitnessFiles> witness_;
  std::unique_ptr<DiskRoom> room_;
  absl::StatusOr<Witness> found_;  // in the witness files
  Surroundings seen_;              // likewise
  RocksDatabase database_;
  std::vector<LostPage> lost_;
};

rocksdb::Status Opening::TryOpen(bool has_rewritten_logs) {
  const bool create = directory_.is_new() || mark_->Read() == RepairMark::Kind::kBeginAnew;
  rocksdb::DBOptions db = DatabaseOptions(options_, create, first_error_);
  if (has_rewritten_logs) AllowRewrittenLogs(&db);
  std::vector<rocksdb::ColumnFamilyDescriptor> families = Families(options_);
  VerifyFlushes(mark_, &db);
  AllowTableRemoval(&families[kPages].options, replaced_);
  room_->Prepare(directory_.store_path(), &db, &families);
  return OpenFamilies(db, families, directory_.store_path(), &database_);
}

// The marks go first: what is rewritten says no more how far the logs reached.
absl::Status Opening::SalvageLogs() {
  const StoreLock lock(env_, directory_.store_path());
  RETURN_IF_ERROR(OpenError(lock.status(), directory_));
  if (found_.ok()) {
    RaiseByRawMarks(env_, directory_.store_path(), &*found_);
    RETURN_IF_ERROR(witness_->Save(*found_));
  }
  return SalvageWriteAheadLogs(env_, directory_.store_path(), aside_);
}

absl::Status Opening::GiveUp(const absl::Status& why) {
  if (!found_.ok()) {
    return absl::DataLossError(
        Text("the store in ", directory_.store_path(), " and its witness files are too damaged to ",
             "be opened: ", why.ToString(), "; replace the segments of this node (sextant segment ",
             "replace), then give the node an empty directory"));
  }
  spdlog::error(
      "store: {} is too damaged to be opened, and is kept in {} until its segments are repaired "
      "from the journal and their peers: {}",
      directory_.store_path(), aside_.path(), why.ToString());
  lost_.clear();
  return GiveTablesUp(directory_.store_path(), aside_, mark_.get());
}

absl::Status Opening::SalvageAll() {
  if (mark_->Read() == RepairMark::Kind::kNone)
    RETURN_IF_ERROR(mark_->Set(RepairMark::Kind::kVerify));
  const absl::Status salvaged = SalvageTables(options_, directory_.store_path(), found_, &lost_);
  return absl::IsDataLoss(salvaged) ? GiveUp(salvaged) : salvaged;
}

absl::Status Opening::OpenDatabase() {
  const absl::Status manifest = CheckManifest(env_, directory_.store_path(), seen_);
  if (absl::IsDataLoss(manifest)) {
    RETURN_IF_ERROR(SalvageLogs());
    RETURN_IF_ERROR(GiveUp(manifest));
  } else {
    RETURN_IF_ERROR(manifest);
  }
  rocksdb::Status status;
  if (mark_->Read() != RepairMark::Kind::kVerify) {
    status = TryOpen(/*has_rewritten_logs=*/false);
    if (!IsStoreDamaged(status, env_, directory_)) return OpenError(status, directory_);
  }
  RETURN_IF_ERROR(SalvageLogs());
  if (mark_->Read() != RepairMark::Kind::kVerify) {
    status = TryOpen(/*has_rewritten_logs=*/true);
    if (!IsStoreDamaged(status, env_, directory_)) return OpenError(status, directory_);
  }
  RETURN_IF_ERROR(SalvageAll());
  return OpenError(TryOpen(/*has_rewritten_logs=*/true), directory_);
}

// From here on the witness files say what the database holds.
absl::Status Opening::Witnessed(Witness contents) {
  seen_.marker = directory_.ReadyMarker();
  RETURN_IF_ERROR(NoteManifest(database_.db.get(), &seen_));
  witness_->SetSurroundings(seen_);
  return witness_->Start(std::move(contents));
}

absl::StatusOr<std::unique_ptr<SegmentStore>> Opening::Open() {
  found_ = witness_->Read();
  seen_ = witness_->ReadSurroundings();
  witness_->SetSurroundings(seen_);
  if (directory_.is_new() && absl::IsNotFound(found_.status())) found_ = Witness();
  if (found_.status().code() == absl::StatusCode::kFailedPrecondition) return found_.status();
  RETURN_IF_ERROR(OpenDatabase());
  if (found_.ok() && ReadContents(database_).IsDamaged()) {
    database_ = RocksDatabase();  // closed, to be rewritten
    RETURN_IF_ERROR(mark_->Set(RepairMark::Kind::kVerify));
    RETURN_IF_ERROR(OpenDatabase());
  }
  // RocksDB's lock now keeps other processes away from the journal, too.
  auto journal_files = std::make_unique<JournalDirectory>(directory_.journal_path(), aside_);
  ASSIGN_OR_RETURN(const JournalContents journal, ReadJournal(journal_files.get()));
  ASSIGN_OR_RETURN(Reconciled reconciled, ReconcileWith(database_, found_, journal.Marks()));
  if (mark_->Read() == RepairMark::Kind::kBeginAnew) {
    BeginSegmentsAnew(&reconciled.contents);
    reconciled.is_database_behind = true;
  }
  for (const std::string& loss : reconciled.losses) {
    spdlog::error("store: {}: {}", options_.directory, loss);
  }
  RETURN_IF_ERROR(BringInLine(database_, reconciled));
  const bool has_journal = options_.max_journal_bytes > 0 || !journal.files.empty();
  RETURN_IF_ERROR(directory_.SetHasJournal(has_journal));
  RETURN_IF_ERROR(Witnessed(std::move(reconciled.contents)));
  file::RestrictToOwner(directory_.store_path());  // the directory above may be root's mount point
  if (directory_.is_new()) RETURN_IF_ERROR(directory_.MarkReady());
  RETURN_IF_ERROR(mark_->Clear());
  auto store = std::make_unique<RocksDbStore>(options_, first_error_, mark_, replaced_,
                                              std::move(database_), std::move(witness_),
                                              std::move(room_), directory_, std::move(lost_));
  if (!has_journal) return std::unique_ptr<SegmentStore>(std::move(store));
  return OpenJournaledStore(JournalOptionsOf(options_), std::move(journal_files), journal,
                            std::move(store));
}

}  // namespace

absl::StatusOr<std::unique_ptr<SegmentStore>> OpenRocksDbStore(const RocksDbStoreOptions& options) {
  rocksdb::Env* const env = options.env != nullptr ? options.env : rocksdb::Env::Default();
  const Surroundings seen = WitnessFiles(env, options.directory, nullptr).ReadSurroundings();
  if (!seen.marker.empty()) {
    RETURN_IF_ERROR(DataDirectory::MendMarker(options.directory, seen.marker));
  }
  ASSIGN_OR_RETURN(
      DataDirectory directory,
      DataDirectory::Open(options.directory, {options.node, options.zone, options.former_zones}));
  auto store = Opening(options, std::move(directory)).Open();
  // No space for the marker: the caller waits as it does if RocksDB finds none.
  if (absl::IsResourceExhausted(store.status()))
    return absl::AbortedError(store.status().message());
  return store;
}

}  // namespace sextant::storage
