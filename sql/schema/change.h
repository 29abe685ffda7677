// Change: a statement that changes the schema in a way that SQLite cannot by itself. Core.
//
// These are MySQL's definitions, which a frontend sends in a note behind the first word, and
// libSQL's ALTER TABLE ... ALTER COLUMN. The owner runs the steps of Next() and calls it again,
// with the schema as it is then, until is_done().
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "sql/schema/database.h"
#include "sql/schema/steps.h"

namespace sextant::schema {

// The statement to send for a definition in MySQL's clauses and SQLite's tokens. A node of an
// earlier release ignores the note, and runs the rest if SQLite understands it.
std::string ChangeSql(std::string_view definition);

class Change {
 public:
  // Takes the first statement off `sql` if it is such a change. A frontend writes all SQL of a
  // MySQL client. In that of any other client, a note is the user's comment.
  static std::optional<Change> Take(std::string_view* sql, bool is_of_mysql_client = true);

  // The table of an ALTER TABLE; empty for any other change.
  std::string AlteredTable() const;

  absl::StatusOr<Steps> Next(const Database& database);
  bool is_done() const { return is_done_; }
  const std::string& warning() const { return warning_; }
  // The message of a step's error, in the terms of the client's statement.
  std::string Explain(std::string message) const;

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
  absl::Status Apply(const Database& database, const Object& object, const Table& before,
                     Table after, Steps* steps);

  std::string text_;
  bool is_mysql_;
  bool is_renamed_ = false;  // the columns that the statement renames
  bool is_done_ = false;
  std::string warning_;
};

}  // namespace sextant::schema
