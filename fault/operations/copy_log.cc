// See copy_log.h.
#include "fault/operations/copy_log.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <utility>

#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "fault/load/load.h"
#include "fault/load/statements.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::fault {
namespace {

constexpr char kSelectLists[] = "SELECT k, v FROM lists";

using TextRows = std::vector<std::vector<std::string>>;

// Parameters that `text` has are bound to 0 and the largest key.
absl::StatusOr<TextRows> Select(sqlite3* database, const std::string& text) {
  sql::SqliteQuery query(database, text, {int64_t{0}, INT64_MAX});
  TextRows rows;
  while (query.Next()) {
    std::vector<std::string>& row = rows.emplace_back();
    for (int i = 0; i < sqlite3_column_count(query.statement()); ++i)
      row.push_back(query.TextAt(i));
  }
  if (query.code() == SQLITE_OK) return rows;
  return absl::DataLossError(
      Text(sqlite3_db_filename(database, "main"), ": ", sqlite3_errmsg(database)));
}

// The lists of a file that passes SQLite's check, and has whole registers and the bank's total.
absl::StatusOr<Lists> ListsOfFile(const std::string& path) {
  sql::SqliteDatabase database;
  const int code = sql::OpenSqlite(path, SQLITE_OPEN_READONLY, &database);
  sqlite3* const opened = database.get();
  if (code != SQLITE_OK) return absl::DataLossError(Text(path, ": ", sqlite3_errstr(code)));
  ASSIGN_OR_RETURN(const TextRows check, Select(opened, "PRAGMA integrity_check(1)"));
  if (check != TextRows{{"ok"}}) return absl::DataLossError(Text(path, ": ", check.at(0).at(0)));
  const Statements all = ReadAllOf(0, 0);
  ASSIGN_OR_RETURN(const TextRows registers, Select(opened, all.at(1).sql()));
  if (std::ranges::any_of(registers, [](const auto& row) { return row.at(1) == Text(kTorn); })) {
    return absl::DataLossError(Text(path, " has a register that is half written"));
  }
  ASSIGN_OR_RETURN(const TextRows total, Select(opened, all.at(2).sql()));
  if (total != TextRows{{Text(kBankTotal)}}) {
    return absl::DataLossError(Text(path, " has a bank total of ", total.at(0).at(0)));
  }
  ASSIGN_OR_RETURN(const TextRows rows, Select(opened, kSelectLists));
  Lists lists;
  for (const auto& row : rows) lists[std::strtoll(row[0].c_str(), nullptr, 10)] = ParseList(row[1]);
  return lists;
}

absl::StatusOr<Lists> ListsOfPrimary(const Deployment& deployment) {
  client::Client cluster(deployment.state(deployment.primary()).ComputeAddresses());
  const auto session = cluster.NewSession(
      {.connect_patience = deployment.timeout(), .patience = deployment.timeout()});
  ASSIGN_OR_RETURN(const client::Reply reply, session->Execute(kSelectLists));
  Lists lists;
  for (const client::Row& row : reply.rows()) {
    lists[std::get<int64_t>(row.at(0))] = ParseList(client::ToText(row.at(1)));
  }
  return lists;
}

}  // namespace

std::string CopyLog::NewFile() { return Text("copies/", ++files_, ".db"); }

absl::Status CopyLog::Add(const std::string& file, DatabaseCopy copy) {
  copy.name = Text(file, ", ", copy.name, ",");
  if (deployment_->plan().has_shards()) copy.as_of_lsn.reset();  // each shard has its own
  ASSIGN_OR_RETURN(copy.lists, ListsOfFile(deployment_->Path(file)));
  ASSIGN_OR_RETURN(copy.original, ListsOfPrimary(*deployment_));
  copies_.push_back(std::move(copy));
  return absl::OkStatus();
}

absl::Status CopyLog::AddSaved(const std::string& file, Nanos from, Nanos until) {
  ASSIGN_OR_RETURN(Lists lists, ListsOfFile(deployment_->Path(file)));
  saved_.push_back({file, std::move(lists), from, until});
  return absl::OkStatus();
}

std::vector<Anomaly> CopyLog::Check(const std::vector<ListTransaction>& history) const {
  std::vector<Anomaly> anomalies;
  for (const DatabaseCopy& copy : copies_) {
    if (auto anomaly = CheckCopy(copy, history)) anomalies.push_back(*std::move(anomaly));
  }
  for (const auto& [file, lists, from, until] : saved_) {
    auto anomaly = CheckSavedCommits(file + ", the replaced region,", lists, from, until, history);
    if (anomaly) anomalies.push_back(*std::move(anomaly));
  }
  return anomalies;
}

}  // namespace sextant::fault
