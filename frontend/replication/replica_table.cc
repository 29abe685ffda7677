// See replica_table.h.
#include "frontend/replication/replica_table.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/schema/mysql_form.h"
#include "sql/schema/table.h"
#include "sql/text/table_dialect.h"

namespace sextant::replication {
namespace {

using schema::ColumnType;
using schema::Family;
using schema::IsInline;
using schema::IsLarge;
using schema::ParseColumnType;
using schema::Quoted;

constexpr int64_t kMaxRowBytes = 65'535;
constexpr int64_t kMaxInlineBytes = 60'000;  // of the CHAR and BINARY columns beside the key
constexpr int64_t kMaxMyisamKeyBytes = 1000;
constexpr size_t kMaxKeyParts = 16;

absl::Status CheckName(const std::string& name) {
  const absl::Status allowed = schema::CheckMysqlName(name);
  if (allowed.ok()) return allowed;
  return absl::InvalidArgumentError(Text(allowed.message(), ", and make a new first copy"));
}

std::optional<schema::Table> MysqlDefinition(const std::string& sql) {
  if (sql::DialectOf(sql) != sql::Dialect::kMysql) return std::nullopt;
  absl::StatusOr<schema::Table> table = schema::ReadTable(sql);
  return table.ok() ? std::optional(*std::move(table)) : std::nullopt;
}

bool HasValidMembers(const ColumnType& type) {
  const bool is_set = type.family == Family::kSet;
  return !type.values.empty() && type.values.size() <= (is_set ? 64 : 0xffff) &&
         std::ranges::all_of(type.values, [&](const std::string& member) {
           return schema::CountCharacters(member).value_or(SIZE_MAX) <= 255 &&
                  !(is_set && member.find(',') != std::string::npos);
         });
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
      is_valid = HasValidMembers(type);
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

void MakeLarge(ColumnType* type) {
  *type = ParseColumnType(type->is_text() ? "longtext" : "longblob");
}

// The most that a column takes of MySQL's row, in which a TEXT or BLOB is a pointer.
int64_t RowBytes(const ColumnType& type) {
  if (IsInline(type)) return schema::MaxBytes(type) + 2;
  if (IsLarge(type)) return 12;
  if (type.family == Family::kDecimal) return *type.length / 2 + 2;
  return type.family == Family::kInteger ? type.bytes : 8;
}

// The last strings become TEXT or BLOB until the row fits.
void LimitRow(ReplicaTable* table) {
  int64_t bytes = std::ssize(table->columns) / 8 + 1;
  for (const ReplicaColumn& column : table->columns) bytes += RowBytes(column.type);
  for (size_t i = table->columns.size(); i-- > 0 && bytes > kMaxRowBytes;) {
    ReplicaColumn& column = table->columns[i];
    if (!IsInline(column.type) || column.is_key || RowBytes(column.type) <= 12) continue;
    bytes -= RowBytes(column.type) - 12;
    MakeLarge(&column.type);
  }
}

// InnoDB keeps a row within half a page. It moves a value out only if its column allows more than
// 255 bytes, is no part of the key, and the value has more than 40.
bool FitsInnodb(const ReplicaTable& table) {
  constexpr size_t kMaxColumns = 1017;
  constexpr int64_t kMaxRecordBytes = 8100, kMovedBytes = 41;
  constexpr std::string_view kOwnNames[] = {"db_row_id", "db_trx_id", "db_roll_ptr", "fts_doc_id"};
  int64_t bytes = std::ssize(table.columns) / 8 + 1;
  for (const ReplicaColumn& column : table.columns) {
    if (std::ranges::count(kOwnNames, schema::Lower(column.name)) > 0) return false;
    const bool is_moved = IsLarge(column.type) || (!column.is_key && column.max_bytes() > 255);
    bytes += is_moved ? kMovedBytes : RowBytes(column.type);
  }
  return table.columns.size() <= kMaxColumns && bytes <= kMaxRecordBytes;
}

void FitToLimits(ReplicaTable* table) {
  std::vector<ColumnType*> key;
  for (const size_t index : table->key) key.push_back(&table->columns[index].type);
  schema::NarrowKey(key);
  LimitRow(table);
  table->fits_innodb = FitsInnodb(*table);
  int64_t key_bytes = 0;
  for (const ColumnType* type : key) key_bytes += RowBytes(*type);
  table->has_primary_key =
      key.size() <= kMaxKeyParts && (table->fits_innodb || key_bytes <= kMaxMyisamKeyBytes);
}

}  // namespace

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
        MakeLarge(&column.type);
      }
    }
    table.columns.push_back(std::move(column));
  }
  FitToLimits(&table);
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
  return Text(sql, "  ", KeySql(table), "\n) ENGINE=", table.engine());
}

// With an index, the replica finds a row by the beginning of its key, and then compares all of it.
std::string KeySql(const ReplicaTable& table) {
  constexpr size_t kIndexedParts = 4;
  constexpr int64_t kIndexedLength = 60;
  std::vector<std::string> parts;
  for (const size_t index : table.key) {
    const ReplicaColumn& column = table.columns[index];
    const bool is_cut =
        !table.has_primary_key && IsInline(column.type) && column.type.length > kIndexedLength;
    parts.push_back(Quoted(column.name) + (is_cut ? Text("(", kIndexedLength, ")") : ""));
  }
  if (!table.has_primary_key) parts.resize(std::min(parts.size(), kIndexedParts));
  return Text(table.has_primary_key ? "PRIMARY KEY (" : "KEY `key` (", absl::StrJoin(parts, ", "),
              ")");
}

}  // namespace sextant::replication
