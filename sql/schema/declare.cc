// See declare.h.
#include "sql/schema/declare.h"

#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/schema/fit.h"
#include "sql/schema/mysql_form.h"
#include "sql/schema/stored_value.h"

namespace sextant::schema {
namespace {

constexpr std::string_view kSpatialTypes[] = {
    "geometry",   "point",           "linestring",   "polygon",
    "multipoint", "multilinestring", "multipolygon", "geometrycollection"};

template <typename Item>
absl::Status CheckDistinct(const std::vector<Item>& items, int number, std::string_view what) {
  std::set<std::string> names;
  for (const Item& item : items) {
    if (names.insert(Lower(item.name)).second) continue;
    if (number == 1061 && item.name == "PRIMARY") {
      return NumberedError(1068, "Multiple primary key defined");
    }
    return NumberedError(number, Text("Duplicate ", what, " name '", item.name, "'"));
  }
  return absl::OkStatus();
}

absl::Status CheckKeys(const Table& table) {
  std::vector<std::string> columns;
  for (const Index& index : table.indexes) {
    for (const KeyPart& part : index.parts) {
      if (!part.column.empty()) columns.push_back(part.column);
    }
  }
  for (const ForeignKey& key : table.foreign_keys) {
    columns.insert(columns.end(), key.columns.begin(), key.columns.end());
  }
  for (const std::string& column : columns) {
    if (table.Find(column) != nullptr) continue;
    return NumberedError(1072, Text("Key column '", column, "' doesn't exist in table"));
  }
  return absl::OkStatus();
}

// Only the rowid counts up. A unique counter of a table without a primary key can become that.
absl::Status DeclareCounter(const Column& column, Table* table) {
  const auto is_its_key = [&](const Index& index) {
    return index.parts.size() == 1 && index.BeginsWith({column.name});
  };
  if (table->PrimaryKey() == nullptr && std::ranges::any_of(table->indexes, [&](auto& index) {
        return index.is_unique && is_its_key(index);
      })) {
    table->indexes.push_back({.name = "PRIMARY",
                              .parts = {{.column = column.name}},
                              .is_unique = true,
                              .is_in_table = true});
  }
  if (table->PrimaryKey() != nullptr && is_its_key(*table->PrimaryKey())) return absl::OkStatus();
  return Unsupported("an AUTO_INCREMENT column that is not the table's only PRIMARY KEY column",
                     "make it the primary key, and the other key UNIQUE");
}

// It has the fewest digits from which the same number is read.
std::string RealSql(double real) {
  for (int digits = kExactDigits;; ++digits) {
    std::string sql = absl::StrFormat("%.*g", digits, real);
    if (double read = 0; digits == 17 || (absl::SimpleAtod(sql, &read) && read == real)) return sql;
  }
}

absl::Status DeclareDefault(Column* column) {
  const ColumnType& type = column->type;
  // SQLite's default has no fraction unless it is asked for.
  std::string& sql = column->default_value.sql;
  const bool is_now = DigitsOfNow(sql).has_value() || IsSameName(sql, "(CURRENT_TIMESTAMP)");
  if (is_now && type.family == Family::kDateTime) {
    sql = NowSql(std::min<int64_t>(type.length.value_or(0), 6));
  }
  std::optional<sql::Value> literal = LiteralValue(sql);
  if (!literal.has_value()) {
    const std::string converted = ConvertedSql(sql, type);
    if (sql.empty() || converted == sql || HasCurrentTime(*column)) return absl::OkStatus();
    column->default_value = {Text("(", converted, ")"), ShownDefault(*column).value_or("")};
    return absl::OkStatus();
  }
  const bool is_number = type.family == Family::kInteger || type.family == Family::kDecimal;
  if (is_number && std::holds_alternative<sql::Blob>(*literal)) {  // 0x10
    literal = Comparand(*literal, ParseColumnType("bit(63)"));
  }
  const absl::StatusOr<sql::Value> stored = StoredValue(*literal, type, column->name);
  if (!stored.ok())
    return NumberedError(1067, Text("Invalid default value for '", column->name, "'"));
  sql = LiteralSql(*stored);
  return absl::OkStatus();
}

// Replaces the name by that of the collation which serves for it.
absl::Status ResolveCollation(std::string* name, std::string* warning) {
  if (name->empty()) return absl::OkStatus();
  std::string nearest = sql::NearestMysqlName(*name);
  if (nearest.empty()) return Unsupported(Text("collation ", *name), sql::kCollationAdvice);
  if (warning->empty()) *warning = sql::SubstitutionWarning(*name);
  *name = std::move(nearest);
  return absl::OkStatus();
}

void ConvertGenerated(Column* column) {
  Expression& value = column->generated;
  const std::string converted = ConvertedSql(value.sql, column->type);
  if (value.sql.empty() || converted == value.sql) return;
  if (value.mysql.empty()) value.mysql = value.sql;
  value.sql = converted;
}

absl::Status DeclareStrictly(const Table& table, Column* column) {
  const ColumnType& type = column->type;
  if (std::ranges::count(kSpatialTypes, type.name) > 0) {
    return Unsupported(Text("the spatial type ", type.name), "use JSON, or SQLite's R*Tree");
  }
  const bool has_fraction = type.family == Family::kDateTime || type.family == Family::kTime;
  const int most = has_fraction ? 6 : 65;
  if ((has_fraction || type.family == Family::kDecimal) && type.length > most) {
    return NumberedError(1426, Text("Too-big precision ", *type.length, " specified for '",
                                    column->name, "'. Maximum is ", most));
  }
  ConvertGenerated(column);
  if (type.is_text() && column->collation.empty()) {
    std::string& wanted = column->mysql_collation;
    if (wanted.empty()) wanted = table.collation;
    const sql::Collation collation =
        wanted.empty() ? sql::Collation::kGeneral : sql::CollationOfMysql(wanted);
    if (collation != sql::Collation::kBinary) column->collation = sql::SqliteName(collation);
  } else if (type.is_text() && IsSameName(column->collation, "NOCASE")) {
    column->mysql_collation = sql::MysqlName(sql::Collation::kNoCase);  // see ReadTable
  }
  return DeclareDefault(column);
}

absl::Status DeclareColumn(Table* table, Column* column, bool has_mysql_semantics) {
  ColumnType& type = column->type;
  // A bare INTEGER PRIMARY KEY is SQLite's way to ask for a rowid, and keeps that meaning.
  const bool is_rowid = table->RowidColumn() == column && !column->is_not_null;
  if (type.name == "integer" && has_mysql_semantics && !is_rowid && !table->is_strict) {
    type.name = "int";
    type.bytes = 4;
    column->declared = type.Declared();
  }
  if (column->is_counter) {
    RETURN_IF_ERROR(DeclareCounter(*column, table));
    column->declared = "INTEGER";
    column->collation = CounterCollation(type);
    return absl::OkStatus();
  }
  // Other names stay as written, because programs that use SQLite's protocols see them.
  const bool is_spelled_otherwise = type.Declared().find(' ') != std::string::npos;
  if (type.name == "integer" && type.is_unsigned) {
    column->declared = "INTEGER";  // as a primary key it is a rowid
  } else if (is_spelled_otherwise && !table->is_strict) {
    column->declared = type.Declared();
  } else if (!column->declared.ends_with(')') && column->declared.find(')') != std::string::npos) {
    column->declared.resize(column->declared.rfind(')') + 1);  // INT(11) SIGNED
  }
  if (has_mysql_semantics) return DeclareStrictly(*table, column);
  return absl::OkStatus();
}

void IndexForeignKeys(Table* table) {
  for (const ForeignKey& key : table->foreign_keys) {
    const auto serves = [&](const Index& index) { return index.BeginsWith(key.columns); };
    if (!key.is_new) continue;
    std::erase_if(table->indexes, [&](const Index& index) {
      return index.is_implicit && serves(index) && index.parts.size() == key.columns.size();
    });
    if (std::ranges::any_of(table->indexes, serves)) continue;
    Index index{.name = key.name, .is_implicit = true};
    for (const std::string& column : key.columns) index.parts.push_back({.column = column});
    table->indexes.push_back(std::move(index));
  }
}

void DropSupersededIndexes(Table* table) {
  const std::vector<Index> all = table->indexes;
  std::erase_if(table->indexes, [&](const Index& index) {
    std::vector<std::string> columns;
    for (const KeyPart& part : index.parts) columns.push_back(part.column);
    return index.is_implicit && std::ranges::any_of(all, [&](const Index& other) {
             return !other.is_implicit && other.BeginsWith(columns);
           });
  });
}

// A constraint of SQLite's tables takes only whole columns, and has no place for a comment.
absl::Status PlaceIndex(Index* index) {
  const bool is_plain = std::ranges::all_of(
      index->parts, [](const KeyPart& part) { return !part.column.empty() && part.prefix == 0; });
  if (!index->is_primary()) {
    index->is_in_table &= is_plain && index->comment.empty();
  } else if (!is_plain) {
    return Unsupported("a prefix or an expression in a PRIMARY KEY", "use whole columns");
  }
  return absl::OkStatus();
}

}  // namespace

std::string LiteralSql(const sql::Value& value) {
  if (const auto* const text = std::get_if<std::string>(&value)) return Quoted(*text, '\'');
  if (const auto* const real = std::get_if<double>(&value)) return RealSql(*real);
  const auto* const blob = std::get_if<sql::Blob>(&value);
  return blob != nullptr ? Text("X'", absl::BytesToHexString(blob->bytes), "'")
                         : sql::ToText(value);
}

std::optional<sql::Value> LiteralValue(std::string_view sql) {
  const sql::Token token = sql::Lexer(sql).Next();
  if (token.kind == sql::Token::kString) return Unquoted(token);
  if (token.kind == sql::Token::kBlob) {
    return sql::Blob{absl::HexStringToBytes(Text(sql.substr(2, sql.size() - 3)))};
  }
  if (token.Is("NULL")) return sql::Value();
  if (token.IsAnyOf({"TRUE", "FALSE"})) return int64_t{token.Is("TRUE")};
  if (token.kind == sql::Token::kWord) return std::nullopt;
  if (int64_t whole = 0; absl::SimpleAtoi(Text(sql), &whole)) return whole;
  if (double real = 0; absl::SimpleAtod(Text(sql), &real)) return real;
  return std::nullopt;
}

absl::StatusOr<std::string> Declare(Table* table, bool has_mysql_semantics) {
  if (table->columns.empty()) return NumberedError(1113, "A table must have at least 1 column");
  RETURN_IF_ERROR(table->CheckSize());
  RETURN_IF_ERROR(CheckDistinct(table->columns, 1060, "column"));
  RETURN_IF_ERROR(CheckKeys(*table));
  std::string warning;
  if (has_mysql_semantics) RETURN_IF_ERROR(ResolveCollation(&table->collation, &warning));
  for (Column& column : table->columns) {
    if (has_mysql_semantics && column.is_new) RETURN_IF_ERROR(CheckMysqlName(column.name));
    if (!column.is_new) {
      if (column.is_counter) RETURN_IF_ERROR(DeclareCounter(column, table));
      if (column.has_new_default && has_mysql_semantics) RETURN_IF_ERROR(DeclareDefault(&column));
      continue;
    }
    if (has_mysql_semantics) RETURN_IF_ERROR(ResolveCollation(&column.mysql_collation, &warning));
    RETURN_IF_ERROR(DeclareColumn(table, &column, has_mysql_semantics));
    column.is_not_null |= table->IsKey(column.name) && table->RowidColumn() != &column;
    const bool asks_for_folding =
        column.type.is_text() &&
        (column.mysql_collation.ends_with("_ci") || table->collation.ends_with("_ci"));
    if (asks_for_folding && !has_mysql_semantics) {
      warning =
          "the collation is ignored and text stays case-sensitive, because the setting "
          "mysql_semantics is off";
    }
  }
  for (Column& column : table->columns) {
    const bool is_in_key = table->IsKey(column.name) && !column.is_counter;
    column.is_checked |=
        has_mysql_semantics && (column.is_new || column.has_new_default || is_in_key);
  }
  if (has_mysql_semantics) IndexForeignKeys(table);
  DropSupersededIndexes(table);
  for (Index& index : table->indexes) {
    RETURN_IF_ERROR(PlaceIndex(&index));
    // The prefix of a unique key is an expression, which has no collation of its own.
    for (KeyPart& part : index.parts) {
      if (index.is_unique && part.prefix > 0) part.collation = table->Find(part.column)->collation;
    }
  }
  table->NameConstraints();
  RETURN_IF_ERROR(CheckDistinct(table->indexes, 1061, "key"));
  if (has_mysql_semantics) {
    RETURN_IF_ERROR(CheckDistinct(table->foreign_keys, 1826, "foreign key constraint"));
  }
  return warning;
}

}  // namespace sextant::schema
