// See alter.h.
#include "sql/schema/alter.h"

#include "common/base/text.h"

namespace sextant::schema {
namespace {

constexpr int kMaxClauses = 1000;

bool Contains(const std::vector<std::string>& names, std::string_view name) {
  return std::ranges::any_of(names, [&](const std::string& one) { return IsSameName(one, name); });
}

bool HasUniqueKey(const Table& table, const std::vector<std::string>& columns) {
  if (columns.empty()) return table.PrimaryKey() != nullptr;
  return std::ranges::any_of(table.indexes, [&](const Index& index) {
    return index.is_unique && index.parts.size() == columns.size() &&
           std::ranges::all_of(index.parts,
                               [&](auto& part) { return Contains(columns, part.column); });
  });
}

class Clauses {
 public:
  Clauses(SqlReader& in, Alteration* out, bool is_renamed)
      : in_(in), out_(*out), table_(out->table), is_renamed_(is_renamed) {}

  void Read() {
    if (in_.Accept("ADD")) return Add();
    if (in_.Accept("DROP")) return Drop();
    if (in_.Accept("MODIFY")) return Modify(/*has_old_name=*/false);
    if (in_.Accept("CHANGE")) return Modify(/*has_old_name=*/true);
    if (in_.Accept("ALTER")) return AlterDefault();
    if (in_.Accept("RENAME")) return Rename();
    out_.forces |= in_.Is("FORCE");
    if (!in_.AcceptAny({"DISABLE KEYS", "ENABLE KEYS", "FORCE"}).empty()) return;
    const bool converts = in_.Accept("CONVERT TO");
    if (converts) table_.collation.clear();
    out_.converts |= converts;
    if (!ReadOption()) in_.FailExpected("ADD, DROP, MODIFY, CHANGE, ALTER or RENAME");
    while (ReadOption()) {
    }
    for (Column& column : table_.columns) {
      if (!converts || !column.type.is_text()) continue;
      column.collation = column.mysql_collation = "";
      column.is_new = true;
    }
  }

 private:
  using ColumnAt = std::vector<Column>::iterator;

  bool ReadOption() { return ReadAskedWay(in_, &out_.way) || ReadTableOption(in_, &table_); }

  // The end, after an error.
  ColumnAt ExpectColumn(const std::string& name) {
    const auto column = FindNamed(table_.columns, name);
    if (column == table_.columns.end()) {
      in_.Fail(NumberedError(1054, Text("Unknown column '", name, "' in '", table_.name, "'")));
    }
    return column;
  }

  // FIRST or AFTER override `at`.
  void Place(Column column, ColumnAt at) {
    if (in_.Accept("FIRST")) at = table_.columns.begin();
    if (in_.Accept("AFTER")) {
      at = ExpectColumn(in_.Name());
      if (at != table_.columns.end()) ++at;
    }
    table_.columns.insert(at, std::move(column));
  }

  void Add() {
    const size_t old_indexes = table_.indexes.size();
    if (in_.Accept("COLUMN") || !ReadConstraint(in_, &table_)) {
      const bool is_optional = in_.Accept("IF NOT EXISTS");
      const bool is_list = in_.Accept("(");
      do {
        Table ignored;
        const bool is_skipped = is_optional && table_.Find(Unquoted(in_.Peek())) != nullptr;
        Column column = ReadColumn(in_, is_skipped ? &ignored : &table_);
        column.is_added = true;
        if (!is_skipped) Place(std::move(column), table_.columns.end());
        in_.Fail(table_.CheckSize());
      } while (is_list && in_.Accept(","));
      if (is_list) in_.Expect(")");
    }
    in_.Fail(table_.CheckSize());
    // An index of its own needs no rebuild.
    for (size_t i = old_indexes; in_.status().ok() && i < table_.indexes.size(); ++i) {
      Index& index = table_.indexes[i];
      index.is_in_table = index.is_primary() || !index.tail.empty();
      for (Column& column : table_.columns)
        column.is_not_null |= index.is_primary() && table_.IsKey(column.name);
    }
  }

  void Drop() {
    const std::string_view kind = in_.AcceptAny(
        {"PRIMARY KEY", "FOREIGN KEY", "CONSTRAINT", "CHECK", "INDEX", "KEY", "COLUMN"});
    const bool is_optional = in_.Accept("IF EXISTS");
    const std::string name = kind == "PRIMARY KEY" ? "PRIMARY" : in_.Name();
    in_.AcceptAny({"CASCADE", "RESTRICT"});
    const auto erase = [&](auto& items) {
      return std::erase_if(items, [&](const auto& item) { return IsSameName(item.name, name); }) >
             0;
    };
    bool is_dropped = false;
    if (kind.empty() || kind == "COLUMN") {
      is_dropped = erase(table_.columns);
      if (is_dropped) ForgetColumn(name);
    } else if (kind == "CONSTRAINT") {
      is_dropped = erase(table_.foreign_keys) || erase(table_.checks) || erase(table_.indexes);
    } else {
      is_dropped = kind == "FOREIGN KEY" ? erase(table_.foreign_keys)
                   : kind == "CHECK"     ? erase(table_.checks)
                                         : erase(table_.indexes);
    }
    if (is_dropped || is_optional) return;
    in_.Fail(NumberedError(1091, Text("Can't DROP '", name, "'; check that column/key exists")));
  }

