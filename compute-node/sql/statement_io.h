// Values into and out of prepared statements: parameters, and the results of one request so far.
#pragma once

#include <sqlite3.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "compute-node/sql/statement_cache.h"
#include "sql/request/types.h"

namespace sextant::sql {

// INVALID_ARGUMENT: too many or too few parameters, or a name that the statement does not have.
absl::Status BindParameters(const Statement& statement, const PreparedStatement& prepared);
// The same, but `visit` gets each slot of the compiled text, its index in the typed text, and its
// value or null.
using ParameterVisitor = absl::FunctionRef<absl::Status(int slot, int index, const Value* value)>;
absl::Status VisitParameters(const Statement& statement, const PreparedStatement& prepared,
                             ParameterVisitor visit);

// About the bytes of its text and its values.
size_t SizeOf(const Statement& statement);
// A hash of its text and its values.
uint64_t Fingerprint(const Statement& statement);

// The row that `stmt` stands on.
Row ReadRow(sqlite3_stmt* stmt);

// Collects StatementResults, and cuts them where a response is full.
class ResultBuilder {
 public:
  // What the translation of a MySQL statement knows beyond SQLite (mysql::TypedSql).
  struct Translation {
    std::span<const std::string> expression_types, table_aliases;
    bool is_of_one_table = true;
    std::string_view warning;
  };

  void BeginStatement();
  // Whether columns name their table from now on.
  void SetNamesTables(bool names_tables) { names_tables_ = names_tables; }
  // The row that `stmt` stands on.
  void AddRow(sqlite3_stmt* stmt);
  // The statement is done; says what it changed.
  void EndStatement(sqlite3_stmt* stmt, int64_t changes, int64_t last_insert_rowid,
                    std::string_view warning = {});
  // For the statements from now on. What it refers to must live until it is replaced.
  void SetTranslation(const Translation& translation) { translation_ = translation; }
  void SetReport(const WriteReport& report) { results_.back().report = report; }
  // The whole result of a statement that SQLite does not run.
  void AddResult(Row row) { results_.push_back({.rows = {std::move(row)}}); }
  // The statement is not run, but told of.
  void Describe(const PreparedStatement& prepared);
  // Forgets what the statement under way has given: it is run again.
  void RestartStatement();
  // Forgets all but the first `count` results.
  void Truncate(size_t count);
  size_t count() const { return results_.size(); }
  StatementResult& last() { return results_.back(); }
  // Forgets the rows of the statement under way: they are too large to be sent.
  void DropRows();
  // Forgets everything.
  void Clear();

  // Since results were last taken.
  size_t rows() const { return rows_; }
  size_t bytes() const { return bytes_; }  // about

  // All of it; the statement under way continues in the next response.
  std::vector<StatementResult> TakeChunk();
  // All of it, when no statement is under way.
  std::vector<StatementResult> TakeAll();

 private:
  void DescribeColumns(sqlite3_stmt* stmt);

  std::vector<StatementResult> results_;
  bool is_described_ = false;
  bool names_tables_ = false;
  Translation translation_;
  size_t rows_ = 0;
  size_t bytes_ = 0;
};

}  // namespace sextant::sql
