// Change: a statement that changes the schema in a way that SQLite cannot by itself. Core.
//
// These are MySQL's definitions, in MySQL's clauses and SQLite's tokens, and
// libSQL's ALTER TABLE ... ALTER COLUMN. The owner runs the steps of Next() and calls it again,
// with the schema as it is then, until is_done().
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "sql/request/types.h"
#include "sql/schema/database.h"
#include "sql/schema/steps.h"
#include "sql/text/schema_edit.h"

namespace sextant::schema {

// A row of the settings table, which is written whenever mysql_semantics is set. A database that
// lacks it was set up by an earlier release, and its new tables match the stored ones.
inline constexpr char kUnicodeMark[] = "mysql_collations";

class Change {
 public:
  // nullopt: the statement is no such change, or its text has several.
  static std::optional<Change> Of(const sql::Statement& statement);

  // The table of an ALTER TABLE, or of a new or dropped index; empty for any other change.
  std::string AlteredTable() const;

  // For a database without kUnicodeMark: only CONVERT TO gives a table its first Unicode collation.
  void KeepNoCase() { keeps_no_case_ = true; }

  // The owner sets them before the first Next(), and enters the result of a kScanStep.
  Circumstances& circumstances() { return circumstances_; }

  absl::StatusOr<Steps> Next(const Database& database);
  bool is_done() const { return is_done_; }
  const std::string& warning() const { return warning_; }
  // The table that the steps of the last Next() copy whole, unless it is temporary. Otherwise
  // empty.
  const std::string& rebuilt_table() const { return rebuilt_table_; }
  // If it is not empty, the next Next() needs Circumstances::is_large of this table.
  std::string TakeTableToMeasure() { return std::exchange(table_to_measure_, ""); }
  // What the steps so far mean. Those of a rebuild drop a table, and the change does not.
  const sql::SchemaEdits& edits() const { return edits_; }
  // Puts a step's error into the terms of the client's statement.
  void Explain(sql::Error* error) const;

 private:
  Change(std::string text, bool is_mysql) : text_(std::move(text)), is_mysql_(is_mysql) {}

  absl::Status Plan(SqlReader& in, const Database& database, Steps* steps);
  absl::Status Create(SqlReader& in, const Database& database, bool is_temporary, Steps* steps);
  absl::Status Alter(SqlReader& in, const Database& database, Steps* steps);
  absl::Status AlterColumn(SqlReader& in, const Database& database, Steps* steps);
  absl::Status AddIndex(SqlReader& in, const Database& database, bool is_unique, Steps* steps);
  absl::Status DropIndex(SqlReader& in, const Database& database, Steps* steps);
  absl::Status Drop(SqlReader& in, const Database& database, std::string_view type, Steps* steps);
  absl::Status Truncate(SqlReader& in, const Database& database, Steps* steps);
  // Gives `after` the stored form that the method needs.
  Method Choose(const Database& database, const Object& object, const Table& before,
                Table* after) const;
  absl::Status Apply(const Database& database, const Object& object, const Table& before,
                     Table after, Steps* steps);

  std::string text_;
  bool is_mysql_;
  bool is_renamed_ = false;  // the columns that the statement renames
  bool is_done_ = false;
  bool keeps_no_case_ = false;
  AskedWay way_;
  std::string table_to_measure_;
  Circumstances circumstances_;
  std::string rebuilt_table_;
  std::string warning_;
  sql::SchemaEdits edits_;
};

}  // namespace sextant::schema
