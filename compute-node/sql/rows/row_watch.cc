// See row_watch.h.
#include "compute-node/sql/rows/row_watch.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_join.h"
#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/sql_error.h"
#include "compute-node/transactions/insert_rewrite.h"
#include "compute-node/transactions/locking_query.h"
#include "compute-node/transactions/program_reach.h"
#include "sql/request/transaction_rules.h"
#include "sql/sqlite/value_conversion.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

constexpr size_t kMaxKnownPrograms = 1024;

// Selects the name of the parent's row. Its parameters are the child's values.
std::string FindParentSql(const TableKeys& parent, const TableLinks::ForeignKey& link) {
  std::vector<std::string> columns =
      parent.primary_columns.empty() ? parent.row_columns : parent.primary_columns;
  if (!link.to.empty()) columns.clear();
  for (const std::string& name : link.to) columns.push_back(QuotedName(name));
  return Text("SELECT ", absl::StrJoin(parent.row_columns, ","), " FROM ", parent.path, " WHERE ",
              absl::StrJoin(columns, "=? AND "), "=?");
}

}  // namespace

std::string RowByRowDelete(const Statement& statement) {
  if (statement.kind.verb != Verb::kDelete) return "";
  const std::string_view sql = statement.sql;
  Lexer lexer(sql.substr(statement.kind.target.end));
  if (lexer.Take("AS")) lexer.Next();
  if (lexer.Take("NOT") || (lexer.Take("INDEXED") && lexer.Take("BY"))) lexer.Next();
  if (!IsBlankSql(lexer.rest())) return "";
  return Text(sql.substr(0, sql.size() - lexer.rest().size()), " WHERE 1");
}

void RowWatch::Install(sqlite3* db) {
  const auto is_vetoed = [](void* self) {
    const auto& vetoes = static_cast<RowWatch*>(self)->vetoes_;
    return std::ranges::any_of(vetoes, [](const auto& veto) { return veto(); }) ? 1 : 0;
  };
  sqlite3_commit_hook(db, is_vetoed, this);
  sqlite3_create_function(db, kLockFunction, -1, SQLITE_UTF8 | SQLITE_DIRECTONLY, this, LockRow,
                          nullptr, nullptr);
}

// A table that cannot be described has no keys, and is looked up again the next time.
int RowWatch::Find(const std::string& name, std::shared_ptr<const TableKeys>* found) {
  // A transaction keeps its settings when it catches up with a schema that has others.
  const std::pair version(connection_.volume_file()->schema_version(),
                          connection_.settings().mysql_isolation);
  if (std::exchange(schema_version_, version) != version) tables_.clear();
  *found = tables_[name];
  if (*found != nullptr) return SQLITE_OK;
  TableDescription table;
  TableLinks links;
  int rc = DescribeTable(connection_.db(), name, &table);
  if (rc == SQLITE_OK && connection_.settings().mysql_isolation &&
      table.kind != TableDescription::Kind::kNone) {
    rc = ReadTableLinks(connection_.db(), name, &links);
  }
  if (!IsRepeatable(rc)) return rc;
  if (rc != SQLITE_OK) table = {};
  if (table.kind == TableDescription::Kind::kNone) schema_version_.reset();
  *found = tables_[name] =
      std::make_shared<const TableKeys>(name, std::move(table), std::move(links));
  return SQLITE_OK;
}

// The statement may go on, so a lock on the database covers the rows that it cannot name.
std::shared_ptr<const TableKeys> RowWatch::FindOrLockAll(const std::string& name) {
  std::shared_ptr<const TableKeys> table;
  if (Find(name, &table) == SQLITE_OK)
    return table->description.kind == TableDescription::Kind::kTable ? table : nullptr;
  RequestWhole({kDatabaseKey});
  knows_changed_ = false;
  return nullptr;
}

int RowWatch::PlanLocks(const Statement& statement, LockPlan* plan, std::string* sql) {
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
    plan->names_all_rows &= !queries[i].has_derived || !statement.kind.locking[i].tables.empty();
    for (const LockedQuery::Source& source : queries[i].sources) {
      if (!source.schema.empty() && source.schema != "main") continue;
      std::shared_ptr<const TableKeys> table;
      if (const int rc = Find(source.table, &table); rc != SQLITE_OK) return rc;
      plan->names_all_rows &= !table->row_columns.empty();
      if (table->description.kind == TableDescription::Kind::kNone) continue;
      clause.tables.push_back(table);
      if (table->row_columns.empty()) queries[i].arguments += ", 0";
      for (const std::string& column : table->row_columns) {
        queries[i].arguments += Text(", ", QuotedName(source.alias), ".", column);
      }
    }
  }
  *sql = WithLockCalls(statement.sql, queries);
  return SQLITE_OK;
}

