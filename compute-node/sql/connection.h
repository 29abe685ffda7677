// Connection: one SQLite connection on a volume, opened the only way that is safe there.
//
// A private journal, synchronous=OFF, changed pages in files beyond their limits, temporary
// data in files beyond small caches, pages through xFetch, and everything that would let SQL leave
// the volume closed off: no other file is attached, no extension loaded, PRAGMAs that change these
// settings are refused (pragma_policy.h).
//
// Thread-safety: none; used by one thread at a time (SQLite without its mutexes).
#pragma once

#include <sqlite3.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "compute-node/sql/rows/row_ids.h"
#include "compute-node/sql/rows/row_watch.h"
#include "compute-node/sql/rows/write_watch.h"
#include "compute-node/sql/schema_facts.h"
#include "compute-node/sql/statement_cache.h"
#include "compute-node/sql/statistics/loaded_statistics.h"
#include "compute-node/sql/volume_file.h"
#include "sql/shard/guard.h"
#include "sql/sqlite/statement_chance.h"

namespace sextant::mysql {
class DatabaseTranslator;
}  // namespace sextant::mysql

namespace sextant::sql {

class OrderedUpdate;

struct ConnectionOptions {
  // Private page cache; clean pages are shared by all connections, so this is for a transaction's
  // own.
  int cache_kib = 1024;
  size_t cached_statements = 512;
  int max_value_bytes = 64 << 20;  // a string, blob or row
  int max_sql_bytes = 64 << 20;    // a MySQL packet of 32 MiB may double in translation
  // This limits SQLite's cache, which PRAGMA cache_size can enlarge.
  int64_t max_memory_bytes = 1ll << 30;
  TransactionLimits transaction = {};  // They apply on a volume.
  bool scouts = true;                  // See scout/scout.h.
};

// The two kinds of users want different statements and switches, so each gets back a connection of
// its own kind. Copies are those of RepeatableRead.
enum class ConnectionUse { kSession, kCopies };

// Why a statement was stopped, or not begun.
enum class StopReason { kNone, kCancelled, kOutOfMemory, kNodeOutOfMemory, kNamesAFile };

class Connection {
 public:
  // Virtual machine steps between two looks at whether to go on: well under a millisecond.
  static constexpr int kStepsPerTick = 4000;

  static absl::StatusOr<std::unique_ptr<Connection>> Open(VolumeVfs& vfs,
                                                          const ConnectionOptions& options);
  // A connection to another kind of database, set up by the caller but for what every session's
  // needs: limits, authorizer, interruption. Owns both, whatever comes of it.
  static std::unique_ptr<Connection> Adopt(sqlite3* db, std::unique_ptr<SessionFile> file,
                                           const ConnectionOptions& options);
  ~Connection();

  sqlite3* db() const { return db_; }
  const ConnectionOptions& options() const { return options_; }
  SessionFile& file() const { return *file_; }
  StatementCache& statements() { return *statements_; }
  WriteWatch& write_watch() { return *write_watch_; }
  mysql::DatabaseTranslator& translator();
  // Null unless the database is a volume. Only a volume has settings and concurrent transactions.
  VolumeFile* volume_file() const { return volume_file_; }
  RowWatch& row_watch() { return row_watch_; }
  RowIds& row_ids() { return row_ids_; }
  LoadedStatistics& statistics() { return statistics_; }
  shard::Guard& shard_guard() { return shard_guard_; }
  // This is null unless such a statement runs.
  OrderedUpdate* ordered_update() const { return ordered_update_; }
  void SetOrderedUpdate(OrderedUpdate* update) { ordered_update_ = update; }

  const SchemaFacts& facts() const { return facts_; }
  // Whether the facts are those of the state that was read last.
  bool HasCurrentFacts() const;
  const DatabaseSettings& settings() const { return facts_.settings; }
  // Outside a transaction: reads the facts again if the schema has changed, and applies the
  // settings. Looking at the newest state costs a little; the last one was seen anyway. Returns a
  // SQLite code. kFirstRead is for a transaction that has done nothing yet, and may give it its
  // snapshot.
  enum class AsOf { kNewest, kLastRead, kFirstRead };
  int RefreshFacts(AsOf as_of);

  // Outside a transaction: SQLite loads the schema again, with its statistics and virtual tables.
  void ForgetSchema();

  bool in_transaction() const { return sqlite3_get_autocommit(db_) == 0; }
  // Between BEGIN IMMEDIATE or a first write, and the end of the transaction.
  bool in_write_transaction() const { return sqlite3_txn_state(db_, "main") == SQLITE_TXN_WRITE; }
  // Whether statements so far left something that the next user of this connection would notice:
  // settings, temporary objects, attached databases.
  bool is_tainted() const { return is_tainted_; }
  // The same, but for settings.
  bool has_other_schemas() const { return has_other_schemas_; }
  // Resets that if they are all gone. No statement may be on loan.
  void NoteDroppedSchemas();

  // What to tell the client of the statement that ran last, once; constant. Empty: nothing. SQLite
  // may only find it when it prepares the statement again, in its first step.
  void Warn(std::string_view warning) { warning_ = warning; }
  std::string_view TakeWarning() { return std::exchange(warning_, {}); }
  // Of the statement that has failed with LockQuestion::kErrorNumber, once.
  std::shared_ptr<const LockQuestion> TakeLockQuestion() {
    return std::exchange(lock_question_, nullptr);
  }

