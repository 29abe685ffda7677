// See plan.h.
#include "shards/router/plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "shards/router/assignments.h"
#include "shards/router/constants.h"
#include "shards/router/failure.h"
#include "shards/router/rules.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/own_tables.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

Keys AllOf(const absl::StatusOr<KeysByCursor>& by_cursor) {
  if (!by_cursor.ok()) return {.is_any = true};
  Keys all;
  for (const auto& [cursor, keys] : *by_cursor) all.Add(keys);
  return all;
}

class Planner {
 public:
  Planner(const Schema& schema, LocalDb& plain, const Model& model, const std::string& sql,
          Uses uses)
      : schema_(schema),
        plain_(plain),
        model_(model),
        sql_(sql),
        tokens_(sql),
        uses_(std::move(uses)) {}

  absl::StatusOr<Plan> Run(const sql::StatementKind& kind) {
    plan_.parameter_names = tokens_.parameter_names();
    plan_.asks_session = uses_.Calls({"last_insert_rowid", "changes"}) != nullptr;
    if (uses_.Calls({"total_changes"}) != nullptr) {
      return Cannot("count total_changes()", "add up changes() instead");
    }
    RETURN_IF_ERROR(NoteAccesses());
    RETURN_IF_ERROR(kind.changes_rows() ? PlanWrite(kind) : PlanRead());
    return std::move(plan_);
  }

 private:
  absl::Status NoteAccesses() {
    for (const auto& [action, name, column, within] : uses_.accesses) {
      const Table* const table = schema_.Find(name);
      const bool is_sharded = table != nullptr && table->is_sharded();
      if (DiffersByShard(name)) return Cannot(Text("use ", name), "each shard has its own");
      if (action != SQLITE_READ && IsOwnName(name)) {
        return absl::PermissionDeniedError(Text("only Sextant itself writes the table ", name));
      }
      plan_.reads_tables |= action == SQLITE_READ;
      if (name.starts_with("sqlite_") || name.starts_with("pragma_")) inner_table_ = name;
      if (!is_sharded || (!within.empty() && action != SQLITE_READ)) continue;  // see CheckRules
      int index = table->Find(column);
      if (index < 0 && column == "rowid") index = table->rowid_column;
      if (index < 0 && !column.empty()) {
        return Cannot(Text("use the rowid of ", table->name), "use its primary key");
      }
      if (action != SQLITE_UPDATE) continue;
      plan_.sets_key |= index == table->key;
      plan_.sets_id |= index == table->rowid_column && table->has_id_beside_key();
    }
    return absl::OkStatus();
  }

  // Sets the keys of the plan.
  absl::StatusOr<KeysByCursor> FindKeys() {
    WithoutConstants folded = TakeOutConstants(tokens_);
    if (folded.constants.empty() || !plain_.Prepare(folded.sql).ok()) folded = {sql_};
    proved_sql_ = std::move(folded.sql);
    absl::StatusOr<KeysByCursor> keys = model_.KeysOf(proved_sql_);
    plan_.keys = AllOf(keys);
    plan_.computed_keys.has_mysql_semantics = schema_.settings.mysql_semantics;
    for (auto& [number, constant] : folded.constants) {
      if (plan_.keys.parameters.erase(number) > 0)
        plan_.computed_keys.expressions.push_back(std::move(constant));
    }
    return keys;
  }

  absl::Status PlanRead() {
    FindKeys().IgnoreError();
    // The authorizer is not told of the columns of USING.
    plan_.reads_tables |= tokens_.Count({"FROM"}) > 0;
    plan_.has_limit = tokens_.Count({"LIMIT"}) > 0;
    plan_.has_collate = tokens_.Count({"COLLATE"}) > 0 || schema_.has_view_with_collate;
    const char* const function =
        uses_.Calls({"bm25", "highlight", "snippet", "matchinfo", "offsets"});
    if (function != nullptr || !inner_table_.empty()) {
      plan_.if_spread = Cannot(Text("use ", function != nullptr ? function : inner_table_,
                                    " in a query over several shards"),
                               "ask for it in a query of its own");
    }
    const bool may_spread = plan_.keys.is_any || !plan_.computed_keys.expressions.empty() ||
                            plan_.keys.constants.size() + plan_.keys.parameters.size() > 1;
    if (may_spread && !plan_.asks_session) {
      plan_.aggregate = SplitAggregate(schema_, plain_, tokens_, uses_);
    }
    return absl::OkStatus();
  }

