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
#include "frontend/router/local_db.h"
#include "sql/request/database_settings.h"
#include "sql/shard/guard.h"
#include "sql/shard/shard_map.h"

namespace sextant::shard {

struct Column {
  std::string name;
  std::string affinity;  // INTEGER, NUMERIC, REAL, TEXT or BLOB
  std::string collation;
  bool is_not_null = false;
  bool is_generated = false;
  bool is_stored = true;
  bool is_hidden = false;  // of a virtual table

  bool is_numeric() const { return affinity != "TEXT" && affinity != "BLOB"; }
  // Its name, affinity and collation, for CREATE TABLE.
  std::string Definition() const;
};

struct UniqueKey {
  struct Part {
    int column = 0;  // negative: an expression
    std::string collation;
  };
  std::string name;
  std::vector<Part> parts;
  bool is_partial = false;

  bool Has(int column) const;
};

struct Table {
  std::string name;
  std::vector<Column> columns;
  UniqueKey primary_key;           // without parts: there is none
  std::vector<UniqueKey> uniques;  // the others
  int key = -1;                    // the column of the shard key; -1: the table is copied
  int id = -1;                     // the column that is the rowid
  std::string rowid;               // a name for the rowid; empty: there is none
  bool is_autoincrement = false;
  bool is_virtual = false;
  // The sharded tables that a write to this one may change, through triggers and foreign keys too.
  std::vector<Orders::ShardedTable> reach;

  bool is_sharded() const { return key >= 0; }
  // Only the way in which ids are drawn keeps them unique across shards.
  bool has_id_beside_key() const { return is_sharded() && id >= 0 && id != key; }
  Orders::ShardedTable ForOrders() const { return {name, key, key == id}; }
  // -1: there is none.
  int Find(std::string_view column) const;
  std::string Path() const;  // for SQL
  std::string Quoted(int column) const;
  // The column, with the collation that the key gives it.
  std::string Quoted(const UniqueKey::Part& part) const;
};

// A row of sqlite_schema.
struct SchemaObject {
  std::string type, name, table, sql;
  int64_t root_page = 0;

  bool is_virtual_table() const { return type == "table" && root_page == 0; }
};

struct ForeignKey {
  std::string child, parent;
  std::vector<std::string> columns;
  std::vector<std::string> parent_columns;  // an empty name: that part of the primary key
  std::string on_update, on_delete;
};

struct Schema {
  ShardMap map;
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
