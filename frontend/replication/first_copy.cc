// See first_copy.h.
#include "frontend/replication/first_copy.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/replication/replica_key.h"
#include "frontend/replication/replica_value.h"
#include "sql/changes/deriver.h"
#include "sql/schema/table.h"

namespace sextant::replication {
namespace {

// Writes the rows of a table as a text result.
class ResultSink final : public changes::ChangeSink {
 public:
  ResultSink(const ReplicaTable& table, std::vector<size_t> columns, Lsn lsn, Misfits misfits,
             Reply& reply)
      : table_(table), columns_(std::move(columns)), lsn_(lsn), misfits_(misfits), reply_(reply) {}

  absl::Status OnSchema(changes::SchemaChange /*change*/) override { return absl::OkStatus(); }
  absl::Status OnRow(changes::RowChange change) override {
    sql::Row& row = *change.after;
    image_.clear();
    ASSIGN_OR_RETURN(const bool has_key, AppendRow(table_, lsn_, &row, &misfits_, &image_));
    if (!has_key) return absl::OkStatus();
    RETURN_IF_ERROR(CheckKeyIsDistinct(table_, lsn_, change));
    std::string* const packet = reply_.out().Begin();
    for (const size_t i : columns_) {
      if (std::holds_alternative<std::monostate>(row[i])) {
        packet->push_back('\xfb');
      } else {
        mysql::AppendText(mysql::ValueText(row[i], table_.columns[i].field), packet);
      }
    }
    reply_.out().End();
    return reply_.is_full() ? reply_.Flush() : absl::OkStatus();
  }

