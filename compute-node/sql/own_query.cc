// See own_query.h.
#include "compute-node/sql/own_query.h"

#include <utility>

#include "compute-node/sql/connection.h"
#include "compute-node/sql/statement_io.h"
#include "sql/sqlite/explain.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::sql {

int RunOwnQuery(Connection& connection, std::string sql, std::vector<Value> parameters,
                std::vector<Row>* rows) {
  const Statement statement{.sql = std::move(sql), .parameters = std::move(parameters)};
  PreparedStatement prepared;
  const int rc = connection.statements().Prepare(statement.sql, &prepared);
  if (rc != SQLITE_OK) return rc;
  if (!BindParameters(statement, prepared).ok()) return SQLITE_RANGE;
  while (connection.Step(prepared.get()) == SQLITE_ROW) {
    if (rows != nullptr) rows->push_back(ReadRow(prepared.get()));
  }
  return sqlite3_reset(prepared.get());
}

int VisitOwnQuery(Connection& connection, const std::string& sql, const Row& parameters,
                  const std::function<void(sqlite3_stmt*)>& on_row) {
  PreparedStatement prepared;
  int rc = connection.statements().Prepare(sql, &prepared);
  for (int i = 0; rc == SQLITE_OK && i < std::ssize(parameters); ++i)
    rc = BindCopy(prepared.get(), i + 1, parameters[i]);
  if (rc != SQLITE_OK) return rc;
  while (connection.Step(prepared.get()) == SQLITE_ROW) on_row(prepared.get());
  return sqlite3_reset(prepared.get());
}

int QueryOwnInteger(Connection& connection, std::string sql, std::vector<Value> parameters,
                    int64_t* integer) {
  std::vector<Row> rows;
  const int rc = RunOwnQuery(connection, std::move(sql), std::move(parameters), &rows);
  const int64_t* const first = rows.empty() ? nullptr : std::get_if<int64_t>(rows[0].data());
  *integer = first != nullptr ? *first : 0;
  return rc;
}

int PinSnapshot(Connection& connection, uint32_t* schema_version) {
  int64_t version = 0;
  const int rc = QueryOwnInteger(connection, "PRAGMA main.schema_version", {}, &version);
  *schema_version = static_cast<uint32_t>(version);
  return rc;
}

// EXPLAIN does not notice that the schema has changed, so a query comes first.
int ReadProgram(Connection& connection, const std::string& sql, std::vector<Instruction>* program) {
  int rc = RunOwnQuery(connection, "SELECT 1 FROM main.sqlite_schema LIMIT 0");
  if (rc != SQLITE_OK) return rc;
  const Connection::Writes writes = connection.writes();
  rc = VisitOwnQuery(connection, "EXPLAIN " + sql, {},
                     [program](sqlite3_stmt* stmt) { program->push_back(ReadInstruction(stmt)); });
  connection.SetWrites(writes);
  return rc;
}

}  // namespace sextant::sql
