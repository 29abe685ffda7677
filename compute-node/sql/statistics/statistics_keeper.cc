// See statistics_keeper.h.
#include "compute-node/sql/statistics/statistics_keeper.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/auth/user_table.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/rows/table_links.h"

namespace sextant::sql {
namespace {

constexpr absl::Duration kRoundInterval = absl::Seconds(1);
// A count that has failed may fail again, as at a lost page.
constexpr absl::Duration kPauseAfterFailure = absl::Seconds(10);
// The keeper works for a twentieth of the time, in slices. Its waits for pages count as work.
constexpr absl::Duration kSlice = absl::Milliseconds(2);
constexpr int kRestPerWork = 19;
constexpr absl::Duration kLongestRest = absl::Seconds(1);
// Between two counts, at least a tenth of a table's rows change, and at most four times as many.
constexpr int64_t kFirstDueDivisor = 10, kLastDueFactor = 4;
// This bounds the time under the write lock.
constexpr size_t kTablesOfCommit = 200;

// The name, the trees and the number of indexes of each ordinary table. Virtual tables plan with
// their own knowledge of their shadow tables.
constexpr char kListTables[] =
    "SELECT tbl_name, group_concat(name || rootpage), sum(type = 'index') FROM main.sqlite_schema "
    "WHERE rootpage > 0 AND tbl_name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND tbl_name IN "
    "(SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'table')";
// All shards must write their copies of a table in the same way, and so with the same plans.
constexpr char kOnlyShardedTables[] =
    " AND lower(tbl_name) IN (SELECT table_name FROM main.sextant_shard_keys)";

}  // namespace

void StatisticsKeeper::Start() {
  task_.Start(
      "statistics", [this] { return Renew() == SQLITE_OK ? kRoundInterval : kPauseAfterFailure; },
      kRoundInterval);
}

void StatisticsKeeper::Stop() {
  task_.Stop();
  connection_.reset();
}

int StatisticsKeeper::Renew() {
  const auto is_due = [](const auto& entry) { return entry.second.changes >= entry.second.due_at; };
  if (!TakeChanges() && !MustStore() && std::ranges::none_of(tables_, is_due)) return SQLITE_OK;
  rested_at_ = run::Now();
  if (connection_ == nullptr && !Connect()) return SQLITE_CANTOPEN;
  // The reported changes may not be durable yet. What is stored follows them in the log.
  connection_->file().SetPosition(executor_.engine().head());
  connection_->file().SetPatience(executor_.options().default_timeout);
  int rc = connection_->RefreshFacts(Connection::AsOf::kNewest);
  if (rc == SQLITE_OK && connection_->facts().schema_version != schema_version_) rc = ListTables();
  if (rc != SQLITE_OK) return rc;
  for (auto& [folded_name, table] : tables_) {
    if (table.changes < table.due_at) continue;
    const int counted = Rest() ? Count(table) : SQLITE_INTERRUPT;
    rc = rc == SQLITE_OK ? counted : rc;
  }
  const int stored = task_.is_stopping() ? SQLITE_OK : Store();
  return rc == SQLITE_OK ? stored : rc;
}

// A statement's count includes the rows of its triggers.
bool StatisticsKeeper::TakeChanges() {
  bool may_have_new_schema = executor_.table_changes().schema_version() > schema_version_;
  for (const auto& [name, rows] : executor_.table_changes().TakeRows()) {
    const auto written = tables_.find(name);
    may_have_new_schema |= written == tables_.end();
    if (written == tables_.end()) continue;
    written->second.changes += rows;
    for (const std::string& filled : written->second.filled_by_triggers) {
      if (const auto other = tables_.find(filled); other != tables_.end())
        other->second.changes += rows;
    }
  }
  return may_have_new_schema;
}

// While all tables are small, no plan can be slow, and the keeper commits nothing.
bool StatisticsKeeper::MustStore() const {
  const auto is_large = [](const auto& entry) { return entry.second.rows > kSmallTableRows; };
  return !unstored_.empty() && std::ranges::any_of(tables_, is_large);
}

bool StatisticsKeeper::Connect() {
  auto opened = executor_.engine().Open(executor_.options().connection);
  if (!opened.ok()) return false;
  connection_ = *std::move(opened);
  connection_->SetCancelled(
      [this] { return !connection_->volume_file()->holds_write_lock() && !Rest(); });
  connection_->volume_file()->reader().SetReadsOnce();
  return true;
}

int StatisticsKeeper::ListTables() {
  const SchemaFacts& facts = connection_->facts();
  std::vector<Row> rows;
  if (facts.settings.auto_statistics && facts.has_statistics) {
    const int rc = RunOwnQuery(
        *connection_, Text(kListTables, facts.is_sharded ? kOnlyShardedTables : "", " GROUP BY 1"),
        {}, &rows);
    if (rc != SQLITE_OK) return rc;
  }
  std::map<std::string, Table> listed;
  for (const Row& row : rows) {
    Table table{.name = ToText(row[0]), .trees = ToText(row[1])};
    if (auth::IsReservedName(table.name)) continue;
    const std::string folded_name = FoldName(table.name);
    const auto known = tables_.find(folded_name);
    if (known != tables_.end() && known->second.trees == table.trees) {
      table = known->second;
    } else if (const int rc = Adopt(&table, std::get<int64_t>(row[2])); rc != SQLITE_OK) {
      return rc;
    }
    listed.emplace(folded_name, std::move(table));
  }
  tables_ = std::move(listed);
  std::erase_if(unstored_,
                [this](const auto& entry) { return !tables_.contains(FoldName(entry.first)); });
  schema_version_ = *facts.schema_version;
  return SQLITE_OK;
}

// What has changed under an earlier writer is not known. So only statistics that are complete
// spare a table its count, and those of a small table say nothing of its size.
int StatisticsKeeper::Adopt(Table* table, int64_t indexes) {
  unstored_.erase(table->name);
  TableStatistics stored;
  if (!Rest()) return SQLITE_INTERRUPT;
  if (const int rc = ReadStatistics(*connection_, table->name, &stored); rc != SQLITE_OK) return rc;
  table->rows = stored.rows();
  const auto counted_indexes = std::ssize(stored.by_index) - (stored.by_index.contains("") ? 1 : 0);
  if (stored.is_large() && counted_indexes >= indexes)
    table->due_at = table->rows / kFirstDueDivisor;
  return SQLITE_OK;
}

int StatisticsKeeper::Count(Table& table) {
  TableStatistics stored;
  TableStatistics counted;
  TableLinks links;
  int rc = ReadStatistics(*connection_, table.name, &stored);
  if (rc == SQLITE_OK) rc = CountStatistics(*connection_, table.name, &counted);
  if (rc == SQLITE_OK) rc = ReadTableLinks(connection_->db(), FoldName(table.name), &links);
  if (rc != SQLITE_OK) return rc;
  const bool is_new = counted.DiffersFrom(stored);
  table.filled_by_triggers = std::move(links.filled_by_triggers);
  table.rows = std::max(counted.rows(), kSmallTableRows);
  table.changes = 0;
  table.due_at = std::clamp(is_new ? 0 : 2 * table.due_at, table.rows / kFirstDueDivisor,
                            table.rows * kLastDueFactor);
  unstored_.erase(table.name);
  if (is_new) unstored_.emplace(table.name, std::move(counted));
  return SQLITE_OK;
}

// Whatever keeps the results from being stored now, the next round tries again.
int StatisticsKeeper::Store() {
  if (!MustStore()) return SQLITE_OK;
  const auto guard = executor_.write_lock().AcquireBlocking(kRoundInterval);
  const auto would_fail = [head = executor_.engine().head()](const SnapshotHold& hold) {
    return hold.read_point == head && hold.may_fail_if_behind;
  };
  if (!guard.ok() || std::ranges::any_of(executor_.SnapshotHolds(), would_fail)) return SQLITE_OK;
  const auto end = std::ranges::next(unstored_.begin(), kTablesOfCommit, unstored_.end());
  connection_->file().SetPatience(kRoundInterval);
  connection_->file().SetHoldsWriteLock(true);
  int rc = connection_->RefreshFacts(Connection::AsOf::kNewest);
  if (rc == SQLITE_OK && connection_->facts().schema_version == schema_version_) {
    rc = StoreStatistics(*connection_, {unstored_.begin(), end});
    if (rc == SQLITE_OK) unstored_.erase(unstored_.begin(), end);
  }
  connection_->file().SetHoldsWriteLock(false);
  return rc;
}

bool StatisticsKeeper::Rest() {
  const absl::Duration worked = run::Now() - rested_at_;
  if (worked < kSlice) return !task_.is_stopping();
  const bool goes_on = task_.Sleep(std::min(worked * kRestPerWork, kLongestRest));
  rested_at_ = run::Now();
  return goes_on;
}

}  // namespace sextant::sql