// The answer outlasts the compiled statement, which a full cache or a replay can discard.
int RowWatch::IsByKey(const Statement& statement, bool* is_by_key) {
  const uint64_t version = KeyIn(connection_.volume_file()->schema_version(),
                                 connection_.statistics().version().value());
  const uint64_t key =
      KeyIn(KeyIn(connection_.checks_foreign_keys() ? 1 : 0, statement.sql), version);
  if (!by_key_.contains(key)) {
    std::vector<Instruction> program;
    const int rc = ReadProgram(connection_, statement.sql, &program);
    if (rc != SQLITE_OK) return rc;
    if (by_key_.size() == kMaxKnownPrograms) by_key_.clear();
    by_key_[key] = IsProgramByKey(program, statement.kind.verb == Verb::kInsert);
  }
  *is_by_key = by_key_[key];
  return SQLITE_OK;
}

void RowWatch::BeginWith(LockPlan* plan) {
  if (has_own_schema_) tables_.clear();
  plan_ = plan;
  wholes_.clear();
  last_name_ = nullptr;
  old_values_.Forget();
  written_ = {};
  generated_.clear();
  changed_before_ = changed_.size();
  requests_before_ = requests_.size();
  ids_before_ = ids_of_triggers_.size();
}

void RowWatch::Begin(const Statement& statement, LockPlan* plan, TryLock try_lock,
                     RowCapture* capture) {
  SEXTANT_CHECK(capture == nullptr || (plan->is_exact && try_lock != nullptr))
      << "only the first run of an exact statement captures images";
  BeginWith(plan);
  try_lock_ = std::move(try_lock);
  capture_ = capture;
  if (RowByRowDelete(statement).empty()) return;
  const std::shared_ptr<const TableKeys> table = FindOrLockAll(statement.kind.target.table);
  if (table == nullptr) return;
  requests_.insert(requests_.end(),
                   {{.key = kDatabaseKey, .is_shared = true}, {.key = table->key}});
  if (plan->is_exact) return;  // It deletes row by row.
  knows_changed_ &= !table->row_columns.empty();
  changed_.push_back({table});
}

void RowWatch::BeginImages() { BeginWith(&images_plan_); }

WrittenRows RowWatch::End() {
  plan_ = nullptr;
  capture_ = nullptr;
  return written_;
}

void RowWatch::NoteUndone() {
  changed_.resize(std::min(changed_.size(), changed_before_));
  requests_.resize(std::min(requests_.size(), requests_before_));
  ids_of_triggers_.resize(std::min(ids_of_triggers_.size(), ids_before_));
}

void RowWatch::NoteUnchanged(const std::shared_ptr<const TableKeys>& table, Row name,
                             const Row& row) {
  SEXTANT_CHECK(table->primary_columns.empty() || row.size() == table->plain.size());
  if (!table->primary_columns.empty()) name.clear();
  for (const std::string& column : table->primary_columns) {
    const auto found = std::ranges::find(table->plain, column, &TableKeys::PlainColumn::name);
    name.push_back(row[found - table->plain.begin()]);
  }
  changed_.push_back({table, std::move(name)});
}

void RowWatch::LockAtCommit(const TableKeys& table, int64_t rowid) {
  ids_of_triggers_.push_back({*KeyOf(table, table.row, {.rowid = rowid})});
  movable_.insert(ids_of_triggers_.back().key);
}

void RowWatch::NoteUnwatchedWrite(const StatementKind& kind) {
  if (!connection_.in_transaction() || kind.controls()) return;
  knows_changed_ = false;
  has_own_schema_ |= !kind.changes_rows();
}

void RowWatch::NoteSavepoint(const Statement& statement) {
  const Verb verb = statement.kind.verb;
  if (verb != Verb::kSavepoint && verb != Verb::kRelease && verb != Verb::kRollbackTo) return;
  const std::string name = SavepointName(statement);
  if (verb == Verb::kSavepoint)
    return savepoints_.push_back({.name = name, .changed = changed_.size()});
  while (!savepoints_.empty() && savepoints_.back().name != name) savepoints_.pop_back();
  if (savepoints_.empty()) return;
  if (verb == Verb::kRelease) return savepoints_.pop_back();
  changed_.resize(savepoints_.back().changed);
}