  // A check of several columns stays, and SQLite then refuses the table.
  void ForgetColumn(const std::string& name) {
    for (Index& index : table_.indexes) {
      const auto is_it = [&](const KeyPart& part) { return IsSameName(part.column, name); };
      if (std::erase_if(index.parts, is_it) > 0) index.stored_name.clear();
    }
    std::erase_if(table_.indexes, [](const Index& index) { return index.parts.empty(); });
    std::erase_if(table_.checks, [&](const Check& check) {
      const auto is_named = [&](const Column& column) {
        return HasName(check.condition.sql, column.name);
      };
      return HasName(check.condition.sql, name) && std::ranges::none_of(table_.columns, is_named);
    });
    std::erase_if(table_.foreign_keys, [&](const ForeignKey& key) {
      return key.columns.size() == 1 && IsSameName(key.columns[0], name);
    });
  }

  void Modify(bool has_old_name) {
    in_.Accept("COLUMN");
    std::string name = has_old_name ? in_.Name() : Unquoted(in_.Peek());
    Column column = ReadColumn(in_, &table_);
    if (has_old_name && is_renamed_) name = column.name;
    auto at = ExpectColumn(name);
    if (at == table_.columns.end()) return;
    if (has_old_name && at->name != column.name)
      out_.renamed_columns.emplace_back(name, column.name);
    if (!has_old_name) column.name = at->name;
    Place(std::move(column), table_.columns.erase(at));
  }

  void AlterDefault() {
    in_.Accept("COLUMN");
    const auto column = ExpectColumn(in_.Name());
    if (column == table_.columns.end()) return;
    if (in_.Accept("DROP DEFAULT")) {
      column->default_value = {};
      return;
    }
    in_.Expect("SET DEFAULT");
    column->default_value = ReadDefault(in_);
    column->has_new_default = true;
  }

  void Rename() {
    const bool is_index = !in_.AcceptAny({"INDEX", "KEY"}).empty();
    if (!is_index && !in_.Accept("COLUMN") && !in_.Peek(1).Is("TO")) {
      in_.AcceptAny({"TO", "AS"});
      out_.new_name = in_.TableName();
      return;
    }
    const std::string from = in_.Name();
    in_.Expect("TO");
    const std::string to = in_.Name();
    if (is_index) {
      const auto index = FindNamed(table_.indexes, from);
      if (index == table_.indexes.end() || index->is_primary()) {
        return in_.Fail(NumberedError(
            1176, Text("Key '", from, "' doesn't exist in table '", table_.name, "'")));
      }
      index->name = to;
      index->former_stored_name = std::exchange(index->stored_name, "");
      index->is_implicit = false;
    } else if (!is_renamed_) {
      const auto column = ExpectColumn(from);
      if (column != table_.columns.end()) column->name = to;
      out_.renamed_columns.emplace_back(from, to);
    }
  }

  SqlReader& in_;
  Alteration& out_;
  Table& table_;
  const bool is_renamed_;
};

}  // namespace

Alteration ReadAlteration(SqlReader& in, Table table, bool is_renamed) {
  Alteration alteration{.table = std::move(table)};
  Clauses clauses(in, &alteration, is_renamed);
  int count = 0;
  do {
    if (++count > kMaxClauses)
      in.Fail(
          Unsupported(Text("ALTER TABLE with more than ", kMaxClauses, " clauses"), "split it"));
    clauses.Read();
  } while (in.Accept(","));
  return alteration;
}

absl::Status CheckChildren(const Database& database, const Table& before, const Table& after) {
  if (!database.checks_foreign_keys) return absl::OkStatus();
  for (const auto& [child, key] : database.ReferencesTo(before.name)) {
    const std::string needed =
        Text("needed in a foreign key constraint '", key.name, "' of table '", child, "'");
    for (const std::string& column : key.parent_columns) {
      if (before.Find(column) == nullptr || after.Find(column) != nullptr) continue;
      return NumberedError(1829, Text("Cannot drop column '", column, "': ", needed));
    }
    if (HasUniqueKey(before, key.parent_columns) && !HasUniqueKey(after, key.parent_columns)) {
      return NumberedError(1553, "Cannot drop index: " + needed);
    }
  }
  return absl::OkStatus();
}

}  // namespace sextant::schema
