// See data_statements.h.
#include "frontend/dialect/data_statements.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/printer.h"
#include "sql/schema/sql_reader.h"

namespace sextant::mysql {
namespace {

struct Assignment {
  Expr target;  // kColumn, or a kRow of them
  Expr value;
};

// The tables of a FROM clause, without the parentheses.
void CollectTables(const std::vector<Source>& sources, std::vector<const Source*>* tables) {
  for (const Source& source : sources) {
    source.nested.empty() ? tables->push_back(&source) : CollectTables(source.nested, tables);
  }
}

// Otherwise an outer join or an aggregate could make NULL of a column that is NOT NULL.
bool IsOfOneTable(const Select& select, const Typer& typer) {
  const SelectCore& core = select.cores[0];
  if (select.cores.size() > 1 || !select.with.tables.empty() || core.from.size() != 1) return false;
  const TableInfo* const table = typer.Find(core.from[0]);
  return table != nullptr && !table->is_view &&
         std::ranges::none_of(core.columns, [](const ResultColumn& column) {
           return column.value.select != nullptr || HasAggregate(column.value);
         });
}

class WriteTranslator {
 public:
  WriteTranslator(Cursor& cursor, Schema* schema, SqlWriter* out)
      : in_(cursor), out_(*out), typer_(cursor, schema) {}

  DataStatement Run(const With& with) {
    if (!in_.ok()) return {};
    typer_.Declare(with);
    out_.Print(with);
    out_.NeedSchema();
    if (in_.Accept("UPDATE")) {
      Update();
    } else if (in_.Accept("DELETE")) {
      Delete();
    } else {
      Insert();
    }
    in_.ExpectEnd();
    return std::move(statement_);
  }

 private:
  // How conflicts are resolved, in SQLite's words.
  std::string Modifiers() {
    while (!in_.AcceptAny({"LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK"}).empty()) continue;
    if (in_.Accept("IGNORE")) {
      statement_.written.ignores_errors = true;
      out_.IgnoreErrors();
      return " OR IGNORE";
    }
    const std::string_view words =
        in_.AcceptAny({"OR IGNORE", "OR REPLACE", "OR ABORT", "OR FAIL", "OR ROLLBACK"});
    return words.empty() ? "" : Text(" ", words);
  }

  std::optional<Expr> Where() {
    if (!in_.Accept("WHERE")) return std::nullopt;
    Expr condition = ParseExpression(in_);
    typer_.Resolve(condition);
    return condition;
  }

  void Returning() {
    if (!in_.Accept("RETURNING")) return;
    const std::vector<ResultColumn> columns = ParseResultColumns(in_);
    statement_.columns = typer_.Resolve(columns);
    out_.Write(" RETURNING ");
    out_.Print(columns);
  }

  // WHERE, RETURNING, ORDER BY and LIMIT, in MySQL's order or in SQLite's.
  void Filter() {
    const std::optional<Expr> where = Where();
    out_.Clause("WHERE", where);
    Limits limits = ParseLimits(in_);
    Returning();
    if (limits.order.empty() && !limits.limit.has_value()) limits = ParseLimits(in_);
    typer_.Resolve(limits);
    statement_.has_where = where.has_value();
    statement_.has_limit = limits.limit.has_value();
    if (!limits.order.empty() && !statement_.has_limit)
      limits.limit = Expr{.kind = Expr::kVerbatim, .text = "-1"};
    out_.Print(limits);
  }

  Expr Target() {
    Expr column{.kind = Expr::kColumn, .text = in_.ExpectName()};
    while (in_.Accept(".")) column.table = std::exchange(column.text, in_.ExpectName());
    return column;
  }

  std::vector<Assignment> Assignments() {
    std::vector<Assignment> all;
    do {
      Expr target = in_.Is("(") ? ParseOperand(in_) : Target();
      if (!in_.Accept(":=")) in_.Expect("=");
      all.push_back({std::move(target), ParseExpression(in_)});
    } while (in_.Accept(","));
    return all;
  }

  // The columns with ON UPDATE CURRENT_TIMESTAMP that the statement does not set itself.
  std::vector<const ColumnInfo*> Stamped(const std::vector<Assignment>& assignments,
                                         const Source& source) {
    std::vector<const ColumnInfo*> stamped;
    const TableInfo* const table = typer_.Find(source);
    if (table == nullptr) return stamped;
    for (const ColumnInfo& column : table->columns) {
      const auto sets_it = [&](const Assignment& one) {
        return EqualsIgnoringCase(one.target.text, column.name);
      };
      if (!column.on_update_sql.empty() && std::ranges::none_of(assignments, sets_it))
        stamped.push_back(&column);
    }
    return stamped;
  }

