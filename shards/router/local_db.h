// LocalDb: a private SQLite database of the router, with the functions and limits of a shard's.
//
// Thread-safety: none.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "shards/router/prover.h"
#include "sql/request/types.h"
#include "sql/request/value.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::shard {

// What SQLite's authorizer says of a statement. Names are in lower case.
struct Uses {
  struct Access {
    int action = 0;  // SQLITE_READ, SQLITE_INSERT, SQLITE_UPDATE or SQLITE_DELETE
    std::string table, column;
    std::string within;  // the trigger or view; empty: the statement itself
  };
  std::vector<Access> accesses;
  std::set<std::string> functions;

  // The first of these functions that is called; null: none.
  const char* Calls(std::initializer_list<const char*> names) const;
  // Whether a function draws random values.
  bool has_chance() const;
};

// What the SQL functions of these names tell and note.
struct SessionValues {
  int64_t last_insert_rowid = 0, changes = 0;
  std::optional<int64_t> mysql_last_insert_id;
  bool has_mysql_semantics = false;
};

class LocalDb {
 public:
  using Prepared = sql::SqliteStatement;

  // What does not fit its cache goes to a temporary file, within --sql-temp-space.
  static absl::StatusOr<std::unique_ptr<LocalDb>> Open();
  ~LocalDb() { sqlite3_close_v2(db_); }
  LocalDb(const LocalDb&) = delete;
  LocalDb& operator=(const LocalDb&) = delete;

  sqlite3* db() const { return db_; }
  SessionValues& session() { return session_; }
  absl::Status LastError() const;

  // Of exactly one statement.
  absl::StatusOr<Prepared> Prepare(const std::string& sql, Uses* uses = nullptr);
  // Resets the statement, and binds copies of the values.
  absl::Status Bind(sqlite3_stmt* stmt, std::span<const sql::Value> values);
  // False: there are no more rows.
  absl::StatusOr<bool> Step(sqlite3_stmt* stmt, sql::Row* row = nullptr);

  absl::StatusOr<std::vector<sql::Row>> Query(const std::string& sql, const sql::Row& values = {});
  absl::Status Run(const std::string& sql) { return Query(sql).status(); }
  // `insert` runs once for each row.
  absl::Status Insert(const std::string& insert, const std::vector<sql::Row>& rows);
  // The statement's own program, and then those of its triggers.
  absl::StatusOr<std::vector<Program>> List(const std::string& sql, Uses* uses = nullptr);

 private:
  LocalDb() = default;
  void DefineFunctions();
  static int Authorize(void* self, int action, const char* a, const char* b, const char* database,
                       const char* within);

  sqlite3* db_ = nullptr;
  Uses* uses_ = nullptr;
  uint32_t disabled_optimizations_ = 0;
  SessionValues session_;
  std::shared_ptr<const sql::LockQuestion> lock_question_;  // that was asked last
};

// "?, ?, ?"
std::string Placeholders(size_t count);
// About its size in memory.
size_t BytesOf(const sql::Row& row);
size_t BytesOfRows(const std::vector<sql::Row>& rows);

}  // namespace sextant::shard
