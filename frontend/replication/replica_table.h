// A table as a MySQL replica has it: its types, and the statement that creates it.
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
#include "sql/schema/fit.h"

namespace sextant::replication {

struct ReplicaColumn {
  std::string name;
  schema::ColumnType type;  // with all its numbers; never FLOAT, JSON or UUID
  mysql::Field field;       // of that type
  bool is_key = false;
  bool folds_case = false;

  // The most that a value of a CHAR, BINARY, TEXT or BLOB type takes.
  int64_t max_bytes() const { return schema::MaxBytes(type); }
  // Its type and attributes in CREATE TABLE.
  std::string Definition() const;
};

struct ReplicaTable {
  std::string name;
  std::vector<ReplicaColumn> columns;
  std::vector<size_t> key;
  bool fits_innodb = true;
  bool has_primary_key = true;  // false: the engine cannot have that key, and gets an index on it

  const char* engine() const { return fits_innodb ? "InnoDB" : "MyISAM"; }
};

// INVALID_ARGUMENT: MySQL does not allow one of its names.
absl::StatusOr<ReplicaTable> ReplicaTableOf(const changes::TableShape& shape);
std::string CreateSql(const ReplicaTable& table);
// Its key in CREATE TABLE and ALTER TABLE.
std::string KeySql(const ReplicaTable& table);

}  // namespace sextant::replication