  void FindTarget(const sql::WrittenName& target) {
    behind_target_ = tokens_.IndexAt(sql_.data() + target.end);
    SEXTANT_CHECK(tokens_[behind_target_ - 1].FoldedName() == target.table) << "a stale outline";
    plan_.table = schema_.Find(target.table);
    verb_ = target_ = behind_target_ - (target.schema.empty() ? 1 : 3);
    while (verb_ > 0 && !tokens_[verb_ - 1].Is(")")) --verb_;  // that ends a WITH clause
  }

  absl::Status PlanWrite(const sql::StatementKind& kind) {
    if (HasFailClause(sql_)) return Cannot("keep half a statement", "leave OR FAIL out");
    if (uses_.Calls({"changes"}) != nullptr) {
      return Cannot("call changes() in a write", "read it first, and pass it as a parameter");
    }
    FindTarget(kind.target);
    const bool inserts = kind.verb == sql::Verb::kInsert;
    const bool is_sharded = plan_.table != nullptr && plan_.table->is_sharded();
    const bool is_plain = inserts && !tokens_.HasSubquery(0, tokens_.size());
    if (!is_sharded && (is_plain || !model_.TouchesShardedTable(sql_))) {
      plan_.kind = Plan::kCopied;
      return absl::OkStatus();
    }
    if (inserts) return PlanInsert();
    if (!is_sharded) {
      return Cannot("change a copied table by what it reads of sharded ones",
                    "read those values first, and pass them as parameters");
    }
    return PlanChange();
  }

  absl::Status PlanChange() {
    plan_.kind = Plan::kChange;
    const size_t limits = tokens_.Find({"ORDER", "LIMIT"});
    const size_t end = std::min(tokens_.Find({"RETURNING"}), limits);
    const size_t where = std::min(tokens_.Find({"WHERE"}), end);
    const std::optional<Piece> head = CutKeepingKeys(0, where);
    if (!head.has_value() && plan_.sets_id) return CannotChangeId(*plan_.table);
    if (tokens_.Find({"FROM"}, behind_target_) < where) {
      const size_t name =
          tokens_[behind_target_].Is("AS") ? behind_target_ + 1 : behind_target_ - 1;
      plan_.joined_key = Text(tokens_[name].text, ".", plan_.table->Quoted(plan_.table->key));
    }
    RETURN_IF_ERROR(FindKeysOfChange());
    if (!head.has_value()) {
      plan_.if_spread = CannotChangeKey(*plan_.table);
      return absl::OkStatus();
    }
    plan_.before_where = *head;
    plan_.where = where < end ? tokens_.Cut(where + 1, end) : Piece{"1"};
    plan_.after_where = tokens_.Cut(end, tokens_.size());
    if (!plan_.if_spread.ok()) PlanSelection(where, end, limits);
    return absl::OkStatus();
  }

  std::optional<Piece> CutKeepingKeys(size_t from, size_t to) const {
    if (!plan_.sets_key && !plan_.sets_id) return tokens_.Cut(from, to);
    return KeepingKeys(tokens_, from, to, *plan_.table);
  }

  absl::Status FindKeysOfChange() {
    const absl::StatusOr<KeysByCursor> keys = FindKeys();
    if (!keys.ok()) {
      return Cannot("tell which keys this statement touches", View(keys.status().message()));
    }
    ASSIGN_OR_RETURN(const bool reads_others, ReadsOtherKeys(*keys));
    // MySQL's ORDER BY without a limit is translated with LIMIT -1.
    const size_t limit = tokens_.Find({"LIMIT"});
    const bool is_endless =
        limit == tokens_.size() || tokens_.Cut(limit + 1, tokens_.size()).sql == "-1";
    if (reads_others || !is_endless) {
      plan_.if_spread = Cannot("make a row depend on rows of other keys",
                               "give the statement one shard key, or read first and then write");
    } else if (uses_.has_chance() && tokens_.HasSubquery(0, tokens_.size())) {
      plan_.if_spread = Cannot("draw random values beside a subquery for several keys",
                               "pass the values as parameters");
    }
    return absl::OkStatus();
  }

