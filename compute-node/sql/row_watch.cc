// See row_watch.h.
#include "compute-node/sql/row_watch.h"

#include <algorithm>
#include <string_view>

#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/table_references.h"
#include "compute-node/transactions/insert_rewrite.h"
#include "compute-node/transactions/locking_query.h"
#include "sql/sqlite/value_conversion.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

// SQLite may then empty the table without calling the hook.
bool DeletesAllRows(const Statement& statement) {
  if (statement.kind.verb != Verb::kDelete) return false;
  Lexer lexer(std::string_view(statement.sql).substr(statement.kind.target.end));
  if (lexer.Take("AS")) lexer.Next();
  return IsBlankSql(lexer.rest());
}

}  // namespace

void RowWatch::Install(sqlite3* db) {
  const auto is_vetoed = [](void* self) {
    const auto& vetoes = static_cast<RowWatch*>(self)->vetoes_;
    return std::ranges::any_of(vetoes, [](const auto& veto) { return veto(); }) ? 1 : 0;
  };
  sqlite3_commit_hook(db, is_vetoed, this);
  sqlite3_create_function(db, kLockFunction, -1, SQLITE_UTF8 | SQLITE_DIRECTONLY, this, LockRow,
                          nullptr, nullptr);
}

// What cannot be described has no keys, and is looked up again the next time.
const std::shared_ptr<const TableKeys>& RowWatch::Find(const std::string& name) {
  const uint32_t version = connection_.volume_file()->schema_version();
  if (std::exchange(schema_version_, version) != version) tables_.clear();
  std::shared_ptr<const TableKeys>& known = tables_[name];
  if (known != nullptr) return known;
  TableDescription table;
  if (DescribeTable(connection_.db(), name, &table) != SQLITE_OK) table = {};
  if (table.kind == TableDescription::Kind::kNone) schema_version_.reset();
  known = std::make_shared<const TableKeys>(name, std::move(table));
  return known;
}

std::string RowWatch::PlanLocks(const Statement& statement, LockPlan* plan) {
  if (has_own_schema_) tables_.clear();
  std::vector<LockedQuery> queries = FindLockedQueries(statement.sql, statement.kind.locking);
  for (size_t i = 0; i < queries.size(); ++i) {
    LockPlan::Clause& clause = plan->clauses.emplace_back();
    clause.is_shared = statement.kind.locking[i].is_shared;
    clause.skips = statement.kind.locking[i].on_conflict == LockingClause::kSkipLocked;
    for (const std::string& name : statement.kind.locking[i].tables) {
      if (std::ranges::count(queries[i].sources, name, &LockedQuery::Source::alias) == 0)
        plan->unknown_table = name;
    }
    for (const LockedQuery::Source& source : queries[i].sources) {
      if (!source.schema.empty() && source.schema != "main") continue;
      const std::shared_ptr<const TableKeys>& table = Find(source.table);
      if (table->description.kind == TableDescription::Kind::kNone) continue;
      clause.tables.push_back(table);
      plan->names_all_rows &= !table->row_columns.empty();
      if (table->row_columns.empty()) queries[i].arguments += ", 0";
      for (const std::string& column : table->row_columns) {
        queries[i].arguments += Text(", ", QuotedName(source.alias), ".", column);
      }
    }
  }
  return WithLockCalls(statement.sql, queries);
}

void RowWatch::Begin(const Statement& statement, LockPlan* plan, TryLock try_lock) {
  if (has_own_schema_) tables_.clear();
  plan_ = plan;
  try_lock_ = std::move(try_lock);
  wholes_.clear();
  last_name_ = nullptr;
  old_values_.Forget();
  written_ = 0;
  changed_before_ = changed_.size();
  if (!DeletesAllRows(statement)) return;
  const std::shared_ptr<const TableKeys>& table = Find(statement.kind.target.table);
  if (table->description.kind != TableDescription::Kind::kTable) return;
  requests_.insert(requests_.end(),
                   {{.key = kDatabaseKey, .is_shared = true}, {.key = table->key}});
  knows_changed_ &= !table->row_columns.empty();
  changed_.push_back({table});
}

