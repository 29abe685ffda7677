// See workload.h.
#include "bench/generators/workload.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_join.h"
#include "absl/strings/substitute.h"
#include "bench/generators/append_load.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

// In the order of the enum.
constexpr std::array kNames = {"upsert", "read", "insert", "indexed-update", "mix", "batch"};

// $0 stands for the table.
constexpr char kUpsert[] =
    "INSERT INTO $0(id, value) VALUES(?1, ?2) "
    "ON CONFLICT(id) DO UPDATE SET value = excluded.value";
constexpr char kTable[] = "CREATE TABLE $0(id INTEGER PRIMARY KEY, value BLOB)";
constexpr char kIndexedTable[] =
    "CREATE TABLE $0(id INTEGER PRIMARY KEY, k INTEGER NOT NULL, value BLOB)";
constexpr char kSelect[] = "SELECT value FROM $0 WHERE id = ?1";
constexpr char kInsert[] = "INSERT INTO $0(value) VALUES(?1)";
constexpr char kIndexedUpdate[] = "UPDATE $0 SET k = ?2 WHERE id = ?1";

// As sysbench's oltp_read_write: ten point selects, four ranges of a hundred rows, an indexed
// update, another one, a row deleted and put back.
constexpr int kPointSelects = 10;
constexpr int64_t kRangeRows = 100;
constexpr const char* kRanges[] = {
    "SELECT value FROM $0 WHERE id BETWEEN ?1 AND ?2",
    "SELECT sum(k) FROM $0 WHERE id BETWEEN ?1 AND ?2",
    "SELECT value FROM $0 WHERE id BETWEEN ?1 AND ?2 ORDER BY value",
    "SELECT DISTINCT value FROM $0 WHERE id BETWEEN ?1 AND ?2 ORDER BY value",
};
constexpr char kUpdate[] = "UPDATE $0 SET value = ?2 WHERE id = ?1";
constexpr char kDelete[] = "DELETE FROM $0 WHERE id = ?1";
constexpr char kPutBack[] = "INSERT INTO $0(id, k, value) VALUES(?1, ?2, ?3)";

bool HasIndex(Workload workload) {
  return workload == Workload::kIndexedUpdate || workload == Workload::kMix;
}

}  // namespace

std::string_view NameOf(Workload workload) { return kNames.at(static_cast<size_t>(workload)); }

std::vector<std::string> WorkloadNames() { return {kNames.begin(), kNames.end()}; }

absl::StatusOr<Workload> WorkloadOf(std::string_view name) {
  const auto found = std::ranges::find(kNames, name);
  if (found != kNames.end()) return static_cast<Workload>(found - kNames.begin());
  return absl::NotFoundError(
      Text("no workload ", name, "; there are ", absl::StrJoin(kNames, ", ")));
}

std::vector<std::string> FillStatements(const std::string& table, const std::string& columns,
                                        uint64_t rows) {
  constexpr uint64_t kRowsAtOnce = 5000;
  std::vector<std::string> statements;
  for (uint64_t first = 1; first <= rows; first += kRowsAtOnce) {
    statements.push_back(Text("WITH RECURSIVE n(i) AS (SELECT ", first,
                              " UNION ALL SELECT i + 1 FROM n WHERE i < ",
                              std::min(rows, first + kRowsAtOnce - 1), ") INSERT INTO ", table,
                              " SELECT ", columns, " FROM n"));
  }
  return statements;
}

std::vector<std::string> SetUpStatements(const BenchOptions& options) {
  const std::string value = Text("randomblob(", options.value_bytes, ")");
  const bool has_index = HasIndex(options.workload);
  const std::string key = has_index ? Text("abs(random()) % ", options.rows, ", ") : "";
  std::vector<std::string> statements = FillStatements("$0", Text("i, ", key, value), options.rows);
  statements.insert(statements.begin(), has_index ? kIndexedTable : kTable);
  if (has_index) statements.push_back("CREATE INDEX $0_k ON $0(k)");
  for (std::string& sql : statements) sql = absl::Substitute(sql, options.table);
  return statements;
}

int64_t WorkloadRequests::AnyRow() { return static_cast<int64_t>(1 + prng_.Below(options_.rows)); }

client::Blob WorkloadRequests::AnyValue() { return {DrawValue(&prng_, options_.value_bytes)}; }

std::vector<client::Statement> WorkloadRequests::NextMix() {
  std::vector<client::Statement> mix;
  for (int i = 0; i < kPointSelects; ++i) mix.push_back({kSelect, {AnyRow()}});
  for (const char* range : kRanges) {
    const int64_t first = AnyRow();
    mix.push_back({range, {first, first + kRangeRows - 1}});
  }
  mix.push_back({kIndexedUpdate, {AnyRow(), AnyRow()}});
  mix.push_back({kUpdate, {AnyRow(), AnyValue()}});
  const int64_t moved = AnyRow();
  mix.push_back({kDelete, {moved}});
  mix.push_back({kPutBack, {moved, AnyRow(), AnyValue()}});
  return mix;
}

std::vector<client::Statement> WorkloadRequests::NextStatements() {
  switch (options_.workload) {
    case Workload::kRead:
      return {{kSelect, {AnyRow()}}};
    case Workload::kInsert:
      return {{kInsert, {AnyValue()}}};
    case Workload::kIndexedUpdate:
      return {{kIndexedUpdate, {AnyRow(), AnyRow()}}};
    case Workload::kMix:
      return NextMix();
    case Workload::kUpsert:
    case Workload::kBatch:
      break;
  }
  std::vector<client::Statement> upserts(options_.workload == Workload::kBatch ? kRowsOfABatch : 1);
  for (client::Statement& upsert : upserts) upsert = {kUpsert, {AnyRow(), AnyValue()}};
  return upserts;
}

client::Request WorkloadRequests::Next() {
  client::Request request{.statements = NextStatements(),
                          .timeout = absl::Milliseconds(options_.timeout_ms)};
  for (auto& each : request.statements) each.sql = absl::Substitute(each.sql, options_.table);
  request.is_atomic = request.statements.size() > 1;
  return request;
}

}  // namespace sextant::cli
