// See schema_facts.h.
#include "compute-node/sql/schema_facts.h"

#include <string>
#include <vector>

#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/guards/raw_rules.h"
#include "compute-node/sql/own_query.h"
#include "sql/schema/change.h"
#include "sql/shard/own_tables.h"

namespace sextant::sql {

// A commit may come between the queries. The version is read first, so the facts are then read
// again, and are never older than their version.
int ReadSchemaFacts(Connection& connection, SchemaFacts* facts) {
  uint32_t version = 0;
  if (const int rc = PinSnapshot(connection, &version); rc != SQLITE_OK) return rc;
  std::vector<Row> kinds;
  int rc =
      RunOwnQuery(connection,
                  "SELECT DISTINCT iif(rootpage = 0, type, name) FROM main.sqlite_schema "
                  "WHERE name IN (?1, 'sqlite_stat1') OR sql = ?2 OR "
                  "(rootpage = 0 AND type <> 'trigger')",
                  {std::string(kSettingsTable), std::string(shard::kDecisionsDefinition)}, &kinds);
  SchemaFacts read{.schema_version = version};
  std::vector<Row> names;
  for (const Row& kind : kinds) {
    if (kind[0] == Value(std::string("table"))) {
      read.has_virtual_tables = true;
    } else if (kind[0] == Value(std::string("view"))) {
      read.has_views = true;
    } else if (kind[0] == Value(std::string(shard::kDecisionsTable))) {
      read.is_sharded = true;
    } else if (kind[0] == Value(std::string("sqlite_stat1"))) {
      read.has_statistics = true;
    } else if (rc == SQLITE_OK) {
      rc = RunOwnQuery(connection, kSelectSettingsOn, {}, &names);
    }
  }
  for (const Row& row : names) {
    if (const auto* name = std::get_if<std::string>(row.data())) SwitchOn(*name, &read.settings);
  }
  int64_t is_marked = 0;
  if (rc == SQLITE_OK) {
    rc = QueryOwnInteger(connection, "SELECT 1 FROM main.sqlite_schema WHERE instr(sql, ?) LIMIT 1",
                         {std::string(schema::kNoDefaultMark)}, &is_marked);
  }
  read.has_required_columns = is_marked != 0;
  if (rc == SQLITE_OK) *facts = read;
  return rc;
}

int WriteSettings(Connection& connection, const SettingChanges& changes) {
  std::string sql = Text("CREATE TABLE IF NOT EXISTS main.", kSettingsTable,
                         "(name TEXT PRIMARY KEY, value TEXT NOT NULL) WITHOUT ROWID;");
  for (const auto& [name, is_on] : changes) {
    sql += Text("REPLACE INTO main.", kSettingsTable, " VALUES('", name, "', '",
                is_on ? "on" : "off", "');");
    // If the first statistics created it, open transactions would meet a change of the schema.
    if (name == kAutoStatistics && is_on && !connection.volume_file()->is_raw())
      sql += "CREATE TABLE IF NOT EXISTS main.sqlite_stat1(tbl,idx,stat);";
    if (name != "mysql_semantics" || !is_on) continue;
    sql +=
        Text("REPLACE INTO main.", kSettingsTable, " VALUES('", schema::kUnicodeMark, "', '1');");
  }
  sql +=
      Text("CREATE VIEW main.", kNewVersionView, " AS SELECT 1; DROP VIEW main.", kNewVersionView);
  return RunWithWritableSchema(connection, sql);
}

int RunWithWritableSchema(Connection& connection, const std::string& sql) {
  sqlite3* const db = connection.db();
  sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 0, nullptr);
  sqlite3_db_config(db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, 1, nullptr);
  const int rc = sqlite3_exec(db, sql.c_str(), nullptr, nullptr, nullptr);
  sqlite3_db_config(db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, 0, nullptr);
  sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
  return rc;
}

}  // namespace sextant::sql