  // The time is set only if another column changes.
  template <typename WriteValue>
  void Stamp(const ColumnInfo& column, std::string_view table,
             const std::vector<const ColumnInfo*>& assigned, WriteValue write_value) {
    const auto old_value = [&](const ColumnInfo& of) {
      out_.Write(QuoteName(table), ".", QuoteName(of.name));
    };
    out_.Write(", ", QuoteName(column.name), " = iif(FALSE");
    for (size_t i = 0; i < assigned.size(); ++i) {
      out_.Write(" OR ");
      old_value(*assigned[i]);
      out_.Write(" COLLATE BINARY IS NOT ");
      write_value(i);
    }
    out_.Write(", ", column.on_update_sql, ", ");
    old_value(column);
    out_.Write(")");
  }

  void Set(const std::vector<Assignment>& assignments, const Source& table) {
    const std::vector<const ColumnInfo*> stamped = Stamped(assignments, table);
    std::vector<const ColumnInfo*> assigned;
    out_.Write(" SET ");
    out_.List(assignments, [&](const Assignment& one) {
      Expr target = one.target;
      if (target.kind == Expr::kColumn && target.table.empty()) target.table = table.visible_name();
      typer_.Resolve(target);
      typer_.Resolve(one.value);
      // SQLite takes no table here. A wrong one is left for it to reject.
      const bool is_own =
          target.kind == Expr::kColumn && EqualsIgnoringCase(target.table, table.visible_name());
      is_own ? out_.Name(target.text) : out_.Print(target);
      out_.Write(" = ");
      const bool is_read_again = &one != &assignments.back() || !stamped.empty();
      is_read_again ? out_.StoredAndRemembered(one.value, target)
                    : out_.Stored(one.value, target.column);
      if (target.column != nullptr) assigned.push_back(target.column);
    });
    for (const ColumnInfo* column : stamped) {
      Stamp(*column, table.visible_name(), assigned,
            [&](size_t i) { out_.Remembered(table, *assigned[i]); });
    }
    out_.ForgetAssignments();
    if (statement_.verb == Verb::kUpdate) NoteUpdated(table, assigned);
  }

  void NoteUpdated(const Source& table, const std::vector<const ColumnInfo*>& assigned) {
    statement_.written.name = table.name;
    statement_.written.sets_references = std::ranges::any_of(assigned, &ColumnInfo::is_reference);
  }

  void Update() {
    statement_.verb = Verb::kUpdate;
    out_.Write("UPDATE", Modifiers(), " ");
    const std::vector<Source> sources = ParseSources(in_);
    in_.Expect("SET");
    const std::vector<Assignment> assignments = Assignments();
    const std::vector<Source> from = in_.Accept("FROM") ? ParseSources(in_) : std::vector<Source>();
    typer_.Declare(sources);
    typer_.Declare(from);
    if (sources.size() > 1 || !sources[0].nested.empty()) return UpdateJoined(sources, assignments);
    out_.Print(sources);
    Set(assignments, sources[0]);
    if (!from.empty()) out_.Write(" FROM ");
    out_.Print(from);
    Filter();
  }

  // Computes the new values in a query over the join, and finds their rows by rowid.
  void UpdateJoined(const std::vector<Source>& sources,
                    const std::vector<Assignment>& assignments) {
    std::vector<const Source*> tables;
    CollectTables(sources, &tables);
    const Source* table = nullptr;
    for (const Assignment& one : assignments) {
      typer_.Resolve(one.target);
      typer_.Resolve(one.value);
      if (one.target.source == nullptr) continue;
      if (table != nullptr && table != one.target.source)
        in_.Refuse("an UPDATE of several tables", "use one statement for each");
      table = one.target.source;
    }
    if (table == nullptr) table = tables[0];
    CheckRowid(*table);
    out_.TableName(*table);
    out_.Write(" SET ");
    size_t count = 0;
    out_.List(assignments, [&](const Assignment& one) {
      out_.Name(one.target.text);
      out_.Write(Text(" = mysql_value", ++count));
    });
    std::vector<const ColumnInfo*> assigned;
    for (const Assignment& one : assignments) {
      if (one.target.column != nullptr) assigned.push_back(one.target.column);
    }
    NoteUpdated(*table, assigned);
    for (const ColumnInfo* column : Stamped(assignments, *table)) {
      Stamp(*column, table->name, assigned,
            [&](size_t i) { out_.Write(Text("mysql_value", i + 1)); });
    }
    out_.Write(" FROM (SELECT ");
    out_.Name(table->visible_name());
    out_.Write("._rowid_ AS mysql_value0");
    count = 0;
    for (const Assignment& one : assignments) {
      out_.Write(", ");
      out_.Stored(one.value, one.target.column);
      out_.Write(Text(" AS mysql_value", ++count));
    }
    JoinedRows(sources, Where());
    out_.Write(") WHERE ");
    out_.Name(table->name);
    out_.Write("._rowid_ = mysql_value0");
  }