  // It is possible if only the choice of rows depends on other rows.
  void PlanSelection(size_t where, size_t end, size_t limits) {
    const size_t set = std::min(tokens_.Find({"SET"}), where);
    if (tokens_.HasSubquery(verb_, where) || tokens_.HasSubquery(end, limits) ||
        !plan_.joined_key.empty()) {
      return;
    }
    const Table& table = *plan_.table;
    Piece query = tokens_.Cut(0, verb_);
    query += " SELECT ";
    for (const UniqueKey::Part& part : table.primary_key.parts)
      query += table.Quoted(part.column) + ", ";
    query += table.Quoted(table.key);
    ((query += " FROM ") += tokens_.Cut(target_, set)) += " ";
    ((query += tokens_.Cut(where, end)) += " ") += tokens_.Cut(limits, tokens_.size());
    plan_.selection = {std::move(query), tokens_.Cut(end, limits)};
    // Unique keys and triggers depend on the order in which a shard updates its rows.
    const size_t limit = tokens_.Find({"LIMIT"});
    if (set < where && limits < limit && !tokens_.HasSubquery(limits, limit)) {
      (plan_.selection->ending = tokens_.Cut(end, limit)) += " LIMIT -1";
    }
  }

  // By any cursor but those on the table that is changed.
  absl::StatusOr<bool> ReadsOtherKeys(const KeysByCursor& keys) const {
    ASSIGN_OR_RETURN(const int last_own, model_.LastOwnCursor(*plan_.table));
    std::set<int> others;
    for (const auto& [cursor, sought] : keys) {
      if (cursor > last_own && !sought.empty()) others.insert(cursor);
    }
    if (others.size() != 1) return !others.empty();
    ASSIGN_OR_RETURN(const std::vector<Program> programs, model_.db->List(proved_sql_));
    const int other = *others.begin();
    if (CursorOfFirstPass(programs[0], last_own) == other) return false;
    const auto is_sought = [&](const auto& one) { return !one.second.empty(); };
    return plan_.joined_key.empty() || std::ranges::count_if(keys, is_sought) > 1 ||
           !ListsRowsWithinLoop(programs[0], other, last_own);
  }

  absl::Status PlanInsert() {
    plan_.kind = Plan::kInsert;
    InsertParts& parts = plan_.insert;
    size_t source = behind_target_ + (tokens_[behind_target_].Is("AS") ? 2 : 0);
    parts.head = tokens_.Cut(0, source);
    std::vector<std::string> columns;
    if (tokens_[source].Is("(")) {
      const size_t end = tokens_.Closing(source);
      for (size_t at = source + 1; at < end; at += 2) columns.push_back(tokens_[at].FoldedName());
      source = end + 1;
    } else if (plan_.table != nullptr && !tokens_[source].Is("DEFAULT")) {
      for (const Column& column : plan_.table->columns) {
        if (column.is_plain()) columns.push_back(column.name);
      }
    }
    size_t tail = tokens_.Find({"ON", "RETURNING"}, source);
    while (tokens_[tail].Is("ON") &&
           !(tokens_[tail + 1].Is("CONFLICT") && tokens_[tail + 2].IsAnyOf({"(", "DO"}))) {
      tail = tokens_.Find({"ON", "RETURNING"}, tail + 1);
    }
    parts.is_source_constant = !tokens_.HasSubquery(source, tail);
    if (!tokens_[source].Is("DEFAULT")) CutSource(source, tail);
    if (plan_.table == nullptr) {
      return Cannot("fill a view from sharded tables", "insert into its tables");
    }
    RETURN_IF_ERROR(NameColumns(columns));
    parts.may_stream = !parts.is_source_constant && !MaySeeInsertedRows(parts.source.sql);
    if (!parts.is_source_constant && tail == tokens_.size() && !plan_.asks_session)
      NoteTableCopy(columns);
    const std::optional<Piece> kept = CutKeepingKeys(tail, tokens_.size());
    if (!kept.has_value() && plan_.sets_id) return CannotChangeId(*plan_.table);
    parts.tail = kept.value_or(tokens_.Cut(tail, tokens_.size()));
    if (kept.has_value() && !tokens_.HasSubquery(tail, tokens_.size())) return absl::OkStatus();
    return CheckTail(tokens_.Cut(tail, tokens_.size()));
  }

  // The triggers of a copied table may write any other.
  bool MaySeeInsertedRows(const std::string& query) const {
    return std::ranges::any_of(schema_.objects, [&](const SchemaObject& object) {
      const Table* const table = object.type == "table" ? schema_.Find(object.name) : nullptr;
      const bool may_change =
          table == nullptr ? object.type == "view"
          : table->is_sharded()
              ? std::ranges::count(plan_.table->reach, table->name, &Orders::ShardedTable::name) > 0
              : !plan_.table->is_sharded();
      return may_change && schema::HasName(query, object.name);
    });
  }