uint64_t RowWatch::End() {
  plan_ = nullptr;
  return written_;
}

void RowWatch::NoteUnwatchedWrite(const StatementKind& kind) {
  if (!connection_.in_transaction() || kind.controls()) return;
  knows_changed_ = false;
  has_own_schema_ |= !kind.changes_rows();
}

void RowWatch::NoteSavepoint(const Statement& statement) {
  const Verb verb = statement.kind.verb;
  if (verb != Verb::kSavepoint && verb != Verb::kRelease && verb != Verb::kRollbackTo) return;
  std::string name;
  for (Lexer lexer(statement.sql); lexer.Peek().CanBeName();) name = lexer.Next().FoldedName();
  if (verb == Verb::kSavepoint)
    return savepoints_.push_back({.name = name, .changed = changed_.size()});
  while (!savepoints_.empty() && savepoints_.back().name != name) savepoints_.pop_back();
  if (savepoints_.empty()) return;
  if (verb == Verb::kRelease) return savepoints_.pop_back();
  changed_.resize(savepoints_.back().changed);
}

bool RowWatch::CountRow(const TableKeys& table, bool is_shared) {
  const bool is_whole =
      ++rows_of_table_[table.key] > kMaxRowsOfTable || (table.row.parts.empty() && !is_shared);
  for (const LockRequest request :
       {LockRequest{kDatabaseKey, true}, LockRequest{table.key, !is_whole}}) {
    if (std::ranges::count(wholes_, request) > 0) continue;
    wholes_.push_back(request);
    requests_.push_back(request);
  }
  return !is_whole && !table.row.parts.empty();
}

sqlite3_value* RowWatch::Read(const TableKeys& table, Version version, int field) {
  if (!version.is_new)
    return old_values_.Read(connection_.db(), {"main", table.name.c_str(), version.rowid}, field);
  sqlite3_value* value = nullptr;
  return sqlite3_preupdate_new(connection_.db(), field, &value) == SQLITE_OK ? value : nullptr;
}

std::optional<LockKey> RowWatch::KeyOf(const TableKeys& table, const TableKeys::Index& index,
                                       Version version) {
  if (&index == &table.row && table.description.has_rowid) {
    return KeyIn(index.key, static_cast<uint64_t>(version.rowid));
  }
  return index.KeyOf([&](size_t part) { return Read(table, version, index.parts[part].field); });
}

void RowWatch::OnRow(int operation, const char* database, const char* name, int64_t rowid_before,
                     int64_t rowid_after) {
  if (std::exchange(last_name_, name) != name) {
    last_table_ = std::string_view(database) == "main" ? Find(FoldName(name)) : nullptr;
    // A virtual table keeps its own tables in order when it is replayed.
    if (last_table_ != nullptr && last_table_->description.kind != TableDescription::Kind::kTable)
      last_table_ = nullptr;
  }
  if (last_table_ == nullptr) return;
  const TableKeys& table = *last_table_;
  const bool has_old = operation != SQLITE_INSERT, has_new = operation != SQLITE_DELETE;
  const Version before{.rowid = rowid_before}, after{.is_new = true, .rowid = rowid_after};
  const bool is_of_trigger = sqlite3_preupdate_depth(connection_.db()) > 0;
  if (!has_old && table.description.has_rowid) {
    int64_t& largest = inserted_[table.name];
    largest = std::max(largest, rowid_after);
  }
  const bool is_counted = CountRow(table, /*is_shared=*/false);
  knows_changed_ &=
      is_counted && !table.row_columns.empty() && connection_.settings().mysql_isolation;
  if (!is_counted) return;
  const auto request = [&](const TableKeys::Index& index) {
    const bool is_row = &index == &table.row;
    const std::optional<LockKey> old_key = has_old ? KeyOf(table, index, before) : std::nullopt;
    const std::optional<LockKey> new_key = has_new ? KeyOf(table, index, after) : std::nullopt;
    if (old_key && (is_row || old_key != new_key)) requests_.push_back({*old_key});
    const bool is_late = is_row && is_of_trigger && !has_old && table.description.has_rowid;
    if (new_key && new_key != old_key)
      (is_late ? ids_of_triggers_ : requests_).push_back({*new_key});
    return std::pair(old_key, new_key);
  };
  const auto [old_row, new_row] = request(table.row);
  std::ranges::for_each(table.unique, request);
  if (!connection_.settings().mysql_isolation) return;
  if (has_old) KeepRow(before);
  if (has_new) KeepRow(after);
  uint64_t hash = KeyIn(old_row.value_or(0), new_row.value_or(0));
  for (int field = 0; has_new && field < sqlite3_preupdate_count(connection_.db()); ++field) {
    if (sqlite3_value* const value = Read(table, after, field))
      hash = KeyIn(hash, HashOfValue(value));
  }
  written_ += hash;
}