  void CheckRowid(const Source& source) {
    const TableInfo* const table = typer_.Find(source);
    if (source.name.empty() || (table != nullptr && !table->has_rowid)) {
      in_.Refuse("a join that changes a view, a subquery or a WITHOUT ROWID table",
                 "use a subquery in WHERE");
    }
  }

  void JoinedRows(const std::vector<Source>& sources, const std::optional<Expr>& where) {
    statement_.has_where = where.has_value();
    out_.Write(" FROM ");
    out_.Print(sources);
    out_.Clause("WHERE", where);
  }

  void Delete() {
    statement_.verb = Verb::kDelete;
    if (!Modifiers().empty()) in_.Refuse("DELETE IGNORE", "leave out IGNORE");
    out_.Write("DELETE FROM ");
    std::vector<std::string_view> targets;
    const bool has_from = in_.Accept("FROM");
    if (!has_from || in_.Is("USING", 1) || in_.Is(",", 1) || in_.Is(". *", 1)) {
      do {
        targets.push_back(in_.ExpectName());
        if (!in_.Accept(". *") && in_.Accept(".")) targets.back() = in_.ExpectName();
      } while (in_.Accept(","));
      in_.Expect(has_from ? "USING" : "FROM");
    }
    const std::vector<Source> sources = ParseSources(in_);
    typer_.Declare(sources);
    if (!targets.empty()) return DeleteJoined(sources, targets);
    out_.Print(sources);
    Filter();
  }

  void DeleteJoined(const std::vector<Source>& sources,
                    const std::vector<std::string_view>& targets) {
    constexpr size_t kMaxTargets = 64;  // the tables of a join in SQLite
    if (targets.size() > kMaxTargets)
      return in_.Refuse("a DELETE from so many tables", "use one statement for each");
    std::vector<const Source*> tables;
    CollectTables(sources, &tables);
    const std::optional<Expr> where = Where();
    const Source* first = nullptr;
    for (const std::string_view target : targets) {
      const auto table = std::ranges::find_if(tables, [&](const Source* one) {
        return EqualsIgnoringCase(one->visible_name(), target);
      });
      if (table == tables.end()) {
        return in_.Fail(
            schema::NumberedError(1109, Text("Unknown table '", target, "' in MULTI DELETE")));
      }
      if (first == nullptr) {
        first = *table;
        CheckRowid(*first);
        out_.TableName(*first);
        out_.Write(" WHERE _rowid_ IN (SELECT ");
      } else if (EqualsIgnoringCase(first->name, (*table)->name)) {
        out_.Write(" UNION SELECT ");
      } else {
        return in_.Refuse("a DELETE from several tables", "use one statement for each");
      }
      out_.Name(target);
      out_.Write("._rowid_");
      JoinedRows(sources, where);
    }
    out_.Write(")");
  }

  void Insert() {
    statement_.verb = Verb::kInsert;
    const bool replaces = in_.Accept("REPLACE");
    replaces ? out_.CheckNulls() : in_.Expect("INSERT");
    const std::string modifiers = Modifiers();
    in_.Accept("INTO");
    in_.ResolveDatabase();
    target_.name = in_.ExpectName();
    if (in_.Accept(".")) target_.database = std::exchange(target_.name, in_.ExpectName());
    if (in_.Accept("AS")) target_.alias = in_.ExpectName();
    table_ = typer_.Find(target_);
    statement_.written.name = target_.name;
    statement_.written.sets_references =
        table_ == nullptr || std::ranges::any_of(table_->columns, &ColumnInfo::is_reference);
    out_.Write(replaces ? "REPLACE" : "INSERT", modifiers, " INTO ");
    out_.Print(std::vector{target_});
    std::vector<std::string_view> names;
    if (!in_.Accept("( )") && !IsAtSelect(in_) && in_.Accept("(")) {
      do {
        names.push_back(Target().text);
      } while (in_.Accept(","));
      in_.Expect(")");
    }
    if (in_.Accept("DEFAULT VALUES")) {
      out_.Write(" DEFAULT VALUES");
    } else if (in_.Accept("SET")) {
      InsertAssigned();
    } else if (!in_.AcceptAny({"VALUES", "VALUE"}).empty()) {
      InsertRows(names);
    } else {
      InsertSelected(names);
    }
    NoteOmitted();
    statement_.is_plain_insert = !replaces && modifiers.empty() && !in_.IsAny({"ON", "AS"});
    Upsert();
    Returning();
  }