 private:
  const ReplicaTable& table_;
  const std::vector<size_t> columns_;
  const Lsn lsn_;
  Misfits misfits_;
  Reply& reply_;
  std::string image_;  // only made to find the misfits
};

// `is_show`: as SHOW FIELDS, else as mariadb-dump asks information_schema.
absl::Status SendColumns(const ReplicaTable& table, bool is_show, Reply& reply) {
  std::vector<sql::Row> rows;
  rows.reserve(table.columns.size());
  for (const ReplicaColumn& column : table.columns) {
    rows.push_back(is_show ? sql::Row{column.name, column.type.Text(), column.is_key ? "NO" : "YES",
                                      column.is_key ? "PRI" : "", sql::Value(), ""}
                           : sql::Row{column.name, "", sql::Value(), column.type.name});
  }
  if (is_show) return reply.Rows({"Field", "Type", "Null", "Key", "Default", "Extra"}, rows);
  return reply.Rows({"column_name", "extra", "generation_expression", "data_type"}, rows);
}

}  // namespace

absl::Status FirstCopy::ShowReplicaTables() {
  if (tables_.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(tables_, changes::ReadTables(*this));
  return absl::OkStatus();
}

changes::Shape FirstCopy::Find(std::string_view table) const {
  const auto found = std::ranges::find_if(*tables_, [&](const changes::Shape& shape) {
    return schema::IsSameName(shape->name, table);
  });
  return found != tables_->end() ? *found : nullptr;
}

Job FirstCopy::Take(mysql::Cursor& in) {
  if (!tables_.has_value()) return nullptr;
  if (const auto words = in.AcceptAny({"SHOW TABLES", "SHOW FULL TABLES"}); !words.empty()) {
    if (in.Accept("LIKE") && in.Take().text != "%") return nullptr;
    return [this, words](Reply& reply) { return SendTables(words != "SHOW TABLES", reply); };
  }
  // The binlog has the rows that triggers change.
  if (in.Is("SHOW TRIGGERS") || in.Is("SELECT TRIGGER_NAME FROM")) {
    in.Rest();
    return [](Reply& reply) { return reply.Rows({"Trigger"}, {}); };
  }
  const std::string_view words = in.AcceptAny(
      {"SHOW CREATE TABLE", "SHOW FIELDS FROM", "SHOW COLUMNS FROM",
       "SELECT COLUMN_NAME , EXTRA , GENERATION_EXPRESSION , DATA_TYPE FROM INFORMATION_SCHEMA . "
       "COLUMNS WHERE TABLE_SCHEMA = DATABASE ( ) AND TABLE_NAME ="});
  if (words.empty()) return in.Accept("SELECT") ? TakeSelect(in) : nullptr;
  const std::string name(in.ExpectTableName());
  in.Accept("ORDER BY ORDINAL_POSITION");
  return [this, name, words](Reply& reply) -> absl::Status {
    if (words == "SHOW CREATE TABLE") return SendDefinition(name, reply);
    ASSIGN_OR_RETURN(const ReplicaTable table, TableNamed(name));
    return SendColumns(table, words.starts_with("SHOW"), reply);
  };
}

absl::StatusOr<ReplicaTable> FirstCopy::TableNamed(std::string_view name) const {
  if (const changes::Shape shape = Find(name)) return ReplicaTableOf(*shape);
  return absl::NotFoundError(
      Text("a replica has no table ", name, ": views and virtual tables are not replicated"));
}

absl::Status FirstCopy::SendDefinition(std::string_view name, Reply& reply) const {
  ASSIGN_OR_RETURN(const ReplicaTable table, TableNamed(name));
  return reply.Rows({"Table", "Create Table"}, {{table.name, CreateSql(table)}});
}

// Only whole columns of a whole table.
Job FirstCopy::TakeSelect(mysql::Cursor& in) {
  const bool is_of_dump = in.Accept("SQL_NO_CACHE");
  std::vector<std::string> names;
  if (!in.Accept("*")) {
    do {
      if (in.Peek().IsName()) names.emplace_back(in.Take().text);
    } while (in.Accept(","));
  }
  const changes::Shape shape = in.Accept("FROM") ? Find(in.ExpectTableName()) : nullptr;
  // A tool that has learnt the columns in another way may lack `_rowid_` and generated ones.
  if (shape != nullptr && in.AtEnd() &&
      (!is_of_dump || names.empty() || names.size() == shape->columns.size())) {
    return [this, shape, names](Reply& reply) { return SendRows(*shape, names, reply); };
  }
  if (!is_of_dump) return nullptr;
  in.Rest();
  return [](Reply& /*reply*/) {
    return absl::UnimplementedError(
        "a first copy has whole tables: leave out --where and --order-by-primary");
  };
}

absl::Status FirstCopy::SendTables(bool has_types, Reply& reply) const {
  std::vector<sql::Row> rows;
  for (const changes::Shape& shape : *tables_) {
    rows.push_back({shape->name});
    if (has_types) rows.back().emplace_back("BASE TABLE");
  }
  std::vector<std::string> columns = {"Tables_in_" + reply.database()};
  if (has_types) columns.emplace_back("Table_type");
  return reply.Rows(columns, rows);
}

absl::Status FirstCopy::SendRows(const changes::TableShape& shape,
                                 const std::vector<std::string>& names, Reply& reply) {
  ASSIGN_OR_RETURN(const ReplicaTable table, ReplicaTableOf(shape));
  std::vector<size_t> columns;
  for (size_t i = 0; names.empty() && i < table.columns.size(); ++i) columns.push_back(i);
  for (const std::string& name : names) {
    columns.push_back(schema::FindNamed(table.columns, name) - table.columns.begin());
    if (columns.back() < table.columns.size()) continue;
    return absl::NotFoundError(Text("a replica has no column ", table.name, ".", name));
  }
  mysql::PacketWriter& out = reply.out();
  mysql::AppendLength(columns.size(), out.Begin());
  out.End();
  for (const size_t i : columns) {
    const ReplicaColumn& column = table.columns[i];
    mysql::AppendColumn({.name = column.name, .table = table.name}, column.field, reply.database(),
                        out.Begin());
    out.End();
  }
  reply.End();
  ResultSink sink(table, std::move(columns), lsn_, {.become_null = makes_misfits_null_}, reply);
  RETURN_IF_ERROR(changes::CopyTable(*this, table.name, sink));
  reply.End();
  return absl::OkStatus();
}

}  // namespace sextant::replication