void RowWatch::RequestWhole(LockRequest request) {
  if (std::ranges::count(wholes_, request) > 0) return;
  wholes_.push_back(request);
  requests_.push_back(request);
}

bool RowWatch::CountRow(const TableKeys& table, bool is_shared) {
  const bool is_whole =
      ++rows_of_table_[table.key] > kMaxRowsOfTable || (table.row.parts.empty() && !is_shared);
  RequestWhole({kDatabaseKey, true});
  RequestWhole({table.key, !is_whole});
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
  SEXTANT_CHECK(is_watching());
  if (std::exchange(last_name_, name) != name) {
    // A virtual table keeps its own tables in order when it is replayed.
    last_table_ = std::string_view(database) == "main" ? FindOrLockAll(FoldName(name)) : nullptr;
  }
  const bool can_have_image = last_table_ != nullptr && !last_table_->row_columns.empty() &&
                              !last_table_->name.starts_with("sqlite_");
  if (capture_ != nullptr && !can_have_image) {
    capture_->GiveUp();
    capture_ = nullptr;
  }
  if (last_table_ == nullptr) return;
  const TableKeys& table = *last_table_;
  std::optional<Version> before, after;
  if (operation != SQLITE_INSERT) before = Version{.rowid = rowid_before};
  if (operation != SQLITE_DELETE) after = Version{.is_new = true, .rowid = rowid_after};
  if (!before && table.description.has_rowid) {
    int64_t& largest = inserted_[table.name];
    largest = std::max(largest, rowid_after);
  }
  const bool takes_locks = plan_ != &images_plan_;
  const bool is_counted = CountRow(table, /*is_shared=*/false);
  knows_changed_ &=
      is_counted && !table.row_columns.empty() && connection_.settings().mysql_isolation;
  if (!takes_locks) requests_.resize(requests_before_);
  const bool may_move = !before && is_counted && MayNewRowMove();
  if (takes_locks && is_counted) RequestRow(before, after, may_move);
  // Queries come last, because one that fails invalidates the cursor on the old row.
  for (const std::optional<Version>& version : {before, after}) {
    if (version && knows_changed_) KeepRow(*version);
    if (version && plan_->is_exact) HashRow(*version, /*is_insert=*/!before);
  }
  if (before && capture_ != nullptr) CaptureRow(*before, may_move);
  if (after && capture_ != nullptr) CaptureRow(*after, may_move);
  if (takes_locks && after) RequestParents(before, *after);
}

// SQLite numbers the rows of triggers without regard to reservations. An exact statement therefore
// claims no rowid that its client neither gives nor sees, and such rowids make nobody wait.
bool RowWatch::MayNewRowMove() const {
  const bool is_of_trigger = sqlite3_preupdate_depth(connection_.db()) > 0;
  if (!plan_->is_exact) return is_of_trigger && last_table_->description.has_rowid;
  return last_table_->has_hidden_rowid() && (is_of_trigger || connection_.row_ids().numbers_rows());
}

void RowWatch::RequestRow(std::optional<Version> before, std::optional<Version> after,
                          bool may_move) {
  const TableKeys& table = *last_table_;
  const auto request = [&](const TableKeys::Index& index) {
    const bool is_row = &index == &table.row;
    const std::optional<LockKey> old_key = before ? KeyOf(table, index, *before) : std::nullopt;
    const std::optional<LockKey> new_key = after ? KeyOf(table, index, *after) : std::nullopt;
    if (old_key && (is_row || old_key != new_key)) requests_.push_back({*old_key});
    if (new_key && new_key != old_key)
      (is_row && may_move ? ids_of_triggers_ : requests_).push_back({*new_key});
  };
  // No other transaction sees a movable row, and a lock would stall those that choose its rowid.
  const LockKey row = KeyOf(table, table.row, before ? *before : *after).value_or(0);
  const bool is_movable =
      before && (!after || after->rowid == before->rowid) && movable_.contains(row);
  if (!is_movable) request(table.row);
  if (may_move && plan_->is_exact) movable_.insert(row);
  if (!before && !may_move) movable_.erase(row);
  std::ranges::for_each(table.unique, request);
}