  void NoteOmitted() {
    if (table_ == nullptr || !out_.has_semantics()) return;
    const std::set<const ColumnInfo*> given(columns_.begin(), columns_.end());
    for (const ColumnInfo& column : table_->columns) {
      if (!column.is_not_null || column.is_rowid || column.is_generated ||
          !column.default_sql.empty() || given.contains(&column)) {
        continue;
      }
      statement_.written.omitted.push_back(column.name);
      if (!statement_.written.ignores_errors) continue;
      in_.Refuse(Text("INSERT IGNORE without a value for ", column.name), "give it one");
    }
  }

  // Writes the list of columns, and notes which column each of `count` values goes to.
  void Columns(std::vector<std::string_view> names, size_t count) {
    if (table_ == nullptr) return out_.Names(names);
    if (names.empty()) {
      // MySQL expects a value for a generated column, and SQLite does not.
      for (const ColumnInfo& column : table_->columns) {
        if (!column.is_generated || count == table_->columns.size()) columns_.push_back(&column);
      }
      if (std::ranges::none_of(columns_, &ColumnInfo::is_generated)) return;
      for (const ColumnInfo* column : columns_) names.push_back(column->name);
    } else {
      if (names.size() > 2 * table_->columns.size() + 1) return out_.Names(names);
      for (const std::string_view name : names) {
        const auto column = std::ranges::find_if(table_->columns, [&](const ColumnInfo& one) {
          return EqualsIgnoringCase(one.name, name);
        });
        columns_.push_back(column == table_->columns.end() ? nullptr : &*column);
      }
    }
    std::vector<std::string_view> written;
    for (size_t i = 0; i < names.size(); ++i) {
      if (!IsGenerated(i)) written.push_back(names[i]);
    }
    out_.Names(written);
  }
  const ColumnInfo* ColumnAt(size_t i) const { return i < columns_.size() ? columns_[i] : nullptr; }
  bool IsGenerated(size_t i) const { return ColumnAt(i) != nullptr && ColumnAt(i)->is_generated; }

  void Row(const std::vector<Expr>& values) {
    std::string_view before;
    for (size_t i = 0; i < values.size(); ++i) {
      const Expr& value = values[i];
      const bool is_given = value.kind != Expr::kDefault && value.kind != Expr::kNull;
      if (IsGenerated(i)) continue;  // MariaDB's dumps have values for them
      const bool is_id =
          is_given && ColumnAt(i) != nullptr && ColumnAt(i)->is_rowid && !out_.is_definition();
      out_.Write(std::exchange(before, ", "), is_id ? "mysql_given_id(" : "");
      typer_.Resolve(value);
      out_.Stored(value, ColumnAt(i));
      if (is_id) out_.Write(")");
    }
  }

  void InsertRows(const std::vector<std::string_view>& names) {
    bool is_first = true;
    do {
      in_.Accept("ROW");
      in_.Expect("(");
      std::vector<Expr> values = in_.Is(")") ? std::vector<Expr>() : ParseExpressions(in_);
      in_.Expect(")");
      if (values.empty() && names.empty()) {  // every column gets its default
        if (table_ == nullptr && is_first && !in_.IsAny({",", "ON"}))
          return out_.Write(" DEFAULT VALUES");
        values.assign(table_ != nullptr ? table_->columns.size() : 1, {.kind = Expr::kDefault});
      }
      if (is_first) Columns(names, values.size());
      out_.Write(std::exchange(is_first, false) ? " VALUES (" : ", (");
      Row(values);
      out_.Write(")");
      in_.ReleaseTrees();
    } while (in_.Accept(","));
  }

  void InsertAssigned() {
    std::vector<std::string_view> names;
    std::vector<Expr> values;
    for (Assignment& one : Assignments()) {
      names.push_back(one.target.text);
      values.push_back(std::move(one.value));
    }

    Columns(names, values.size());
    out_.Write(" VALUES (");
    Row(values);
    out_.Write(")");
  }

