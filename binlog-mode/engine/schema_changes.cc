// See schema_changes.h.
#include "binlog-mode/engine/schema_changes.h"

#include <utility>

#include "binlog-mode/engine/sqlite_statement.h"
#include "binlog-mode/engine/statistics_sql.h"
#include "binlog-mode/engine/table_shape.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::binlog {

absl::StatusOr<SchemaChanges::Place> SchemaChanges::Look(sqlite3* db) {
  Place place;
  ASSIGN_OR_RETURN(place.version, QueryInteger(db, "PRAGMA main.schema_version"));
  ASSIGN_OR_RETURN(place.last_object,
                   QueryInteger(db, "SELECT max(rowid) FROM main.sqlite_schema"));
  return place;
}

absl::Status SchemaChanges::Follow(sqlite3* db, sqlite3* committed, const std::string& sql) {
  ASSIGN_OR_RETURN(const Place now, Look(db));
  while (!changes_.empty() && changes_.back().after.version > now.version) changes_.pop_back();
  Place before;
  if (changes_.empty()) {
    ASSIGN_OR_RETURN(before, Look(committed));
  } else {
    before = changes_.back().after;
  }
  if (now.version == before.version) return absl::OkStatus();
  has_any_ = true;
  Change change{.after = now};
  RETURN_IF_ERROR(ReadNew(db, before.last_object, &change));
  if (change.sql.empty()) change.sql.push_back(sql);  // it has dropped or altered something
  changes_.push_back(std::move(change));
  return absl::OkStatus();
}

// A new object comes behind all that there are.
absl::Status SchemaChanges::ReadNew(sqlite3* db, int64_t above, Change* change) {
  ASSIGN_OR_RETURN(const StatementPtr stmt,
                   Prepare(db, Text("SELECT type = 'table', name, rootpage, sql FROM ",
                                    "main.sqlite_schema WHERE rowid > ", above,
                                    " AND sql IS NOT NULL ORDER BY rowid")));
  int rc = 0;
  while ((rc = sqlite3_step(stmt.get())) == SQLITE_ROW) {
    const std::string name(ColumnText(stmt.get(), 1));
    if (name == "sqlite_sequence") continue;  // comes with a table that has AUTOINCREMENT
    if (HoldsStatistics(name)) {  // only ANALYZE can make these; of this, they stay empty
      change->sql.assign({"ANALYZE main.sqlite_schema"});
      continue;
    }
    const bool is_table = sqlite3_column_int(stmt.get(), 0) != 0;
    if (is_table) change->new_tables.insert(sqlite3_column_int64(stmt.get(), 2));
    change->sql.emplace_back(ColumnText(stmt.get(), 3));
    if (is_table && change->refusal.ok()) change->refusal = ReadTableShape(db, name).status();
  }
  return rc == SQLITE_DONE ? absl::OkStatus() : SqliteError(db, "reading the schema");
}

std::vector<std::string> SchemaChanges::Statements() const {
  std::vector<std::string> all;
  for (const Change& change : changes_) all.insert(all.end(), change.sql.begin(), change.sql.end());
  return all;
}

std::set<int64_t> SchemaChanges::NewTables() const {
  std::set<int64_t> all;
  for (const Change& change : changes_)
    all.insert(change.new_tables.begin(), change.new_tables.end());
  return all;
}

absl::Status SchemaChanges::Check() const {
  for (const Change& change : changes_) RETURN_IF_ERROR(change.refusal);
  return absl::OkStatus();
}

}  // namespace sextant::binlog