// As in InnoDB, a new or changed child shares the lock of its parent. A transaction that deletes
// the parent therefore sees all children, and its images need no check of foreign keys. A session
// without checks takes these locks too, but never one on a whole table, because loaders run at
// once.
void RowWatch::RequestParents(std::optional<Version> before, Version after) {
  const TableKeys& child = *last_table_;
  for (size_t i = 0; i < child.references.size(); ++i) {
    const TableKeys::Index& columns = child.references[i];
    const std::optional<LockKey> key = KeyOf(child, columns, after);
    const bool is_known = !columns.parts.empty();
    if (is_known && (!key || (before && KeyOf(child, columns, *before) == key))) continue;
    const TableLinks::ForeignKey& link = child.links.foreign_keys[i];
    if (!link.has_parent) continue;
    const std::shared_ptr<const TableKeys> parent = FindOrLockAll(link.parent);
    if (parent == nullptr) continue;
    const auto request = [&](sqlite3_stmt* stmt) {
      const auto value = [stmt](size_t part) { return sqlite3_column_value(stmt, part); };
      if (CountRow(*parent, /*is_shared=*/true))
        requests_.push_back({.key = parent->row.KeyOf(value).value_or(0), .is_shared = true});
    };
    const bool is_found = is_known && !parent->row_columns.empty() &&
                          rows_of_table_[parent->key] < kMaxRowsOfTable &&
                          VisitOwnQuery(connection_, FindParentSql(*parent, link),
                                        ValuesOf(columns.parts, after), request) == SQLITE_OK;
    if (!is_found && connection_.checks_foreign_keys()) RequestWhole({parent->key});
  }
}

Row RowWatch::ValuesOf(std::span<const TableKeys::Part> parts, Version version) {
  Row values;
  for (const TableKeys::Part& part : parts) {
    sqlite3_value* const value = Read(*last_table_, version, part.field);
    values.push_back(value != nullptr ? ValueOfArgument(value) : Value());
  }
  return values;
}

void RowWatch::KeepRow(Version version) {
  Row name =
      last_table_->primary.empty() ? Row{version.rowid} : ValuesOf(last_table_->primary, version);
  const bool is_known = changed_.size() > changed_before_ && changed_.back().table == last_table_ &&
                        changed_.back().name == name;
  if (!is_known) changed_.push_back({last_table_, std::move(name)});
}

void RowWatch::CaptureRow(Version version, bool may_move) {
  const TableKeys& table = *last_table_;
  capture_->Add(
      KeyOf(table, table.row, version).value_or(0),
      {.table = last_table_,
       .name = table.description.has_rowid ? Row{version.rowid} : ValuesOf(table.primary, version),
       .kind = version.is_new ? RowImage::kInsert : RowImage::kUpdate,
       .may_move = may_move});
}

// The hashes are added up, because SQLite may visit the rows in another order. Hidden rowids can
// move, so they do not count.
void RowWatch::HashRow(Version version, bool is_insert) {
  const TableKeys& table = *last_table_;
  const int id = table.description.rowid_column;
  const LockKey row = KeyIn(table.key, id >= 0 ? version.rowid : 0);
  if (is_insert && id >= 0 && table.description.columns[id].is_autoincrement &&
      sqlite3_preupdate_depth(connection_.db()) > 0) {
    generated_.insert(row);
  }
  const bool is_generated = generated_.contains(row);
  uint64_t hash = KeyIn(is_generated ? table.key : row, version.is_new ? 1 : 2);
  for (int field = 0; field < sqlite3_preupdate_count(connection_.db()); ++field) {
    sqlite3_value* const value = field != id ? Read(table, version, field) : nullptr;
    if (value != nullptr) hash = KeyIn(hash, HashOfValue(value));
  }
  written_.values += hash;
  if (is_generated) written_.generated_ids += KeyIn(hash, row);
}

// A row of an outer join may lack a table, whose values are then NULL.
void RowWatch::LockRow(sqlite3_context* context, int count, sqlite3_value** values) {
  auto& self = *static_cast<RowWatch*>(sqlite3_user_data(context));
  sqlite3_result_int(context, 1);
  const auto number = count > 0 ? static_cast<size_t>(sqlite3_value_int64(values[0])) : SIZE_MAX;
  if (self.plan_ == nullptr || number >= self.plan_->clauses.size()) return;
  const LockPlan::Clause& clause = self.plan_->clauses[number];
  const bool is_replay = self.try_lock_ == nullptr;
  const bool chooses = clause.skips || self.plan_->keeps_chosen;
  if (is_replay && !chooses) return;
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
  if (!chooses) return;
  if (is_replay) return sqlite3_result_int(context, self.plan_->chosen.contains(joined) ? 1 : 0);
  if (!clause.skips || self.try_lock_(std::span(self.requests_).subspan(first))) {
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
  movable_.clear();
  inserted_.clear();
  changed_ = std::vector<ChangedRow>();
  knows_changed_ = true;
  savepoints_.clear();
}

}  // namespace sextant::sql
