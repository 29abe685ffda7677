// SchemaFacts: what a connection must know of the database before a transaction starts. Changing a
// setting changes the version of the schema, so the facts are read again only for a new version.
//
// Functions return a SQLite code, as in own_query.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sql/request/database_settings.h"

namespace sextant::sql {

class Connection;

struct SchemaFacts {
  std::optional<uint32_t> schema_version;  // nullopt: they were not read
  DatabaseSettings settings;
  bool has_virtual_tables = false;
  bool has_views = false;
  bool has_required_columns = false;  // See omission_check.h.
  bool is_sharded = false;
  bool has_statistics = false;  // the table sqlite_stat1
};

// Outside a transaction. Leaves `facts` unchanged if it fails.
int ReadSchemaFacts(Connection& connection, SchemaFacts* facts);

// Inside a write transaction.
int WriteSettings(Connection& connection, const SettingChanges& changes);
// The statements may write sqlite_schema, and create names that begin with sqlite_.
int RunWithWritableSchema(Connection& connection, const std::string& sql);

}  // namespace sextant::sql
