// See statement_io.h.
#include "compute-node/sql/statement_io.h"

#include <functional>
#include <string>
#include <utility>

#include "common/base/byte_size.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/pragma_policy.h"
#include "sql/request/value_bytes.h"
#include "sql/schema/column_type.h"
#include "sql/shard/orders.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::sql {
namespace {

constexpr size_t kValueOverheadBytes = 16;

absl::Status BindAt(sqlite3_stmt* stmt, int slot, int index, const Value* value) {
  // The values stay alive and unchanged until the statement is reset: SQLite needs no copy.
  const int rc = value != nullptr ? BindValue(stmt, slot, *value, SQLITE_STATIC) : SQLITE_OK;
  if (rc == SQLITE_OK) return absl::OkStatus();
  std::string message = Text("parameter ", index, ": ", sqlite3_errstr(rc));
  if (rc == SQLITE_TOOBIG) {
    const int limit = sqlite3_limit(sqlite3_db_handle(stmt), SQLITE_LIMIT_LENGTH, -1);
    message += Text(": the limit is ", FormatByteSize(limit));
  }
  return absl::InvalidArgumentError(message);
}

// These three describe the parameters as they were typed.
int ParameterCount(const PreparedStatement& prepared) {
  const ParameterMap* map = prepared.parameters();
  return map != nullptr ? map->count() : sqlite3_bind_parameter_count(prepared.get());
}

std::string_view ParameterName(const PreparedStatement& prepared, int index) {
  if (prepared.parameters() != nullptr) return prepared.parameters()->NameOf(index);
  const char* name = sqlite3_bind_parameter_name(prepared.get(), index);
  return name != nullptr ? name : "";
}

int ParameterIndex(const PreparedStatement& prepared, const std::string& name) {
  const ParameterMap* map = prepared.parameters();
  for (const char* prefix : {"", ":", "@", "$"}) {
    const std::string full = prefix + name;
    const int index = map != nullptr ? map->IndexOf(full)
                                     : sqlite3_bind_parameter_index(prepared.get(), full.c_str());
    if (index > 0) return index;
  }
  return 0;
}

std::string Bytes(const void* data, int size) {
  return size > 0 ? std::string(static_cast<const char*>(data), size) : std::string();
}

Value ReadColumn(sqlite3_stmt* stmt, int column) {
  switch (sqlite3_column_type(stmt, column)) {
    case SQLITE_INTEGER:
      return int64_t{sqlite3_column_int64(stmt, column)};
    case SQLITE_FLOAT:
      return sqlite3_column_double(stmt, column);
    case SQLITE_TEXT: {
      const void* text = sqlite3_column_text(stmt, column);
      return Bytes(text, sqlite3_column_bytes(stmt, column));
    }
    case SQLITE_BLOB: {
      const void* blob = sqlite3_column_blob(stmt, column);
      return Blob{Bytes(blob, sqlite3_column_bytes(stmt, column))};
    }
    default:
      return std::monostate{};
  }
}

void DescribeOrigin(sqlite3_stmt* stmt, int index, bool is_of_one_table, Column* column) {
  const char* const table = sqlite3_column_table_name(stmt, index);
  const char* const origin = sqlite3_column_origin_name(stmt, index);
  if (table == nullptr || origin == nullptr) return;
  column->table = table;
  if (column->name != origin) column->origin = origin;
  const char* collation = nullptr;
  int is_not_null = 0, is_key = 0, is_counter = 0;
  sqlite3_table_column_metadata(sqlite3_db_handle(stmt), sqlite3_column_database_name(stmt, index),
                                table, origin, nullptr, &collation, &is_not_null, &is_key,
                                &is_counter);
  std::string& type = column->declared_type;
  // An AUTO_INCREMENT column has this type in SQLite, whatever MySQL's was.
  if (is_counter != 0 && type == "INTEGER") type = schema::CounterType(collation);
  if (type.empty()) return;
  column->is_not_null = is_of_one_table && (is_not_null != 0 || is_counter != 0);
  column->is_primary_key = is_key != 0;
  column->is_auto_increment = is_counter != 0;
}

size_t SizeOf(const Value& value) { return kValueOverheadBytes + TextOrBlobOf(value).size(); }

}  // namespace

absl::Status BindParameters(const Statement& statement, const PreparedStatement& prepared) {
  return VisitParameters(statement, prepared, std::bind_front(BindAt, prepared.get()));
}

absl::Status VisitParameters(const Statement& statement, const PreparedStatement& prepared,
                             ParameterVisitor visit) {
  const int expected = ParameterCount(prepared);
  const int given = static_cast<int>(statement.parameters.size());
  if (given > expected) {
    return absl::InvalidArgumentError(
        Text("the statement has ", expected, " parameters, but ", given, " values were given"));
  }
  std::vector<const Value*> values(expected + 1);
  for (int i = 0; i < given; ++i) values[i + 1] = &statement.parameters[i];
  for (const auto& [name, value] : statement.named_parameters) {
    const int index = ParameterIndex(prepared, name);
    if (index == 0)
      return absl::InvalidArgumentError(Text("the statement has no parameter ", name));
    values[index] = &value;
  }
  // SQLite would take NULL for what is missing; that hides mistakes. Gaps of ?NNN have no name.
  for (int i = 1; i <= expected; ++i) {
    if (values[i] != nullptr) continue;
    const std::string_view name = ParameterName(prepared, i);
    if (name.empty() && given == 0 && !statement.named_parameters.empty()) continue;
    return absl::InvalidArgumentError(Text(
        "parameter ", name.empty() ? Text("?", i) : std::string(name), " was not given a value"));
  }
  const ParameterMap* map = prepared.parameters();
  const int slots = sqlite3_bind_parameter_count(prepared.get());
  for (int slot = 1; slot <= slots; ++slot) {
    const int index = map != nullptr ? map->sources()[slot - 1] : slot;
    RETURN_IF_ERROR(visit(slot, index, values[index]));
  }
  return absl::OkStatus();
}

