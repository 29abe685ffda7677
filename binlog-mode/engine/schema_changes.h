// SchemaChanges: how the open transaction has changed the schema, as SQL for its replicas.
//
// Found by looking, not by reading SQL: every change raises the schema's version, and undoing it
// lowers it again. What a statement has made is told as SQLite keeps it, which names nothing that
// only the session knows (temporary tables, parameters); what it dropped or altered, as it was
// written.
//
// Thread-safety: none; one connection's.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace sextant::binlog {

class SchemaChanges {
 public:
  // After a statement that may have changed the schema, or undone a change of it. `committed` sees
  // the state before the transaction.
  absl::Status Follow(sqlite3* db, sqlite3* committed, const std::string& sql);
  void Clear() { *this = SchemaChanges(); }

  // Whether the schema has changed since the transaction began, even if it is as it was again.
  bool has_any() const { return has_any_; }
  std::vector<std::string> Statements() const;
  // Root pages of the tables that were made and not undone; they may be gone since.
  std::set<int64_t> NewTables() const;
  // FAILED_PRECONDITION: among it is a table that cannot be replicated; the message says why.
  absl::Status Check() const;

 private:
  struct Place {
    int64_t version = 0;
    int64_t last_object = 0;  // the highest rowid of sqlite_schema
  };
  struct Change {
    Place after;
    std::vector<std::string> sql;
    std::set<int64_t> new_tables;
    absl::Status refusal;
  };
  static absl::StatusOr<Place> Look(sqlite3* db);
  static absl::Status ReadNew(sqlite3* db, int64_t above, Change* change);

  bool has_any_ = false;
  std::vector<Change> changes_;
};

}  // namespace sextant::binlog
