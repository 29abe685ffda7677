// See connection.h.
#include "compute-node/sql/connection.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/watchdog.h"
#include "compute-node/sql/guards/crash_book.h"
#include "compute-node/sql/guards/raw_rules.h"
#include "compute-node/sql/guards/sql_budget.h"
#include "compute-node/sql/mysql/catalog_tables.h"
#include "compute-node/sql/mysql/ordered_update.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/pragma_policy.h"
#include "compute-node/sql/rows/row_observer.h"
#include "compute-node/sql/sql_error.h"
#include "frontend/dialect/database_translator.h"
#include "sql/sqlite/column_functions.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

// A tick takes about as long as this many reads of cached pages.
constexpr int kWorkPerTick = 64;

// The number is odd, because SQLite takes a lowest byte of zero for "off".
std::string SpillPragma(const ConnectionOptions& options, uint32_t page_bytes) {
  const uint64_t pages =
      std::min<uint64_t>(options.transaction.large_bytes() / page_bytes, INT32_MAX);
  return Text("PRAGMA main.cache_spill=", pages | 1, ";");
}

unsigned CountPagesToVacuum(void* file, const char* schema, unsigned /*pages*/, unsigned free_pages,
                            unsigned /*page_bytes*/) {
  if (std::string_view(schema) != "main") return free_pages;
  return static_cast<const VolumeFile*>(file)->PagesToVacuum(free_pages);
}

bool Is(const char* text, std::string_view name) {
  return text != nullptr && sqlite3_stricmp(text, name.data()) == 0;
}

// The virtual tables that SQL may use, besides pragma_*. A build of SQLite may have others, such as
// sqlite_stmt, which shows the statements of earlier sessions, and sqlite_dbpage, which shows
// pages.
const char* allowed_modules[] = {"dbstat", "fts3",      "fts3tokenize", "fts4",      "fts4aux",
                                 "fts5",   "fts5vocab", "geopoly",      "json_each", "json_tree",
                                 "rtree",  "rtree_i32", nullptr};

// PRAGMAs whose argument is what they are asked about.
constexpr std::string_view kNotSettings[] = {
    "table_info",  "table_xinfo", "table_list",       "index_list",        "index_info",
    "index_xinfo", "quick_check", "foreign_key_list", "foreign_key_check", "integrity_check"};

bool IsTainting(int action, const char* first, const char* second, const char* database) {
  switch (action) {
    case SQLITE_INSERT:  // CREATE TABLE temp.t enters it into the schema, and is no
                         // CREATE_TEMP_TABLE
      return Is(database, "temp");
    case SQLITE_PRAGMA:
      if (Is(first, "user_version") || Is(first, "application_id")) {  // stored in the database
        return second != nullptr && database != nullptr && !Is(database, "main");
      }
      return second != nullptr && JudgePragma(first, second).kind == PragmaVerdict::kPass &&
             std::none_of(std::begin(kNotSettings), std::end(kNotSettings),
                          [&](auto name) { return Is(first, name); });
    case SQLITE_ATTACH:
    case SQLITE_DETACH:
    case SQLITE_CREATE_TEMP_INDEX:
    case SQLITE_CREATE_TEMP_TABLE:
    case SQLITE_CREATE_TEMP_TRIGGER:
    case SQLITE_CREATE_TEMP_VIEW:
      return true;
    default:
      return false;
  }
}

// SQLite's own complaint when it opens a file is a bare number.
absl::Status CheckDatabase(compute::PageVolume& volume) {
  ASSIGN_OR_RETURN(auto view, volume.OpenView(volume.vdl()));
  ASSIGN_OR_RETURN(const compute::PageRef page_one, volume.ReadPage(*view, kPageOne));
  return CheckPageOne(page_one->bytes, volume.geometry().page_bytes);
}

// Shows the changed rows to the guard and to the watch, if they are active, for as long as it
// lives.
class WatchedRows final : private RowObserver {
 public:
  WatchedRows(sqlite3* db, shard::Guard* guard, RowWatch* watch)
      : db_(db),
        guard_(guard->is_active() ? guard : nullptr),
        watch_(watch->is_watching() ? watch : nullptr) {
    if (guard_ != nullptr || watch_ != nullptr) next_ = Install(db_, this);
  }
  ~WatchedRows() {
    if (guard_ != nullptr || watch_ != nullptr) Install(db_, next_);
  }
  WatchedRows(const WatchedRows&) = delete;
  WatchedRows& operator=(const WatchedRows&) = delete;