  // What the SQL functions of these names tell its user, who takes it along to the next connection.
  struct Writes {
    int64_t last_insert_rowid = 0;
    int64_t changes = 0;
    int64_t total_changes = 0;
  };
  Writes writes() const;
  void SetWrites(const Writes& writes);
  // After each statement: those that write rows set changes(), be it to none.
  void NoteRun(const StatementKind& kind) {
    if (kind.changes_rows()) changes_when_set_ = 0;
  }

  Switches& switches() { return statements_->switches(); }
  bool checks_foreign_keys() const { return statements_->switches().checks_foreign_keys(); }

  // Whether the requests of its user may touch the table of users (common/auth/user_table.h).
  void SetSeesUsers(bool sees_users) { statements_->guard().SetManagesUsers(sees_users); }

  // SessionFile's methods of these names. The past has a schema of its own, which must be guarded.
  absl::StatusOr<Lsn> ReadAsOf(std::optional<Lsn> lsn, std::optional<absl::Time> time);
  void ReadAt(Lsn read_point);
  void ReadNewest();

  // Between these two, the node itself runs VACUUM INTO (large_vacuum.h): it may open a file and
  // read every table, and the copy does not stay in memory. Returns a SQLite code.
  int BeginVacuumInto();
  void EndVacuumInto();

  // sqlite3_step within the limits on memory. After an error, sqlite3_reset brings its message.
  int Step(sqlite3_stmt* stmt);
  // Steps take their random numbers and their time from `run`; null: they are new each time.
  void SetRepeatable(RepeatableRun* run) { repeatable_ = run; }
  // Counts of all statements so far: their work in kStepsPerTick, and the PRAGMAs compiled.
  uint64_t ticks() const { return ticks_; }
  uint64_t pragmas() const { return pragmas_; }
  // False if the transaction or the node is over its limit; TakeStopReason() says which.
  bool HasMemory();

  // Before a commit: whether the transaction has outgrown SQLite's cache. It needs a volume.
  bool has_spilled() const { return !volume_file_->overlay().is_empty(); }
  // From then on statements are interrupted, which sets `*is_stopped`. Null ends this.
  void StopAtSpill(bool* is_stopped) { is_stopped_at_spill_ = is_stopped; }

  // Asked now and then while a statement runs: true stops it with SQLITE_INTERRUPT.
  void SetCancelled(std::function<bool()> is_cancelled) { is_cancelled_ = std::move(is_cancelled); }
  // Why the last SQLITE_INTERRUPT or SQLITE_NOMEM came, once.
  StopReason TakeStopReason() { return std::exchange(stop_reason_, StopReason::kNone); }

 private:
  Connection() = default;
  void SetUp(const ConnectionOptions& options);
  absl::Status Configure(VolumeFile* file, const ConnectionOptions& options, uint32_t page_bytes);
  absl::Status SetUpStatus(int rc);
  static int Authorize(void* self, int action, const char* a, const char* b, const char* database,
                       const char* trigger);
  void NotePragma(const char* name, const char* value);
  int StepWithinLimits(sqlite3_stmt* stmt);
  int CacheBytes() const;
  static int Progress(void* self);
  void DefineChanges();

  // --- connection_failures.cc
  int CodeOfFailedRead(int code) const;
  bool MayFailWriteAtMiss() const;
  void RepairAfterFailure(sqlite3_stmt* stmt, int rc);

  sqlite3* db_ = nullptr;
  SessionFile* file_ = nullptr;
  std::unique_ptr<SessionFile> owned_file_;  // where SQLite does not own it
  VolumeFile* volume_file_ = nullptr;
  std::unique_ptr<StatementCache> statements_;
  std::unique_ptr<WriteWatch> write_watch_;
  std::unique_ptr<mysql::DatabaseTranslator> translator_;  // made when it is first needed
  RowWatch row_watch_{this};
  RowIds row_ids_{this};
  LoadedStatistics statistics_{this};
  shard::Guard shard_guard_;
  OrderedUpdate* ordered_update_ = nullptr;
  SchemaFacts facts_;
  RepeatableRun* repeatable_ = nullptr;
  uint64_t ticks_ = 0, pragmas_ = 0;
  bool has_other_schemas_ = false;
  std::function<bool()> is_cancelled_;
  bool* is_stopped_at_spill_ = nullptr;
  StopReason stop_reason_ = StopReason::kNone;
  std::string_view warning_;
  std::shared_ptr<const LockQuestion> lock_question_;
  ConnectionOptions options_;
  int64_t others_changes_ = 0;  // of SQLite's total_changes(): not its user's
  int64_t total_when_set_ = 0;  // SQLite's total_changes() at SetWrites
  int64_t changes_when_set_ = 0, replaced_changes_ = 0;  // changes() until a statement sets it
  bool is_tainted_ = false;
  bool is_in_past_ = false;
  bool is_vacuuming_into_ = false;
  bool is_stepping_ = false;
};

}  // namespace sextant::sql
