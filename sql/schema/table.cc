// See table.h: questions about a table, and its SQL for SQLite.
#include "sql/schema/table.h"

#include <set>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "sql/schema/fills.h"
#include "sql/schema/fit.h"
#include "sql/text/sqlite_message.h"
#include "sql/text/table_dialect.h"

namespace sextant::schema {
namespace {

constexpr std::string_view kForeignKeyStem = "_ibfk_";

std::string InParentheses(const Expression& expression) {
  return Text("(", Note(expression.mysql), expression.sql, ")");
}

std::string PartsSql(const Index& index) {
  std::vector<std::string> parts;
  for (const KeyPart& part : index.parts) parts.push_back(PartSql(part, index.is_unique));
  return Text("(", absl::StrJoin(parts, ", "), ")", index.tail.empty() ? "" : " ", index.tail);
}

std::string CommentSql(std::string_view comment) {
  return comment.empty() ? "" : " COMMENT " + Quoted(comment, '\'');
}

std::string CollateSql(std::string_view collation) {
  return collation.empty() ? "" : " COLLATE " + Quoted(collation);
}

std::string ColumnNote(const Column& column) {
  std::string attributes = CollateSql(column.mysql_collation) + CommentSql(column.comment);
  if (!column.on_update_sql.empty()) {
    attributes += Text(" ON UPDATE NOW(", DigitsOfNow(column.on_update_sql).value_or(0), ")");
  }
  const std::string type = column.type.Text();
  if (attributes.empty() && ParseColumnType(column.declared).Text() == type) return "";
  return Note(type + attributes);
}

// Every protocol keeps to the values of an ENUM. MySQL's error is the name of the check.
std::string EnumCheck(const Column& column) {
  if (column.type.family != Family::kEnum || column.type.values.empty()) return "";
  std::vector<std::string> values;
  for (const std::string& value : column.type.values) values.push_back(Quoted(value, '\''));
  return Text(" CONSTRAINT ", Quoted(Text(sql::kEnumCheck, column.name, "'")), " CHECK (",
              Quoted(column.name), " IN (", absl::StrJoin(values, ", "), "))");
}

// A generated name is stored without that of its table, so that it follows when that is renamed.
std::string ForeignKeySql(const ForeignKey& key, std::string_view table) {
  const size_t begin = key.name.starts_with(Text(table, kForeignKeyStem)) ? table.size() : 0;
  return Text("CONSTRAINT ", Quoted(key.name.substr(begin)), " FOREIGN KEY ", NamesSql(key.columns),
              " REFERENCES ", Quoted(key.parent),
              key.parent_columns.empty() ? "" : " " + NamesSql(key.parent_columns),
              key.on_delete.empty() ? "" : " ON DELETE " + key.on_delete,
              key.on_update.empty() ? "" : " ON UPDATE " + key.on_update,
              key.deferrable.empty() ? "" : " " + key.deferrable);
}

// `stem` gives the name for a number that counts from 1.
template <typename Item, typename Stem>
void NameAll(std::vector<Item>& items, Stem stem) {
  std::set<std::string> taken;
  for (const Item& item : items) taken.insert(Lower(item.name));
  for (Item& item : items) {
    for (int number = 1; item.name.empty(); ++number) {
      const std::string name = stem(item, number);
      if (taken.insert(Lower(name)).second) item.name = name;
    }
  }
}

}  // namespace

std::string_view Column::MissingValue() const {
  const std::string_view sql = fill.empty() ? default_value.sql : fill;
  return IsSameName(sql, "NULL") ? "" : sql;
}

bool Index::BeginsWith(const std::vector<std::string>& columns) const {
  return parts.size() >= columns.size() &&
         std::equal(columns.begin(), columns.end(), parts.begin(),
                    [](auto& column, auto& part) { return IsSameName(column, part.column); });
}

const Column* Table::Find(std::string_view column) const {
  const auto found = FindNamed(columns, column);
  return found != columns.end() ? &*found : nullptr;
}

const Index* Table::PrimaryKey() const {
  const auto found = std::ranges::find_if(indexes, &Index::is_primary);
  return found != indexes.end() ? &*found : nullptr;
}

bool Table::IsKey(std::string_view column) const {
  const Index* const key = PrimaryKey();
  return key != nullptr && std::ranges::any_of(key->parts, [&](const KeyPart& part) {
           return IsSameName(part.column, column);
         });
}

const Column* Table::RowidColumn() const {
  const Index* const key = PrimaryKey();
  if (!has_rowid || key == nullptr || key->parts.size() != 1) return nullptr;
  const Column* const column = Find(key->parts[0].column);
  return column != nullptr && IsSameName(column->declared, "INTEGER") ? column : nullptr;
}

absl::Status Table::CheckSize() const {
  constexpr size_t kMaxColumns = 2000;  // as in SQLite
  constexpr size_t kMaxConstraints = 1000, kMaxKeyParts = 10'000;
  if (columns.size() > kMaxColumns)
    return NumberedError(1117, Text("Too many columns: the limit is ", kMaxColumns));
  if (indexes.size() + foreign_keys.size() + checks.size() > kMaxConstraints) {
    return NumberedError(1069, Text("Too many keys and checks: the limit is ", kMaxConstraints));
  }
  size_t parts = 0;
  for (const Index& index : indexes) parts += index.parts.size();
  for (const ForeignKey& key : foreign_keys) parts += key.columns.size();
  if (parts <= kMaxKeyParts) return absl::OkStatus();
  return NumberedError(1070,
                       Text("Too many key parts: the limit is ", kMaxKeyParts, " in a table"));
}

void Table::NameConstraints() {
  for (ForeignKey& key : foreign_keys) {
    if (key.name.starts_with(kForeignKeyStem)) key.name.insert(0, name);
  }
  NameAll(indexes, [](const Index& index, int number) {
    const std::string& column = index.parts[0].column;
    if (IsSameName(column, "PRIMARY")) ++number;
    return Text(column.empty() ? "functional_index" : column, number > 1 ? Text("_", number) : "");
  });
  NameAll(foreign_keys, [&](const ForeignKey&, int n) { return Text(name, kForeignKeyStem, n); });
  NameAll(checks, [&](const Check&, int n) { return Text(name, "_chk_", n); });
}

std::string NowSql(int64_t digits) {
  if (digits == 0) return "CURRENT_TIMESTAMP";
  return Text("(substr(strftime('%Y-%m-%d %H:%M:%f000', 'now'), 1, ", 20 + digits, "))");
}

std::optional<int64_t> DigitsOfNow(std::string_view sql) {
  for (int64_t digits = 0; digits <= 6; ++digits) {
    if (IsSameName(sql, NowSql(digits))) return digits;
  }
  return std::nullopt;
}

std::string NamesSql(const std::vector<std::string>& names) {
  const auto quote = [](std::string* out, const std::string& name) { *out += Quoted(name); };
  return Text("(", absl::StrJoin(names, ", ", quote), ")");
}

// The note follows the name, because ALTER TABLE of SQLite cuts a definition before its name.
std::string ColumnSql(const Column& column, const Table& table) {
  std::string sql = Quoted(column.name) + ColumnNote(column);
  if (!column.declared.empty()) sql += " " + column.declared;
  if (column.is_counter) {
    const Index* const key = table.PrimaryKey();
    sql += Text(" PRIMARY KEY ", key != nullptr && !key->tail.empty() ? key->tail + " " : "",
                "AUTOINCREMENT");
  }
  if (column.is_not_null) sql += " NOT NULL";
  if (!column.not_null_conflict.empty()) sql += " " + column.not_null_conflict;
  sql += CollateSql(column.collation);
  sql += DefaultClause(column);
  if (!column.generated.sql.empty()) {
    sql += Text(" AS ", InParentheses(column.generated), column.is_stored ? " STORED" : "");
  }
  return sql + EnumCheck(column) + (column.is_checked ? FitCheckSql(column, table) : "");
}

std::string DefinitionsSql(const Table& table) {
  std::vector<std::string> all;
  for (const Column& column : table.columns) all.push_back(ColumnSql(column, table));
  const bool has_counter = std::ranges::any_of(table.columns, &Column::is_counter);
  for (const Index& index : table.indexes) {
    if (!index.is_in_table || (index.is_primary() && has_counter)) continue;
    all.push_back(index.is_primary()
                      ? "PRIMARY KEY " + PartsSql(index)
                      : Text("CONSTRAINT ", Quoted(index.name), " UNIQUE ", PartsSql(index)));
  }
  for (const ForeignKey& key : table.foreign_keys) all.push_back(ForeignKeySql(key, table.name));
  for (const Check& check : table.checks) {
    all.push_back(
        Text("CONSTRAINT ", Quoted(check.name), " CHECK ", InParentheses(check.condition)));
  }
  std::vector<std::string> options;
  if (!table.has_rowid) options.emplace_back(" WITHOUT ROWID");
  if (table.is_strict) options.emplace_back(" STRICT");
  return Text(" ", sql::MarkOf(sql::Dialect::kMysql), " (",
              Note(CollateSql(table.collation) + CommentSql(table.comment)), "\n  ",
              absl::StrJoin(all, ",\n  "), "\n)", absl::StrJoin(options, ","));
}

std::string IndexNote(const Index& index) {
  const std::string options = CommentSql(index.comment) + (index.is_implicit ? " IMPLICIT" : "");
  const bool is_plain = options.empty() && index.name == index.stored_name;
  return is_plain ? "" : Note(Quoted(index.name) + options);
}

// A unique index must compare only the prefix. Any other serves more queries without one.
std::string PartSql(const KeyPart& part, bool is_unique) {
  std::string sql = part.column.empty() ? InParentheses(part.expression) : Quoted(part.column);
  if (part.prefix > 0) {
    sql =
        is_unique ? Text("substr(", sql, ", 1, ", part.prefix, ")") : sql + Note(Text(part.prefix));
  }
  if (!part.collation.empty()) sql += " COLLATE " + Quoted(part.collation);
  return part.is_descending ? sql + " DESC" : sql;
}

std::string IndexSql(const Index& index, std::string_view table) {
  return Text(IndexNote(index), " ON ", Quoted(table), " ", PartsSql(index));
}

}  // namespace sextant::schema