  void InsertSelected(const std::vector<std::string_view>& names) {
    Select select = ParseSelect(in_);
    if (!in_.ok()) return;
    const TypedColumns selected = typer_.Resolve(select);
    const size_t count = selected.size();
    Columns(names, count);
    // SQLite would take the ON of an upsert for a join's.
    SelectCore& last = select.cores.back();
    if (in_.Is("ON") && !last.where.has_value())
      last.where = Expr{.kind = Expr::kBoolean, .text = "TRUE"};
    const bool is_special = std::ranges::any_of(columns_, [this](const ColumnInfo* column) {
      return column != nullptr &&
             (column->is_rowid || column->is_generated || out_.has_semantics());
    });
    out_.Write(" ");
    if (!is_special || (count != 0 && count != columns_.size())) return out_.Print(select);
    std::vector<std::string_view> inner;
    std::vector<Expr> values;
    for (size_t i = 0; i < columns_.size(); ++i) {
      inner.push_back(in_.Keep(Text("value", i)));
      values.push_back({.kind = Expr::kColumn,
                        .text = inner.back(),
                        .type = i < count ? selected[i].type : ValueType()});
    }
    out_.Write("WITH mysql_rows");
    out_.Names(inner);
    out_.Write(" AS (");
    out_.Print(select);
    out_.Write(") SELECT ");
    Row(values);
    out_.Write(" FROM mysql_rows WHERE TRUE");
  }

  void Upsert() {
    const std::string_view alias = in_.Accept("AS") ? in_.ExpectName() : "excluded";
    if (in_.Is("("))
      in_.Refuse("a list of names for the new row", "write alias.column or VALUES(column)");
    if (!in_.IsAny({"ON", "RETURNING"})) return;
    static const TableInfo kUnknown;
    typer_.Declare(alias, table_ != nullptr ? *table_ : kUnknown);
    typer_.Declare(target_.visible_name(), table_ != nullptr ? *table_ : kUnknown, &target_);
    out_.BeginUpsert(alias);
    if (in_.Accept("ON DUPLICATE KEY UPDATE")) {
      out_.Write(" ON CONFLICT DO UPDATE");
      return Set(Assignments(), target_);
    }
    while (in_.Accept("ON CONFLICT")) {
      out_.Write(" ON CONFLICT");
      if (in_.Accept("(")) {
        // It must match the index as that was written, so no types are resolved.
        out_.Write(" (");
        out_.List(ParseOrderings(in_), [this](const Ordering& key) { out_.Print(key.value); });
        in_.Expect(")");
        out_.Write(")");
        if (in_.Accept("WHERE")) out_.Clause("WHERE", ParseExpression(in_));
      }
      if (in_.Accept("DO NOTHING")) {
        out_.Write(" DO NOTHING");
        continue;
      }
      in_.Expect("DO UPDATE SET");
      out_.Write(" DO UPDATE");
      Set(Assignments(), target_);
      out_.Clause("WHERE", Where());
    }
  }

  Cursor& in_;
  SqlWriter& out_;
  Typer typer_;
  DataStatement statement_;

  // Of an INSERT:
  Source target_;
  const TableInfo* table_ = nullptr;
  std::vector<const ColumnInfo*>
      columns_;  // for each value of a row; null: there is no such column
};

}  // namespace

bool IsAtDataStatement(Cursor& cursor) {
  return IsAtSelect(cursor) || cursor.IsAny({"INSERT", "REPLACE", "UPDATE", "DELETE"});
}

DataStatement WriteDataStatement(Cursor& cursor, Schema* schema, SqlWriter* out) {
  With with = ParseWith(cursor);
  if (!IsAtSelect(cursor)) return WriteTranslator(cursor, schema, out).Run(with);
  return WriteQuery(cursor, ParseSelect(cursor, std::move(with)), schema, out);
}

DataStatement WriteQuery(Cursor& cursor, Select select, Schema* schema, SqlWriter* out) {
  cursor.ExpectEnd();
  SessionEffects effects;
  if (cursor.ok() && !out->is_definition()) effects = TakeSessionEffects(cursor, &select);
  if (!cursor.ok()) return {};
  Typer typer(cursor, schema);
  DataStatement query{.verb = Verb::kSelect,
                      .has_where = select.cores[0].where.has_value(),
                      .has_limit = select.limits.limit.has_value(),
                      .columns = typer.Resolve(select),
                      .is_of_one_table = IsOfOneTable(select, typer),
                      .effects = std::move(effects)};
  for (const TypedColumn& column : query.columns) {
    if (schema == nullptr) break;
    query.table_aliases.emplace_back(column.source != nullptr ? column.source->alias : "");
  }
  out->Print(select);
  return query;
}

}  // namespace sextant::mysql