 private:
  void OnPreupdate(int op, const char* database, const char* table, int64_t rowid_before,
                   int64_t rowid_after) override {
    if (next_ != nullptr) next_->OnPreupdate(op, database, table, rowid_before, rowid_after);
    if (guard_ != nullptr) guard_->OnRow(op, table, rowid_before, rowid_after);
    if (watch_ != nullptr) watch_->OnRow(op, database, table, rowid_before, rowid_after);
  }

  sqlite3* const db_;
  shard::Guard* const guard_;
  RowWatch* const watch_;
  RowObserver* next_ = nullptr;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Connection>> Connection::Open(VolumeVfs& vfs,
                                                             const ConnectionOptions& options) {
  RETURN_IF_ERROR(CheckDatabase(vfs.volume()));
  std::unique_ptr<Connection> connection(new Connection);
  connection->statistics_.Begin(vfs.volume().vdl());
  constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX |
                         SQLITE_OPEN_PRIVATECACHE | SQLITE_OPEN_EXRESCODE;
  const int rc = sqlite3_open_v2("volume", &connection->db_, kFlags, vfs.name().c_str());
  if (rc == SQLITE_OK) {
    VolumeFile* file = nullptr;
    sqlite3_file_control(connection->db_, "main", kFcntlVolumeFile, &file);
    SEXTANT_CHECK(file != nullptr);
    connection->file_ = connection->volume_file_ = file;
    RETURN_IF_ERROR(connection->Configure(file, options, vfs.volume().geometry().page_bytes));
    return connection;
  }
  if (rc == SQLITE_NOMEM) return absl::ResourceExhaustedError("no memory for a SQL connection");
  return absl::UnavailableError(Text("cannot read the database: ", sqlite3_errstr(rc)));
}

std::unique_ptr<Connection> Connection::Adopt(sqlite3* db, std::unique_ptr<SessionFile> file,
                                              const ConnectionOptions& options) {
  std::unique_ptr<Connection> connection(new Connection);
  connection->db_ = db;
  connection->owned_file_ = std::move(file);
  connection->file_ = connection->owned_file_.get();
  connection->SetUp(options);
  return connection;
}

Connection::~Connection() {
  translator_.reset();
  statements_.reset();
  owned_file_.reset();  // it may hold statements of its own
  // _v2 would leave a zombie behind where a statement is still open: that would be a bug of ours.
  SEXTANT_CHECK(sqlite3_close(db_) == SQLITE_OK) << sqlite3_errmsg(db_);
}

absl::Status Connection::SetUpStatus(int rc) {
  if (rc == SQLITE_OK) return absl::OkStatus();
  if (absl::Status why = file_->TakeError(); !why.ok()) return why;
  return absl::UnavailableError(Text("setting up a SQL connection: ", sqlite3_errmsg(db_)));
}

void Connection::SetUp(const ConnectionOptions& options) {
  options_ = options;
  sqlite3_drop_modules(db_, allowed_modules);
  sqlite3_db_config(db_, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, 0, nullptr);
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FTS3_TOKENIZER, 0, nullptr);
  sqlite3_limit(db_, SQLITE_LIMIT_LENGTH, options.max_value_bytes);
  sqlite3_limit(db_, SQLITE_LIMIT_WORKER_THREADS, 0);
  sqlite3_limit(db_, SQLITE_LIMIT_EXPR_DEPTH, 1000);  // the default; some builds allow more
  statements_ =
      std::make_unique<StatementCache>(db_, options.cached_statements, options.max_sql_bytes);
  DefineChanges();
  write_watch_ = std::make_unique<WriteWatch>(db_);
  OrderedUpdate::Install(this);
  DefineCatalogTables(*this);
  DefineAskLock(db_, &lock_question_);
  sqlite3_set_authorizer(db_, &Connection::Authorize, this);
  sqlite3_progress_handler(db_, kStepsPerTick, &Connection::Progress, this);
}

