// See row_ids.h.
#include "compute-node/sql/rows/row_ids.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/own_query.h"
#include "sql/sqlite/describe_table.h"

namespace sextant::sql {
namespace {

// The query tells whether a name means a rowid table of main. It searches in SQLite's order.
constexpr char kFindTable[] =
    "SELECT schema = 'main' AND type = 'table' AND NOT wr FROM pragma_table_list(?1) "
    "WHERE ?2 IN ('', lower(schema)) ORDER BY schema <> 'temp', schema <> 'main'";
constexpr char kHasSequences[] = "SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_sequence'";

// A statement reserves this many ids in each table that its triggers fill. A larger block would
// leave larger gaps. Triggers can use more ids, but a concurrent statement may then wait for them.
constexpr int64_t kIdsOfTriggers = 16;

// Lists all triggers if the table ?1 has one. Naming the temporary schema would create that schema.
std::string ListTriggersSql(bool with_temporary) {
  const auto of = [](const char* schema) {
    return Text("SELECT tbl_name, sql FROM ", schema, ".sqlite_schema WHERE type = 'trigger'");
  };
  return Text("WITH triggers AS (", of("main"), with_temporary ? " UNION ALL " + of("temp") : "",
              ") SELECT sql FROM triggers "
              "WHERE EXISTS (SELECT 1 FROM triggers WHERE lower(tbl_name) = ?1)");
}

}  // namespace

void RowIds::Install(sqlite3* db) {
  sqlite3_create_function(db, kRowIdFunction, 2, SQLITE_UTF8 | SQLITE_DIRECTONLY, this, Call,
                          nullptr, nullptr);
}

int RowIds::Plan(std::string_view insert, const StatementKind& kind, InsertPlan* plan) {
  const WrittenName& target = kind.target;
  const Table* table = nullptr;
  if (const int rc = FindTable(target, &table); rc != SQLITE_OK) return rc;
  plan->kind = table->kind;
  if (table->kind != InsertPlan::kRewritten) return SQLITE_OK;
  SEXTANT_CHECK(!table->names.id_names.empty()) << "a rewritten INSERT must name the rowid";
  std::optional<RewrittenInsert> rewritten = NameRowIds(insert, kind, table->names);
  if (!rewritten.has_value()) {
    plan->kind = InsertPlan::kUnreservable;
    return SQLITE_OK;
  }
  plan->sql = std::move(rewritten->sql);
  plan->ids = {.table = target.table,
               .id_name = table->names.id_names.front(),
               .by_row = std::vector<int64_t>(rewritten->rows)};
  return FindFloor(plan->ids, table->may_have_sequence, &plan->floor);
}

// A version identifies a schema only once it is committed, and says nothing of temporary objects.
int RowIds::FindTable(const WrittenName& target, const Table** table) {
  uint32_t version = 0;
  if (const int rc = PinSnapshot(connection_, &version); rc != SQLITE_OK) return rc;
  const bool is_lasting =
      version == connection_.volume_file()->schema_version() && !connection_.has_other_schemas();
  if (!is_lasting || schema_version_ != version) tables_.clear();
  schema_version_ = is_lasting ? std::optional(version) : std::nullopt;
  auto found = tables_.find({target.schema, target.table});
  if (found == tables_.end()) {
    Table read;
    if (const int rc = ReadTable(target, &read); rc != SQLITE_OK) return rc;
    found = tables_.emplace(std::pair(target.schema, target.table), std::move(read)).first;
  }
  *table = &found->second;
  return SQLITE_OK;
}

int RowIds::ReadTable(const WrittenName& target, Table* table) {
  int64_t has_rowid = 0;
  int rc = QueryOwnInteger(connection_, kFindTable, {target.table, target.schema}, &has_rowid);
  if (rc != SQLITE_OK || has_rowid == 0 || target.table.starts_with("sqlite_")) return rc;
  std::vector<Row> triggers;
  int64_t has_sequences = 0;
  rc = ReadNames(target.table, &table->names);
  if (rc == SQLITE_OK) {
    rc = RunOwnQuery(connection_, ListTriggersSql(connection_.has_other_schemas()), {target.table},
                     &triggers);
  }
  if (rc == SQLITE_OK) rc = QueryOwnInteger(connection_, kHasSequences, {}, &has_sequences);
  // A row that a trigger inserts could get an id that the statement has reserved for its next row.
  const bool may_insert_itself = std::ranges::any_of(triggers, [&](const Row& trigger) {
    const auto* const sql = std::get_if<std::string>(trigger.data());
    return sql != nullptr && InsertsInto(*sql, target.table);
  });
  const bool is_reservable = !may_insert_itself && !table->names.id_names.empty();
  table->kind = is_reservable ? InsertPlan::kRewritten : InsertPlan::kUnreservable;
  table->may_have_sequence = has_sequences != 0;
  return rc;
}

int RowIds::ReadNames(const std::string& table, RowidTable* names) {
  TableDescription described;
  const int rc = DescribeTable(connection_.db(), table, &described);
  names->id_names = {"rowid", "_rowid_", "oid"};
  for (int i = 0; const ColumnDescription& column : described.columns) {
    const std::string name = FoldName(column.name);
    std::erase(names->id_names, name);
    if (column.is_plain()) names->columns.push_back(name);
    if (i++ == described.rowid_column) names->id_names.insert(names->id_names.begin(), name);
  }
  return rc;
}

int RowIds::FindFloor(const ReservedIds& ids, bool may_have_sequence, int64_t* floor) {
  const std::string largest =
      Text("SELECT max(", QuotedName(ids.id_name), ") FROM main.", QuotedName(ids.table));
  int rc = QueryOwnInteger(connection_, largest, {}, floor);
  int64_t sequence = 0;
  if (rc == SQLITE_OK && may_have_sequence) {
    rc = QueryOwnInteger(connection_,
                         "SELECT seq FROM main.sqlite_sequence WHERE name = ?1 COLLATE NOCASE",
                         {ids.table}, &sequence);
  }
  *floor = std::max({*floor, sequence, int64_t{0}});
  return rc;
}

int RowIds::AreFree(const ReservedIds& ids, bool* are_free) {
  *are_free = true;
  if (std::ranges::all_of(ids.by_row, [](int64_t id) { return id == 0; })) return SQLITE_OK;
  const std::string lookup =
      Text("SELECT 1 FROM main.", QuotedName(ids.table), " WHERE ", QuotedName(ids.id_name), "=?1");
  for (const int64_t id : ids.by_row) {
    int64_t is_taken = 0;
    const int rc = id != 0 ? QueryOwnInteger(connection_, lookup, {id}, &is_taken) : SQLITE_OK;
    if (is_taken != 0) *are_free = false;
    if (rc != SQLITE_OK || is_taken != 0) return rc;
  }
  return SQLITE_OK;
}

int RowIds::FindTablesOfTriggers(const std::string& target,
                                 std::vector<std::shared_ptr<const TableKeys>>* tables) {
  std::shared_ptr<const TableKeys> written, table;
  if (const int rc = connection_.row_watch().Find(target, &written); rc != SQLITE_OK) return rc;
  for (const std::string& name : written->links.filled_by_triggers) {
    if (const int rc = connection_.row_watch().Find(name, &table); rc != SQLITE_OK) return rc;
    if (std::ranges::any_of(table->description.columns, &ColumnDescription::is_autoincrement))
      tables->push_back(table);
  }
  return SQLITE_OK;
}

int RowIds::ReserveForTriggers(const std::string& target, const Source& source,
                               std::vector<IdBlock>* blocks) {
  const Connection::Writes writes = connection_.writes();
  std::vector<std::shared_ptr<const TableKeys>> tables;
  int rc = FindTablesOfTriggers(target, &tables);
  if (rc != SQLITE_OK) return rc;
  for (const std::shared_ptr<const TableKeys>& table : tables) {
    const TableDescription& described = table->description;
    IdRequest request{
        .table = table->name, .count = kIdsOfTriggers, .has_write_lock = source.has_write_lock};
    rc = FindFloor({table->name, described.columns[described.rowid_column].name},
                   /*may_have_sequence=*/true, &request.floor);
    if (rc != SQLITE_OK) break;
    const std::optional<int64_t> first =
        source.coordinator->access()->ids.Reserve(source.owner, request);
    if (first.has_value()) blocks->push_back({table->name, *first, *first + (kIdsOfTriggers - 1)});
    if (!first.has_value() || *first - 1 == request.floor) continue;
    rc = RunOwnQuery(connection_,
                     "REPLACE INTO main.sqlite_sequence(rowid, name, seq) "
                     "VALUES((SELECT rowid FROM main.sqlite_sequence WHERE name = ?1), ?1, ?2)",
                     {described.name, *first - 1});
    if (rc != SQLITE_OK) break;
  }
  connection_.SetWrites(writes);
  return rc;
}

void RowIds::SettleBlocks(const std::vector<IdBlock>& blocks, TransactionCoordinator& coordinator) {
  const std::map<std::string, int64_t>& inserted = connection_.row_watch().inserted();
  for (const IdBlock& block : blocks) {
    const int64_t used = inserted.contains(block.table) ? inserted.at(block.table) : 0;
    const auto machines = coordinator.access();
    machines->ids.Return(block.table, block.first, block.last);
    machines->ids.NoteInserted(block.table, used);
  }
}

void RowIds::Begin(ReservedIds* ids, const Source& source) {
  ids_ = ids;
  source_ = source;
  has_given_id_ = false;
  rows_of_query_ = 0;
  last_used_ = last_reserved_ = source.floor;
}

void RowIds::End() {
  if (ids_ != nullptr) ReturnUnused();
  ids_ = nullptr;
}

void RowIds::ReturnUnused() {
  if (last_used_ >= last_reserved_) return;
  SEXTANT_CHECK(source_.coordinator != nullptr) << "a replay has reserved ids";
  source_.coordinator->access()->ids.Return(ids_->table, last_used_ + 1, last_reserved_);
  last_reserved_ = last_used_;
}

void RowIds::Call(sqlite3_context* context, int /*count*/, sqlite3_value** arguments) {
  auto& self = *static_cast<RowIds*>(sqlite3_user_data(context));
  auto row = static_cast<size_t>(sqlite3_value_int64(arguments[0]));
  sqlite3_result_value(context, arguments[1]);
  if (self.ids_ == nullptr) return;
  std::vector<int64_t>& by_row = self.ids_->by_row;
  if (row == SIZE_MAX) {  // the number of rows is unknown, so each block of ids is twice the last
    row = self.rows_of_query_++;
    if (row == by_row.size()) by_row.resize(2 * row + 1);
  }
  if (row >= by_row.size()) return;
  if (sqlite3_value_type(arguments[1]) != SQLITE_NULL) {  // later rows are numbered after it
    self.has_given_id_ = true;
    self.last_used_ = std::max<int64_t>(self.last_used_, sqlite3_value_int64(arguments[1]));
  } else if (const int64_t id = self.IdOf(row); id != 0) {
    sqlite3_result_int64(context, id);
  }
}

// The ids of a statement are reserved as one block, because MySQL's clients compute them from the
// first.
int64_t RowIds::IdOf(size_t row) {
  int64_t& id = ids_->by_row[row];
  if (id != 0 || source_.coordinator == nullptr) return id;
  if (last_used_ >= last_reserved_) {
    const IdRequest request{.table = ids_->table,
                            .floor = last_used_,
                            .count = static_cast<int64_t>(ids_->by_row.size() - row),
                            .has_write_lock = source_.has_write_lock};
    const std::optional<int64_t> first =
        source_.coordinator->access()->ids.Reserve(source_.owner, request);
    if (!first.has_value()) return 0;
    last_used_ = *first - 1;
    last_reserved_ = last_used_ + request.count;
  }
  SEXTANT_CHECK(last_used_ < last_reserved_) << "a row would get an id that is not reserved";
  id = ++last_used_;
  return id;
}

}  // namespace sextant::sql