size_t SizeOf(const Statement& statement) {
  size_t bytes = statement.sql.size();
  for (const Value& value : statement.parameters) bytes += SizeOf(value);
  for (const auto& [name, value] : statement.named_parameters) bytes += name.size() + SizeOf(value);
  if (const auto& orders = statement.orders) {
    bytes += sizeof(*orders) + orders->slots.size() * sizeof(shard::SlotRange);
    for (const auto& table : orders->tables) bytes += sizeof(table) + table.name.size();
  }
  return bytes;
}

uint64_t Fingerprint(const Statement& statement) {
  uint64_t hash = std::hash<std::string>()(statement.sql);
  const auto add = [&hash](const Value& value) {
    hash = hash * 1'000'003 + std::hash<std::string>()(ToText(value));
  };
  for (const Value& value : statement.parameters) add(value);
  for (const auto& [name, value] : statement.named_parameters) add(value);
  return hash;
}

Row ReadRow(sqlite3_stmt* stmt) {
  const int count = sqlite3_column_count(stmt);
  Row row;
  row.reserve(count);
  for (int i = 0; i < count; ++i) row.push_back(ReadColumn(stmt, i));
  return row;
}

void ResultBuilder::BeginStatement() {
  results_.emplace_back();
  is_described_ = false;
}

void ResultBuilder::DescribeColumns(sqlite3_stmt* stmt) {
  is_described_ = true;
  StatementResult& result = results_.back();
  const int count = sqlite3_column_count(stmt);
  result.columns.reserve(count);
  for (int i = 0; i < count; ++i) {
    const char* name = ShownColumnName(sqlite3_sql(stmt), sqlite3_column_name(stmt, i));
    const std::span<const std::string> types = translation_.expression_types;
    const bool is_typed = std::ssize(types) == count && !types[i].empty();
    const char* type = is_typed ? types[i].c_str() : sqlite3_column_decltype(stmt, i);
    result.columns.push_back(
        {TypedColumnName(name != nullptr ? name : ""), type != nullptr ? type : ""});
    if (!names_tables_) continue;
    Column& column = result.columns.back();
    DescribeOrigin(stmt, i, translation_.is_of_one_table, &column);
    const std::span<const std::string> aliases = translation_.table_aliases;
    if (std::ssize(aliases) == count) column.table_alias = aliases[i];
  }
}

void ResultBuilder::AddRow(sqlite3_stmt* stmt) {
  // Only now, for a changed schema may have re-prepared the statement in its first step.
  if (!is_described_) DescribeColumns(stmt);
  for (const Value& value : results_.back().rows.emplace_back(ReadRow(stmt))) {
    bytes_ += SizeOf(value);
  }
  ++rows_;
}

void ResultBuilder::EndStatement(sqlite3_stmt* stmt, int64_t changes, int64_t last_insert_rowid,
                                 std::string_view warning) {
  if (!is_described_) DescribeColumns(stmt);
  results_.back().changes = changes;
  results_.back().last_insert_rowid = last_insert_rowid;
  results_.back().warning = warning.empty() ? translation_.warning : warning;
}

void ResultBuilder::Describe(const PreparedStatement& prepared) {
  sqlite3_stmt* const stmt = prepared.get();
  DescribeColumns(stmt);
  Description& description = results_.back().description.emplace();
  for (int i = 1; i <= ParameterCount(prepared); ++i) {
    description.parameters.emplace_back(ParameterName(prepared, i));
  }
  description.is_explain = sqlite3_stmt_isexplain(stmt) != 0;
  description.is_read_only = sqlite3_stmt_readonly(stmt) != 0;
}

void ResultBuilder::RestartStatement() {
  Truncate(results_.size() - 1);
  BeginStatement();
}

void ResultBuilder::Truncate(size_t count) {
  for (; results_.size() > count; results_.pop_back()) {
    rows_ -= results_.back().rows.size();
    for (const Row& row : results_.back().rows) {
      for (const Value& value : row) bytes_ -= SizeOf(value);
    }
  }
}

void ResultBuilder::DropRows() {
  rows_ -= results_.back().rows.size();
  results_.back().rows.clear();
}

void ResultBuilder::Clear() {
  results_.clear();
  rows_ = 0;
  bytes_ = 0;
}

std::vector<StatementResult> ResultBuilder::TakeAll() {
  std::vector<StatementResult> taken = std::move(results_);
  Clear();
  return taken;
}

std::vector<StatementResult> ResultBuilder::TakeChunk() {
  std::vector<StatementResult> taken = TakeAll();
  results_.push_back({.is_continuation = true});
  return taken;
}

}  // namespace sextant::sql