absl::Status Connection::Configure(VolumeFile* file, const ConnectionOptions& options,
                                   uint32_t page_bytes) {
  file->overlay().SetLimits(options.transaction);
  file->vfs().SetSpillBytes(options.transaction.spill_bytes);
  // SQLite spills only a full cache.
  const uint64_t cache_kib =
      std::min<uint64_t>(options.cache_kib, options.transaction.large_bytes() >> 10);
  // With TRUNCATE, the journal of a failed rollback would stay open, and be applied to a newer
  // state.
  const std::string settings =
      Text("PRAGMA page_size=", page_bytes, "; PRAGMA journal_mode=DELETE;",
           "PRAGMA synchronous=OFF; PRAGMA secure_delete=OFF;", SpillPragma(options, page_bytes),
           "PRAGMA temp_store=FILE; PRAGMA cache_size=-", cache_kib, ";",
           // Any size above zero turns xFetch on; the VFS has no window to map.
           "PRAGMA mmap_size=1;");
  RETURN_IF_ERROR(SetUpStatus(sqlite3_exec(db_, settings.c_str(), nullptr, nullptr, nullptr)));
  DefineNewerFunctions(db_);
  DefineRandomFunctions(db_);
  row_watch_.Install(db_);
  row_ids_.Install(db_);
  shard_guard_.Install(db_);
  sqlite3_autovacuum_pages(db_, CountPagesToVacuum, file, nullptr);
  file->SetCancelled([this] { return is_cancelled_ && is_cancelled_(); });
  file->read_failure().SetChoiceOfCode([this](int code) { return CodeOfFailedRead(code); });
  file->reader().SetMayFailWrite([this] { return MayFailWriteAtMiss(); });
  file->LockPragmas();
  SetUp(options);
  RETURN_IF_ERROR(SetUpStatus(statements_->RefreshGuard()));
  RETURN_IF_ERROR(SetUpStatus(RefreshFacts(AsOf::kLastRead)));
  file->SetPosition(Lsn(0));
  return absl::OkStatus();
}

int Connection::RefreshFacts(AsOf as_of) {
  if (volume_file_ == nullptr || is_in_past_) return SQLITE_OK;
  if (in_transaction() && as_of != AsOf::kFirstRead) return SQLITE_OK;
  int rc = as_of != AsOf::kLastRead ? volume_file_->LoadSchemaVersion() : SQLITE_OK;
  if (rc != SQLITE_OK || HasCurrentFacts()) return rc;
  const Lsn position = file_->position();
  rc = ReadSchemaFacts(*this, &facts_);
  // Nothing of this read is shown, unless a transaction goes on with its snapshot.
  if (!in_transaction()) file_->SetPosition(position);
  volume_file_->SetIsShard(facts_.is_sharded);
  switches().SetDefault(settings().foreign_keys);
  return rc;
}

void Connection::ForgetSchema() {
  // A step that lacked memory to prepare its statement again makes the next call fail too.
  sqlite3_exec(db_, "", nullptr, nullptr, nullptr);
  sqlite3_set_authorizer(db_, nullptr, nullptr);
  const bool were_locked = volume_file_ != nullptr && volume_file_->UnlockPragmas();
  const int rc = sqlite3_exec(db_, "PRAGMA writable_schema=RESET", nullptr, nullptr, nullptr);
  SEXTANT_CHECK(rc == SQLITE_OK) << sqlite3_errmsg(db_);
  if (were_locked) volume_file_->LockPragmas();
  sqlite3_set_authorizer(db_, &Connection::Authorize, this);
  facts_.schema_version = std::nullopt;
}

// A cached statement could create one again without calling the authorizer.
void Connection::NoteDroppedSchemas() {
  if (!has_other_schemas_ || volume_file_ == nullptr || in_transaction() ||
      sqlite3_db_name(db_, 2) != nullptr) {
    return;
  }
  const Lsn position = file_->position();
  int64_t has_objects = 0;
  const int rc = QueryOwnInteger(
      *this, "SELECT 1 FROM temp.sqlite_schema WHERE name <> 'sqlite_sequence'", {}, &has_objects);
  file_->SetPosition(position);
  has_other_schemas_ = rc != SQLITE_OK || has_objects != 0;
  if (!has_other_schemas_) statements_->Clear();
}

Connection::Writes Connection::writes() const {
  const int64_t total = sqlite3_total_changes64(db_);
  // A step of a trigger that changes no row leaves the total as it is.
  const bool is_newer = total != total_when_set_ || sqlite3_changes64(db_) != replaced_changes_;
  return {.last_insert_rowid = sqlite3_last_insert_rowid(db_),
          .changes = is_newer ? sqlite3_changes64(db_) : changes_when_set_,
          .total_changes = total - others_changes_};
}

