// See table_statistics.h.
#include "compute-node/sql/statistics/table_statistics.h"

#include <algorithm>
#include <sstream>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/transactions/insert_rewrite.h"

namespace sextant::sql {
namespace {

// ANALYZE estimates what lies beyond so many entries of an index. A value that this many rows share
// is never worth the index, however many more have it.
constexpr int64_t kCountedEntries = 200'000;
// Ids with large gaps must not make a table look endless.
constexpr int64_t kMostEstimatedRows = 1'000'000'000;

int CountUpTo(Connection& connection, const std::string& path, int64_t limit, int64_t* rows) {
  return QueryOwnInteger(
      connection, Text("SELECT count(*) FROM (SELECT 1 FROM ", path, " LIMIT ?)"), {limit}, rows);
}

// ANALYZE would read all of a table that has no complete index, in one step.
int EstimateRows(Connection& connection, const std::string& path, int64_t* rows) {
  int rc = CountUpTo(connection, path, kCountedEntries, rows);
  if (rc != SQLITE_OK || *rows < kCountedEntries) return rc;
  rc = QueryOwnInteger(connection,
                       Text("SELECT CAST((SELECT max(_rowid_) FROM ", path,
                            ") - (SELECT min(_rowid_) FROM ", path, ") AS INT)"),
                       {}, rows);
  *rows = std::clamp(*rows, kCountedEntries, kMostEstimatedRows);
  return rc;
}

int CountInTransaction(Connection& connection, const std::string& table, TableStatistics* counted) {
  const std::string path = "main." + QuotedName(table);
  int64_t rows = 0;
  int64_t indexes = 0;
  int rc = CountUpTo(connection, path, kSmallTableRows + 1, &rows);
  if (rc == SQLITE_OK) {
    rc = QueryOwnInteger(connection,
                         "SELECT count(*) FROM pragma_index_list(?, 'main') WHERE NOT partial",
                         {table}, &indexes);
  }
  if (rc != SQLITE_OK) return rc;
  if (rows <= kSmallTableRows || indexes == 0) {
    if (rows > kSmallTableRows) rc = EstimateRows(connection, path, &rows);
    counted->by_index = {{"", {std::max(rows, kSmallTableRows)}}};
    return rc;
  }
  rc = RunOwnQuery(connection, Text("PRAGMA analysis_limit=", kCountedEntries));
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection, "ANALYZE " + path);
  return rc == SQLITE_OK ? ReadStatistics(connection, table, counted) : rc;
}

void RollBack(Connection& connection) {
  if (connection.in_transaction())
    sqlite3_exec(connection.db(), "ROLLBACK", nullptr, nullptr, nullptr);
}

}  // namespace

int64_t TableStatistics::rows() const {
  int64_t most = 0;
  for (const auto& [index, numbers] : by_index) most = std::max(most, numbers[0]);
  return most;
}

bool TableStatistics::DiffersFrom(const TableStatistics& other) const {
  if (!is_large() && !other.is_large()) return by_index.empty() != other.by_index.empty();
  // The numbers are rounded up, so 1 and 2 can be neighbours.
  const auto is_near = [](int64_t a, int64_t b) { return std::max(a, b) / 2 <= std::min(a, b); };
  return !std::ranges::equal(by_index, other.by_index, [&](const auto& a, const auto& b) {
    return a.first == b.first && std::ranges::equal(a.second, b.second, is_near);
  });
}

int ReadStatistics(Connection& connection, const std::string& table, TableStatistics* stored) {
  std::vector<Row> rows;
  const int rc =
      RunOwnQuery(connection, "SELECT ifnull(idx, ''), stat FROM main.sqlite_stat1 WHERE tbl = ?",
                  {table}, &rows);
  stored->by_index.clear();
  for (const Row& row : rows) {
    std::istringstream text(ToText(row[1]));
    for (int64_t number = 0; text >> number;) stored->by_index[ToText(row[0])].push_back(number);
  }
  return rc;
}

// SQLite's own ANALYZE counts. Its rows stay in the connection, and are rolled back.
int CountStatistics(Connection& connection, const std::string& table, TableStatistics* counted) {
  connection.volume_file()->SetWritesPrivately(true);
  int rc = RunOwnQuery(connection, "BEGIN");
  if (rc == SQLITE_OK) rc = CountInTransaction(connection, table, counted);
  RollBack(connection);
  connection.volume_file()->SetWritesPrivately(false);
  return rc;
}

int StoreStatistics(Connection& connection, const std::map<std::string, TableStatistics>& tables) {
  Row names;
  for (const auto& [name, statistics] : tables) names.emplace_back(name);
  const std::string marks = absl::StrJoin(std::vector<std::string>(names.size(), "?"), ",");
  int rc = RunOwnQuery(connection, "BEGIN IMMEDIATE");
  if (rc == SQLITE_OK)
    rc = RunOwnQuery(connection, Text("DELETE FROM main.sqlite_stat1 WHERE tbl IN (", marks, ")"),
                     names);
  for (const auto& [name, statistics] : tables) {
    for (const auto& [index, numbers] : statistics.by_index) {
      if (rc != SQLITE_OK) break;
      rc = RunOwnQuery(connection, "INSERT INTO main.sqlite_stat1 VALUES(?, nullif(?, ''), ?)",
                       {name, index, absl::StrJoin(numbers, " ")});
    }
  }
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection, "COMMIT");
  RollBack(connection);
  return rc;
}

}  // namespace sextant::sql
