// Schema: the map, the settings and the tables of a sharded database at one version.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "shards/router/local_db.h"
#include "sql/request/database_settings.h"
#include "sql/shard/guard.h"
#include "sql/shard/shard_map.h"
#include "sql/sqlite/describe_table.h"

namespace sextant::shard {

using Column = sql::ColumnDescription;
using UniqueKey = sql::IndexDescription;

// Its name, affinity and collation, for CREATE TABLE.
std::string DefinitionOf(const Column& column);

struct Table : sql::TableDescription {
  UniqueKey primary_key;  // also if it is the rowid; without parts: there is none
  int key = -1;           // the column of the shard key; -1: the table is copied
  // Pass it to SlotOf with each key.
  sql::Collation key_collation = sql::Collation::kBinary;
  std::string rowid;  // a name for the rowid; empty: there is none
  // The sharded tables that a write to this one may change, through triggers and foreign keys too.
  std::vector<Orders::ShardedTable> reach;

  bool is_sharded() const { return key >= 0; }
  // Only the way in which ids are drawn keeps them unique across shards.
  bool has_id_beside_key() const {
    return is_sharded() && rowid_column >= 0 && rowid_column != key;
  }
  bool is_virtual() const { return kind == Kind::kVirtual; }
  bool is_autoincrement() const {
    return rowid_column >= 0 && columns[rowid_column].is_autoincrement;
  }
  Orders::ShardedTable ForOrders() const { return {name, key, key == rowid_column, key_collation}; }
  std::string Path() const;  // for SQL
  std::string Quoted(int column) const;
  // The column, with the collation that the key gives it.
  std::string Quoted(const UniqueKey::Part& part) const;
};

// A row of sqlite_schema.
struct SchemaObject {
  std::string type, name, table, sql;
  int64_t root_page = 0;
  int64_t rowid = 0;  // a rebuilt table has another one, but may get its old root page

  bool is_virtual_table() const { return type == "table" && root_page == 0; }
};

struct ForeignKey {
  std::string child, parent;
  std::vector<std::string> columns;
  std::vector<std::string> parent_columns;  // an empty name: that part of the primary key
  std::string on_update, on_delete;

  // The column of the parent to which the `i`th of `columns` refers; -1: there is none.
  int ParentColumn(const Table& of_parent, size_t i) const;
};

struct Schema {
  ShardMap map;
  // As map.keys, of the names that sharded tables have given up.
  std::map<std::string, std::string> former_keys;
  sql::DatabaseSettings settings;
  std::vector<SchemaObject> objects;    // but for those of SQLite and the table of users
  std::map<std::string, Table> tables;  // by name in lower case
  std::vector<ForeignKey> foreign_keys;
  bool has_view_with_collate = false;

  const Table* Find(std::string_view table) const;
  const SchemaObject* FindObject(std::string_view table) const;
  // The condition that hides the rows which a split has left on the shard; empty: there are none.
  std::string OwnRows(const Table& table, ShardNumber shard) const;
};

// Fills in what follows from the map and the objects. `plain`: as OpenPlain makes it.
absl::Status DescribeTables(LocalDb& plain, Schema* schema);

// The objects without rows. `define` may give another definition for one, or none.
using Definer = std::function<std::string(const SchemaObject&)>;
absl::StatusOr<std::unique_ptr<LocalDb>> OpenPlain(const Schema& schema,
                                                   const Definer& define = {});

// Whether each shard has its own content in this table of SQLite.
bool DiffersByShard(std::string_view lower_name);

}  // namespace sextant::shard