void Connection::SetWrites(const Writes& writes) {
  sqlite3_set_last_insert_rowid(db_, writes.last_insert_rowid);
  total_when_set_ = sqlite3_total_changes64(db_);
  changes_when_set_ = writes.changes;
  replaced_changes_ = sqlite3_changes64(db_);
  others_changes_ = total_when_set_ - writes.total_changes;
}

mysql::DatabaseTranslator& Connection::translator() {
  if (translator_ == nullptr) translator_ = std::make_unique<mysql::DatabaseTranslator>(db_);
  return *translator_;
}

// SQLite's own functions cannot be set.
void Connection::DefineChanges() {
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_INNOCUOUS;
  const auto total = [](sqlite3_context* context, int, sqlite3_value**) {
    const auto* self = static_cast<const Connection*>(sqlite3_user_data(context));
    sqlite3_result_int64(context, self->writes().total_changes);
  };
  const auto last = [](sqlite3_context* context, int, sqlite3_value**) {
    const auto* self = static_cast<const Connection*>(sqlite3_user_data(context));
    sqlite3_result_int64(context, self->writes().changes);
  };
  sqlite3_create_function_v2(db_, "total_changes", 0, kFlags, this, total, nullptr, nullptr,
                             nullptr);
  sqlite3_create_function_v2(db_, "changes", 0, kFlags, this, last, nullptr, nullptr, nullptr);
}

absl::StatusOr<Lsn> Connection::ReadAsOf(std::optional<Lsn> lsn, std::optional<absl::Time> time) {
  is_in_past_ = true;
  statements_->guard().Invalidate();
  return file_->ReadAsOf(lsn, time);
}

void Connection::ReadAt(Lsn read_point) {
  is_in_past_ = true;
  statements_->guard().Invalidate();
  volume_file_->ReadAt(read_point);
}

void Connection::ReadNewest() {
  if (std::exchange(is_in_past_, false)) statements_->guard().Invalidate();
  file_->ReadNewest();
}

// The copy inherits the volume's cache_spill. Nothing is written to the volume meanwhile.
int Connection::BeginVacuumInto() {
  is_vacuuming_into_ = true;
  volume_file_->UnlockPragmas();
  return sqlite3_exec(db_, "PRAGMA main.cache_spill=1", nullptr, nullptr, nullptr);
}