  void NoteTableCopy(const std::vector<std::string>& columns) {
    InsertParts& parts = plan_.insert;
    parts.copy = FindTableCopy(schema_, plain_, parts.source.sql, *plan_.table, columns);
    if (!parts.copy.has_value()) return;
    // With IGNORE, MySQL's conversions make any value fit.
    if (tokens_[verb_ + 2].Is("IGNORE")) parts.copy->stays_on_shard = false;
    // The rows of known keys need only their shards.
    if (!AllOf(model_.KeysOf(parts.source.sql)).is_any) parts.copy.reset();
  }

  // With the WITH clause that precedes the verb.
  void CutSource(size_t from, size_t to) {
    Piece& source = plan_.insert.source = tokens_.Cut(0, verb_);
    const bool is_wrapped = verb_ > 0 && tokens_[from].Is("WITH");
    source += is_wrapped ? " SELECT * FROM (" : " ";
    (source += tokens_.Cut(from, to)) += is_wrapped ? ")" : "";
  }

  absl::Status NameColumns(const std::vector<std::string>& names) {
    InsertParts& parts = plan_.insert;
    const Table& table = *plan_.table;
    for (const std::string& name : names) parts.columns.push_back(schema::Quoted(name));
    if (!table.is_sharded()) return absl::OkStatus();
    for (int i = 0; i < std::ssize(names); ++i) {
      const int column = table.Find(names[i]);
      if (column < 0) return Cannot(Text("use the rowid of ", table.name), "use its primary key");
      int* const place = column == table.rowid_column ? &parts.id
                         : column == table.key        ? &parts.key
                                                      : nullptr;
      if (place != nullptr && std::exchange(*place, i) >= 0) {
        return Cannot(Text("insert ", names[i], " twice into a row"), "name it once");
      }
    }
    if (table.rowid_column >= 0 && parts.id < 0) {
      parts.id = static_cast<int>(parts.columns.size());
      parts.columns.push_back(table.Quoted(table.rowid_column));
    }
    if (table.key == table.rowid_column) parts.key = parts.id;
    if (parts.key >= 0) return absl::OkStatus();
    return Cannot(Text("insert into ", table.name, " without its shard key"),
                  Text("give a value for ", table.columns[table.key].name));
  }

  // The upsert and RETURNING must keep to the key of their row.
  absl::Status CheckTail(const Piece& tail) const {
    const InsertParts& parts = plan_.insert;
    const std::string probe = parts.head.sql + RowsSql(parts.columns, 1) + tail.sql;
    const Keys keys = AllOf(model_.KeysOf(probe));
    const std::set<int> own = {static_cast<int>(parts.head.parameters.size()) + parts.key + 1};
    const bool is_local = plan_.table->is_sharded()
                              ? !keys.is_any && keys.constants.empty() && keys.parameters == own
                              : !model_.TouchesShardedTable(probe);
    if (is_local) return absl::OkStatus();
    if (plan_.sets_key) return CannotChangeKey(*plan_.table);
    return Cannot("read rows of other keys in an upsert or in RETURNING", "read them first");
  }

  const Schema& schema_;
  LocalDb& plain_;
  const Model& model_;
  const std::string& sql_;
  const Tokens tokens_;
  const Uses uses_;
  std::string proved_sql_;
  std::string inner_table_;  // one of SQLite's that is read
  // Of a write: the tokens of its verb, of the table's name with its schema, and behind that.
  size_t verb_ = 0, target_ = 0, behind_target_ = 0;
  Plan plan_;
};

}  // namespace

absl::Status CannotChangeKey(const Table& table) {
  return Cannot(Text("change the shard key ", table.name, ".", table.columns[table.key].name),
                table.has_id_beside_key() ? "insert a new row, and delete this one"
                                          : "delete the row and insert it again");
}

absl::Status CannotChangeId(const Table& table) {
  return Cannot(Text("change an id of ", table.name), "leave it out of SET");
}

std::string RowsSql(const std::vector<std::string>& columns, size_t count) {
  const std::vector<std::string> rows(count, Text("(", Placeholders(columns.size()), ")"));
  return Text(" (", absl::StrJoin(columns, ", "), ") VALUES ", absl::StrJoin(rows, ", "), " ");
}

