// See replica_table.h.
#include "frontend/replication/replica_table.h"

#include <algorithm>
#include <optional>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/replication/replica_value.h"
#include "sql/schema/mysql_form.h"
#include "sql/schema/table.h"

namespace sextant::replication {
namespace {

using schema::ColumnType;
using schema::Family;
using schema::ParseColumnType;
using schema::Quoted;

constexpr size_t kMaxNameCharacters = 64;
constexpr int64_t kMaxKeyBytes = 3072;
constexpr int64_t kMaxNumberBytes = 32;  // a DECIMAL is the largest
// Of the CHAR and BINARY columns beside the key. MySQL limits a row to 65,535 bytes.
constexpr int64_t kMaxInlineBytes = 60'000;

bool IsInline(const ColumnType& type) {
  return type.family == Family::kChar || type.family == Family::kBinary;
}
bool IsLarge(const ColumnType& type) {
  return type.family == Family::kText || type.family == Family::kBlob;
}

absl::Status CheckName(const std::string& name) {
  const auto is_refused = [](unsigned char byte) { return byte == 0 || byte >= 0xf0; };
  if (!name.empty() && CountCharacters(name).value_or(SIZE_MAX) <= kMaxNameCharacters &&
      !name.ends_with(' ') && std::ranges::none_of(name, is_refused)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      Text("MySQL does not allow the name `", Printable(name.substr(0, 80)),
           "`: rename it to at most 64 characters, without emoji or a trailing space, and make a "
           "new first copy"));
}

// MySQL's protocol stores a definition with one column on each line, indented by two spaces, in
// backticks. RENAME COLUMN may have changed the quotes of some.
std::optional<schema::Table> MysqlDefinition(const std::string& sql) {
  if (sql.find("\n  `") == std::string::npos) return std::nullopt;
  absl::StatusOr<schema::Table> table = schema::ReadTable(sql);
  return table.ok() ? std::optional(*std::move(table)) : std::nullopt;
}

// nullopt: MySQL has no such type.
std::optional<ColumnType> DeclaredType(const schema::Column& column) {
  ColumnType type = schema::ShownType(column);
  const int64_t length = type.length.value_or(0);
  bool is_valid = true;
  switch (type.family) {
    case Family::kOther:
      return std::nullopt;
    case Family::kFloat:  // a FLOAT is stored with all digits of a double
      return ParseColumnType("double");
    case Family::kJson:  // MariaDB cannot read MySQL's binary JSON
      return ParseColumnType("longtext");
    case Family::kUuid:
      return ParseColumnType("char(36)");
    case Family::kInteger:
      if (type.name == "integer") type.name = "bigint";
      break;
    case Family::kDecimal:
      is_valid = length >= 1 && length <= 65 && type.scale <= std::min<int64_t>(length, 30);
      break;
    case Family::kBit:
      is_valid = length >= 1 && length <= 64;
      break;
    case Family::kDate:
    case Family::kDateTime:
    case Family::kTime:
      is_valid = length <= (type.family == Family::kDate ? 0 : 6);
      break;
    case Family::kChar:
    case Family::kBinary:
      is_valid = length >= 1 && length <= (type.name.starts_with("var") ? 0xffff : 0xff);
      break;
    case Family::kEnum:
    case Family::kSet:
      is_valid = !type.values.empty() && (type.family == Family::kEnum || type.values.size() <= 64);
      break;
    default:
      break;
  }
  return is_valid ? std::optional(type) : std::nullopt;
}

ColumnType TypeOfAffinity(const changes::Column& column) {
  const std::string declared = schema::Lower(column.type);
  if (column.affinity == changes::Affinity::kInteger || declared.starts_with("bool")) {
    return ParseColumnType("bigint");
  }
  if (column.affinity == changes::Affinity::kReal) return ParseColumnType("double");
  const bool is_binary = column.affinity == changes::Affinity::kBlob || declared == "any";
  return ParseColumnType(is_binary ? "longblob" : "longtext");
}

// The strings of a key that is too wide share what its other columns leave.
void NarrowKey(ReplicaTable* table) {
  std::vector<ReplicaColumn*> strings;
  int64_t room = kMaxKeyBytes, wanted = 0;
  for (const size_t index : table->key) {
    ReplicaColumn& column = table->columns[index];
    if (IsInline(column.type) || IsLarge(column.type)) {
      strings.push_back(&column);
      wanted += column.max_bytes();
    } else {
      room -= kMaxNumberBytes;
    }
  }
  for (ReplicaColumn* column : strings) {
    const int64_t share = std::max<int64_t>(room / std::ssize(strings), 4);
    if (IsInline(column->type) && (wanted <= room || column->max_bytes() <= share)) continue;
    column->type = ParseColumnType(column->type.is_text() ? Text("varchar(", share / 4, ")")
                                                          : Text("varbinary(", share, ")"));
  }
}

// nullopt: the column cannot hold the value.
std::optional<std::string> DefaultSql(const sql::Value& value, const ReplicaColumn& column) {
  if (std::holds_alternative<std::monostate>(value)) return "";
  if (std::string bytes; !AppendValue(value, column, &bytes)) return std::nullopt;
  const std::string text = mysql::ValueText(value, column.field);
  const bool is_binary = column.type.is_binary() || column.type.family == Family::kBit;
  const std::string literal =
      is_binary ? Text("x'", absl::BytesToHexString(text), "'") : schema::MysqlLiteral(text);
  return IsLarge(column.type) ? Text(" DEFAULT (", literal, ")") : " DEFAULT " + literal;
}

// nullopt: a column that stays has another type, or a new one cannot hold its default.
std::optional<std::string> AlterSql(const changes::SchemaChange& change, const ReplicaTable& before,
                                    const ReplicaTable& after) {
  std::vector<std::string> steps;
  for (size_t i = 0; i < before.columns.size(); ++i) {
    if (std::ranges::count(change.origins, std::optional(i)) > 0) continue;
    steps.push_back("DROP COLUMN " + Quoted(before.columns[i].name));
  }
  for (size_t i = 0; i < after.columns.size(); ++i) {
    const ReplicaColumn& column = after.columns[i];
    if (change.origins[i].has_value()) {
      const ReplicaColumn& old = before.columns[*change.origins[i]];
      if (old.Definition() != column.Definition()) return std::nullopt;
      if (old.name == column.name) continue;
      steps.push_back(Text("RENAME COLUMN ", Quoted(old.name), " TO ", Quoted(column.name)));
      continue;
    }
    const std::optional<std::string> fill = DefaultSql(change.after->columns[i].fill, column);
    if (!fill.has_value()) return std::nullopt;
    steps.push_back(Text("ADD COLUMN ", Quoted(column.name), " ", column.Definition(), *fill));
  }
  if (steps.empty()) return "";
  return Text("ALTER TABLE ", Quoted(after.name), " ", absl::StrJoin(steps, ", "));
}

}  // namespace

int64_t ReplicaColumn::max_bytes() const {
  return IsLarge(type) ? type.bytes : type.length.value_or(0) * (type.is_text() ? 4 : 1);
}

// Keys that differ here must differ there, also by case or by trailing spaces.
std::string ReplicaColumn::Definition() const {
  std::string sql = absl::StrReplaceAll(type.Text(), {{"\\", "\\\\"}});
  if (type.is_text()) sql += " CHARACTER SET utf8mb4 ";
  if (type.family == Family::kChar && is_key) {
    sql += "/*M! COLLATE utf8mb4_nopad_bin */ /*!80017 COLLATE utf8mb4_0900_bin */";
  } else if (type.is_text()) {
    sql += folds_case ? "COLLATE utf8mb4_general_ci" : "COLLATE utf8mb4_bin";
  }
  return sql + (is_key ? " NOT NULL" : " NULL");
}

absl::StatusOr<ReplicaTable> ReplicaTableOf(const changes::TableShape& shape) {
  RETURN_IF_ERROR(CheckName(shape.name));
  const std::optional<schema::Table> declared = MysqlDefinition(shape.sql);
  ReplicaTable table{.name = shape.name, .key = shape.key};
  int64_t inline_bytes = 0;
  for (const changes::Column& stored : shape.columns) {
    RETURN_IF_ERROR(CheckName(stored.name));
    const schema::Column* const own = declared.has_value() ? declared->Find(stored.name) : nullptr;
    const std::optional<ColumnType> type = own != nullptr ? DeclaredType(*own) : std::nullopt;
    ReplicaColumn column{.name = stored.name,
                         .type = type.has_value() ? *type : TypeOfAffinity(stored),
                         .is_key = std::ranges::count(shape.key, table.columns.size()) > 0};
    column.folds_case = own != nullptr && schema::CollationOf(*own).ends_with("_ci") &&
                        !column.is_key && column.type.values.empty();
    if (IsInline(column.type) && !column.is_key) {
      if (inline_bytes + column.max_bytes() <= kMaxInlineBytes) {
        inline_bytes += column.max_bytes();
      } else {
        column.type = ParseColumnType(column.type.is_text() ? "longtext" : "longblob");
      }
    }
    table.columns.push_back(std::move(column));
  }
  NarrowKey(&table);
  for (ReplicaColumn& column : table.columns) {
    column.field = mysql::DeclaredField(column.type.Declared());
  }
  return table;
}

std::string CreateSql(const ReplicaTable& table) {
  std::string sql = Text("CREATE TABLE ", Quoted(table.name), " (\n");
  for (const ReplicaColumn& column : table.columns) {
    sql += Text("  ", Quoted(column.name), " ", column.Definition(), ",\n");
  }
  std::vector<std::string> key;
  key.reserve(table.key.size());
  for (const size_t index : table.key) key.push_back(table.columns[index].name);
  return Text(sql, "  PRIMARY KEY ", schema::NamesSql(key), "\n) ENGINE=InnoDB");
}

bool CanAlter(const changes::SchemaChange& change) { return ChangeSql(change).ok(); }

absl::StatusOr<std::string> ChangeSql(const changes::SchemaChange& change) {
  using Kind = changes::SchemaChange::Kind;
  // A first copy may have left the table out.
  if (change.kind == Kind::kDrop) {
    if (!CheckName(change.before->name).ok()) return "";
    return "DROP TABLE IF EXISTS " + Quoted(change.before->name);
  }
  ASSIGN_OR_RETURN(const ReplicaTable after, ReplicaTableOf(*change.after));
  if (change.kind == Kind::kCreate) return CreateSql(after);
  ASSIGN_OR_RETURN(const ReplicaTable before, ReplicaTableOf(*change.before));
  if (change.kind == Kind::kRename) {
    return Text("RENAME TABLE ", Quoted(before.name), " TO ", Quoted(after.name));
  }
  if (std::optional<std::string> sql = AlterSql(change, before, after)) return *std::move(sql);
  return absl::InternalError(Text("the change of table ", after.name, " needs a new table"));
}

}  // namespace sextant::replication