void Connection::EndVacuumInto() {
  const std::string spill =
      SpillPragma(options_, volume_file_->vfs().volume().geometry().page_bytes);
  is_tainted_ |= sqlite3_exec(db_, spill.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK;
  volume_file_->LockPragmas();
  is_vacuuming_into_ = false;
}

// Others may go on changing the schema while SQLite prepares the statement again, in its first step
// (kSchemaTries). It has read and given nothing then.
int Connection::StepWithinLimits(sqlite3_stmt* stmt) {
  const RunningSql running(sqlite3_sql(stmt));
  const MemoryWatch watch([this] { return HasMemory(); });
  const RepeatableRun::Scope scope(shard_guard_.is_active() ? shard_guard_.run() : repeatable_);
  const WatchedRows watched(db_, &shard_guard_, &row_watch_);
  // A read that was fast last time runs on an event loop, but other values can make it slow.
  const run::Watched long_work(run::Task::kLongWork);
  int rc = sqlite3_step(stmt);
  for (int tries = 1; PrimaryCode(rc) == SQLITE_SCHEMA && tries < kSchemaTries; ++tries) {
    sqlite3_reset(stmt);
    rc = sqlite3_step(stmt);
  }
  return rc;
}

int Connection::Step(sqlite3_stmt* stmt) {
  if (is_stepping_) return StepWithinLimits(stmt);
  is_stepping_ = true;
  const ReadFailure::Scope scope(file_->read_failure());
  const int rc = StepWithinLimits(stmt);
  is_stepping_ = false;
  if (rc != SQLITE_ROW && rc != SQLITE_DONE) RepairAfterFailure(stmt, rc);
  return rc;
}

bool Connection::HasCurrentFacts() const {
  return volume_file_ != nullptr && facts_.schema_version == volume_file_->schema_version();
}

int Connection::CacheBytes() const {
  int used = 0;
  int high = 0;
  sqlite3_db_status(db_, SQLITE_DBSTATUS_CACHE_USED, &used, &high, 0);
  return used;
}

bool Connection::HasMemory() {
  const int used = CacheBytes();
  if (used <= options_.max_memory_bytes && HeapBudget().HasRoom(0)) return true;
  stop_reason_ =
      used > options_.max_memory_bytes ? StopReason::kOutOfMemory : StopReason::kNodeOutOfMemory;
  return false;
}

// Inside a transaction, SQLite ignores PRAGMA foreign_keys in silence. Migrations that replace a
// table switch it off, and lose the rows that refer to that table where they do so too late.
void Connection::NotePragma(const char* name, const char* value) {
  ++pragmas_;
  if (value == nullptr || !Is(name, "foreign_keys")) return;
  if (!in_transaction()) return switches().NoteOwnDefault();
  if (IsOff(value) != checks_foreign_keys()) return;
  warning_ =
      checks_foreign_keys()
          ? "PRAGMA foreign_keys=OFF has no effect inside a transaction: DROP TABLE still deletes "
            "the rows that refer to the table with ON DELETE CASCADE. Run it before BEGIN"
          : "PRAGMA foreign_keys=ON has no effect inside a transaction: foreign keys are still not "
            "enforced. Run it before BEGIN";
}

int Connection::Authorize(void* self, int action, const char* a, const char* b,
                          const char* database, const char* trigger) {
  auto* connection = static_cast<Connection*>(self);
  if (connection->is_vacuuming_into_) return SQLITE_OK;
  if (IsTainting(action, a, b, database)) {
    connection->is_tainted_ = true;
    connection->has_other_schemas_ |= action != SQLITE_PRAGMA;
  }
  const bool is_main = database == nullptr || Is(database, "main");
  if (action == SQLITE_PRAGMA) connection->NotePragma(a, b);
  if (action == SQLITE_PRAGMA && !(is_main && connection->file_->answers_pragmas()) &&
      JudgePragma(a, b).kind == PragmaVerdict::kAnswer) {
    return SQLITE_IGNORE;  // no error, and no effect
  }
  const int verdict = connection->statements_->guard().Authorize(action, a, b, database, trigger);
  if (verdict != SQLITE_OK) return verdict;
  if (connection->volume_file_ != nullptr && connection->volume_file_->is_raw()) {
    if (std::string why = RawVolumeRefusal(action, a, b, database, RunningSql::Now());
        !why.empty()) {
      connection->statements_->guard().Refuse(std::move(why));
      return SQLITE_DENY;
    }
  }
  if (!connection->file_->MayDo(action, a, b, database)) return SQLITE_DENY;
  switch (action) {
    case SQLITE_ATTACH:  // the empty name is a private temporary database; VACUUM attaches one
      if (a != nullptr && *a == '\0') return SQLITE_OK;
      connection->stop_reason_ = StopReason::kNamesAFile;
      return SQLITE_DENY;
    case SQLITE_DELETE:  // row by row, so that the preupdate hook sees what a trigger deletes
      return trigger != nullptr ? SQLITE_IGNORE : SQLITE_OK;
    case SQLITE_FUNCTION:
      // With bound parameters, fts3_tokenizer reads and sets a pointer even while it is disabled.
      return Is(b, "load_extension") || Is(b, "fts3_tokenizer") ? SQLITE_DENY : SQLITE_OK;
    case SQLITE_PRAGMA:
      // Those of "main" are judged by the file, with their reason; some reach further than "temp".
      return is_main || JudgePragma(a, b).kind == PragmaVerdict::kPass ? SQLITE_OK : SQLITE_DENY;
    default:
      return SQLITE_OK;
  }
}

int Connection::Progress(void* self) {
  auto* connection = static_cast<Connection*>(self);
  if (connection->is_cancelled_ && connection->is_cancelled_()) {
    connection->stop_reason_ = StopReason::kCancelled;
    return 1;
  }
  if (connection->is_stopped_at_spill_ != nullptr && connection->has_spilled()) {
    *connection->is_stopped_at_spill_ = true;
    return 1;
  }
  ++connection->ticks_;
  connection->file_->progress().Advance();
  if (VolumeFile* const file = connection->volume_file_) file->reader().CountWork(kWorkPerTick);
  return connection->HasMemory() ? 0 : 1;
}

}  // namespace sextant::sql