absl::StatusOr<sql::Row> ComputedKeys::For(const sql::Row& values) const {
  if (expressions.empty()) return sql::Row();
  Piece query{"SELECT NULL"};
  for (const Piece& expression : expressions) (query += ", ") += expression;
  ASSIGN_OR_RETURN(const auto calculator, calculators->Take());
  ASSIGN_OR_RETURN(const auto rows, calculator->Query(query.sql, query.With(values).parameters));
  // MySQL's = on a binary column also seeks a text with the same bytes.
  const auto is_only_blob = [&](const sql::Value& key) {
    const auto* const text = std::get_if<std::string>(&key);
    return text != nullptr && IsBinaryData(*text, has_mysql_semantics) &&
           std::ranges::count(rows[0], sql::Value(sql::Blob{*text})) > 0;
  };
  sql::Row keys = rows[0];
  std::erase_if(keys, is_only_blob);
  return keys;
}

bool IsBinaryData(std::string_view text, bool has_mysql_semantics) {
  return !IsUtf8(text) || (has_mysql_semantics && text.find('\0') != std::string_view::npos);
}

bool Plan::has_parameter_as_key() const {
  const auto has_parameters = [](const Piece& key) { return !key.parameters.empty(); };
  return !keys.parameters.empty() || std::ranges::any_of(computed_keys.expressions, has_parameters);
}

std::optional<std::set<Slot>> Plan::SlotsFor(const sql::Row& values) const {
  std::set<Slot> slots;
  const auto add = [&](const sql::Value& key) {
    const std::optional<Slot> slot = SlotOf(key, keys.collation);
    if (slot.has_value()) slots.insert(*slot);
    return slot.has_value() || key == sql::Value();  // no row has the key NULL
  };
  const auto add_parameter = [&](int number) { return add(values[number - 1]); };
  if (keys.is_any) return std::nullopt;
  const absl::StatusOr<sql::Row> computed = computed_keys.For(values);
  const bool are_known = computed.ok() && std::ranges::all_of(*computed, add) &&
                         std::ranges::all_of(keys.constants, add) &&
                         std::ranges::all_of(keys.parameters, add_parameter);
  return are_known ? std::optional(std::move(slots)) : std::nullopt;
}

std::optional<Slot> Plan::OnlySlotFor(const sql::Row& values) const {
  if (kind == kChange ? sets_id : kind != kRead || asks_session) return std::nullopt;
  const std::optional<std::set<Slot>> slots = SlotsFor(values);
  if (!slots.has_value() || slots->size() != 1) return std::nullopt;
  return *slots->begin();
}

absl::StatusOr<Plan> MakePlan(const Schema& schema, LocalDb& plain, const Model& model,
                              const std::string& sql, const sql::StatementKind& kind) {
  Uses uses;
  RETURN_IF_ERROR(plain.Prepare(sql, &uses).status());
  // The first use of a virtual table declares it, which the authorizer takes for an UPDATE.
  const auto declares = [](const Uses::Access& one) {
    return one.action == SQLITE_UPDATE && one.table == "sqlite_master";
  };
  if (std::ranges::any_of(uses.accesses, declares)) {
    RETURN_IF_ERROR(plain.Prepare(sql, &(uses = {})).status());
  }
  return Planner(schema, plain, model, sql, std::move(uses)).Run(kind);
}

absl::StatusOr<sql::Row> ValuesOf(const sql::Statement& statement, const Plan& plan) {
  const std::vector<std::string>& names = plan.parameter_names;
  const size_t given = statement.parameters.size();
  if (given > names.size()) {
    return absl::InvalidArgumentError(
        Text("the statement has ", names.size(), " parameters, but ", given, " values were given"));
  }
  sql::Row values = statement.parameters;
  if (given == names.size() && statement.named_parameters.empty()) return values;
  values.resize(names.size());
  std::map<std::string_view, size_t> index_of;
  for (size_t i = 0; i < names.size(); ++i) {
    if (!names[i].empty()) index_of.emplace(names[i], i);
  }
  std::vector<bool> is_named(names.size());
  for (const auto& [name, value] : statement.named_parameters) {
    auto found = index_of.end();
    for (const char* prefix : {"", ":", "@", "$"}) {
      if (found == index_of.end()) found = index_of.find(prefix + name);
    }
    if (found == index_of.end()) {
      return absl::InvalidArgumentError(Text("the statement has no parameter ", name));
    }
    values[found->second] = value;
    is_named[found->second] = true;
  }
  const bool may_have_gaps = given == 0 && !statement.named_parameters.empty();
  for (size_t i = given; i < names.size(); ++i) {
    if (is_named[i] || (names[i].empty() && may_have_gaps)) continue;
    return absl::InvalidArgumentError(Text(
        "parameter ", names[i].empty() ? Text("?", i + 1) : names[i], " was not given a value"));
  }
  return values;
}

}  // namespace sextant::shard