void RowWatch::KeepRow(Version version) {
  if (!knows_changed_) return;
  Row name;
  if (last_table_->primary.empty()) name.emplace_back(version.rowid);
  for (const TableKeys::Part& part : last_table_->primary) {
    sqlite3_value* const value = Read(*last_table_, version, part.field);
    name.push_back(value != nullptr ? ValueOfArgument(value) : Value());
  }
  const bool is_known = changed_.size() > changed_before_ && changed_.back().table == last_table_ &&
                        changed_.back().name == name;
  if (!is_known) changed_.push_back({last_table_, std::move(name)});
}

// A row of an outer join may lack a table, whose values are then NULL.
void RowWatch::LockRow(sqlite3_context* context, int count, sqlite3_value** values) {
  auto& self = *static_cast<RowWatch*>(sqlite3_user_data(context));
  sqlite3_result_int(context, 1);
  const auto number = count > 0 ? static_cast<size_t>(sqlite3_value_int64(values[0])) : SIZE_MAX;
  if (self.plan_ == nullptr || number >= self.plan_->clauses.size()) return;
  const LockPlan::Clause& clause = self.plan_->clauses[number];
  const bool is_replay = self.try_lock_ == nullptr;
  if (is_replay && !clause.skips) return;
  const size_t first = self.requests_.size(), first_whole = self.wholes_.size();
  LockKey joined = number;
  size_t next = 1;
  for (const std::shared_ptr<const TableKeys>& table : clause.tables) {
    const size_t at = std::exchange(next, next + std::max<size_t>(table->row_columns.size(), 1));
    if (std::cmp_greater(next, count)) return;
    const std::optional<LockKey> key =
        table->row.KeyOf([&](size_t part) { return values[at + part]; });
    joined = KeyIn(joined, key.value_or(0));
    if (key && !is_replay && self.CountRow(*table, clause.is_shared))
      self.requests_.push_back({*key, clause.is_shared});
  }
  if (!clause.skips) return;
  if (is_replay) return sqlite3_result_int(context, self.plan_->chosen.contains(joined) ? 1 : 0);
  if (self.try_lock_(std::span(self.requests_).subspan(first))) {
    self.plan_->chosen.insert(joined);
    return;
  }
  self.requests_.resize(first);
  self.wholes_.resize(first_whole);
  sqlite3_result_int(context, 0);
}

std::vector<LockRequest> RowWatch::TakeRequests(bool with_ids_of_triggers) {
  if (with_ids_of_triggers) {
    requests_.insert(requests_.end(), ids_of_triggers_.begin(), ids_of_triggers_.end());
    ids_of_triggers_.clear();
  }
  return std::exchange(requests_, {});
}

void RowWatch::Clear() {
  if (std::exchange(has_own_schema_, false)) tables_.clear();
  requests_ = ids_of_triggers_ = std::vector<LockRequest>();
  rows_of_table_.clear();
  inserted_.clear();
  changed_ = std::vector<ChangedRow>();
  knows_changed_ = true;
  savepoints_.clear();
}

}  // namespace sextant::sql
