// A table as a MySQL replica has it: its types, and the statements that create and change it.
//
// The only constraint is the primary key, so that no order of rows can fail. The first copy and the
// binlog both use these definitions. docs/guides/replicas.md lists the types.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "frontend/mysql/field.h"
#include "sql/changes/change.h"
#include "sql/schema/column_type.h"

namespace sextant::replication {

struct ReplicaColumn {
  std::string name;
  schema::ColumnType type;  // with all its numbers; never FLOAT, JSON or UUID
  mysql::Field field;       // of that type
  bool is_key = false;
  bool folds_case = false;

  // The most that a value of a CHAR, BINARY, TEXT or BLOB type takes.
  int64_t max_bytes() const;
  // Its type and attributes in CREATE TABLE.
  std::string Definition() const;
};

struct ReplicaTable {
  std::string name;
  std::vector<ReplicaColumn> columns;
  std::vector<size_t> key;
};

// INVALID_ARGUMENT: MySQL does not allow one of its names.
absl::StatusOr<ReplicaTable> ReplicaTableOf(const changes::TableShape& shape);
std::string CreateSql(const ReplicaTable& table);

// Whether ALTER TABLE gives a replica the same table as a new copy would.
bool CanAlter(const changes::SchemaChange& change);
// Empty: nothing changes on a replica. An alteration must pass CanAlter.
absl::StatusOr<std::string> ChangeSql(const changes::SchemaChange& change);

}  // namespace sextant::replication
