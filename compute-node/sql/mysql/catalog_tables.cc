// See catalog_tables.h.
#include "compute-node/sql/mysql/catalog_tables.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "common/auth/user_table.h"
#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "frontend/replication/consumer_catalog.h"
#include "sql/schema/catalog.h"
#include "sql/schema/mysql_form.h"
#include "sql/shard/own_tables.h"
#include "sql/sqlite/describe_table.h"
#include "sql/sqlite/sqlite_query.h"
#include "sql/sqlite/value_conversion.h"
#include "sql/text/virtual_table.h"

namespace sextant::sql {
namespace {

int ReadShardKey(sqlite3* db, const schema::Database& database, schema::Table* table) {
  const schema::Object* const keys = database.Find("sextant_shard_keys");
  if (keys == nullptr || keys->sql != shard::kKeysDefinition) return SQLITE_OK;
  SqliteQuery key(db, "SELECT column_name FROM main.sextant_shard_keys WHERE table_name = lower(?)",
                  {table->name});
  while (key.Next()) {
    if (const schema::Column* const column = table->Find(key.TextAt(0)))
      table->shard_key = column->name;
  }
  return key.code();
}

// Of a view or a virtual table only SQLite knows the columns. A view whose table is gone has none.
int Describe(sqlite3* db, const schema::Database& database, const schema::Object& object,
             schema::Table* table) {
  const char* const home = object.is_temporary ? "temp" : "main";
  if (absl::StatusOr<schema::Table> loaded = database.Load(object); loaded.ok()) {
    *table = *std::move(loaded);
    if (const int rc = ReadShardKey(db, database, table); rc != SQLITE_OK) return rc;
    const schema::Column* const id = table->RowidColumn();
    if (id == nullptr || !id->is_counter) return SQLITE_OK;
    table->next_id = 1;
    SqliteQuery next(db, Text("SELECT seq + 1 FROM ", home, ".sqlite_sequence WHERE name = ?"),
                     {object.name});
    while (next.Next()) table->next_id = schema::SqlReader(next.TextAt(0)).Number();
    return next.code();
  }
  table->name = object.name;
  std::vector<ColumnDescription> columns;
  const int rc = DescribeColumns(db, home, object.name, &columns);
  for (const ColumnDescription& column : columns) {
    if (!column.is_plain()) continue;
    table->columns.push_back({.name = column.name, .type = schema::ParseColumnType(column.type)});
  }
  return rc == SQLITE_ERROR || rc == SQLITE_AUTH ? SQLITE_OK : rc;
}

// Only its virtual table can create and fill it, so a dump must not have it.
bool IsShadowTable(const schema::Database& database, const schema::Object& table) {
  const size_t cut = table.name.rfind('_');
  if (cut == std::string::npos) return false;
  const schema::Object* const owner = database.Find(table.name.substr(0, cut));
  return owner != nullptr &&
         ShadowSuffixes(owner->sql).contains(schema::Lower(table.name.substr(cut + 1)));
}

schema::Database SettingsOf(Connection& connection) {
  return {.has_mysql_semantics = connection.settings().mysql_semantics,
          .checks_foreign_keys = connection.checks_foreign_keys(),
          .has_binary_collation = connection.settings().mysql_binary_collation};
}

struct CatalogSource : sqlite3_vtab {
  Connection* connection = nullptr;
  const schema::CatalogTable* table = nullptr;
  bool is_for_consumers = false;  // of the binlog
};

// A join asks again and again, so the cursor keeps what it has read.
struct CatalogCursor : sqlite3_vtab_cursor {
  std::optional<schema::Database> database;
  std::optional<std::string> only;  // the table that the rows are about
  std::vector<Row> rows;
  std::vector<int64_t> ids;
  size_t at = 0;

  static CatalogCursor& Of(sqlite3_vtab_cursor* cursor) {
    return *static_cast<CatalogCursor*>(cursor);
  }
};

int ConnectCatalog(sqlite3* db, void* source, int, const char* const*, sqlite3_vtab** out, char**) {
  const auto& prototype = *static_cast<CatalogSource*>(source);
  const int rc = sqlite3_declare_vtab(db, prototype.table->Definition().c_str());
  if (rc == SQLITE_OK) *out = new CatalogSource(prototype);
  return rc;
}

// The only index is the name of the table.
int ChooseCatalogIndex(sqlite3_vtab*, sqlite3_index_info* info) {
  info->estimatedCost = 1e6;
  for (int i = 0; i < info->nConstraint; ++i) {
    const auto& constraint = info->aConstraint[i];
    if (constraint.usable == 0 || constraint.iColumn != 0 ||
        constraint.op != SQLITE_INDEX_CONSTRAINT_EQ)
      continue;
    info->aConstraintUsage[i].argvIndex = 1;
    info->estimatedCost = 1e3;
    break;
  }
  return SQLITE_OK;
}

int FilterCatalog(sqlite3_vtab_cursor* base, int, const char*, int count, sqlite3_value** values) {
  CatalogCursor& cursor = CatalogCursor::Of(base);
  const auto& source = *static_cast<CatalogSource*>(base->pVtab);
  std::optional<std::string> only;
  if (count > 0) {
    const auto* const name = reinterpret_cast<const char*>(sqlite3_value_text(values[0]));
    only = name != nullptr ? name : "";
  }
  cursor.at = 0;
  if (cursor.database.has_value() && only == cursor.only) return SQLITE_OK;
  int rc = cursor.database.has_value()
               ? SQLITE_OK
               : ReadDatabase(*source.connection, &cursor.database.emplace());
  cursor.only = only;
  cursor.rows.clear();
  cursor.ids.clear();
  int64_t first_id = 0;
  // As in MySQL, a temporary table is shown only to whoever asks for it by name.
  const schema::Object* const named = cursor.database->Find(only.value_or(""));
  for (const schema::Object& object : cursor.database->objects) {
    const bool is_table = object.type == "table" || object.type == "view";
    const bool is_wanted = only.has_value() ? &object == named : !object.is_temporary;
    first_id += int64_t{1} << 32;
    const bool is_own = std::ranges::count(auth::kInternalTables, object.name) > 0 ||
                        shard::IsOwnDefinition(object.sql);
    if (rc != SQLITE_OK || !is_table || !is_wanted || is_own) continue;
    if (!source.is_for_consumers && IsShadowTable(*cursor.database, object)) continue;
    schema::Table table;
    rc = Describe(source.connection->db(), *cursor.database, object, &table);
    if (source.is_for_consumers) {
      absl::StatusOr<schema::Table> told = replication::AsInEvents(object, std::move(table));
      if (!told.ok()) return SQLITE_NOMEM;
      table = *std::move(told);
    }
    source.table->add_rows(*cursor.database, object, table, &cursor.rows);
    for (int64_t id = first_id; cursor.ids.size() < cursor.rows.size();) cursor.ids.push_back(id++);
  }
  return rc;
}

constexpr sqlite3_module kCatalogModule = {
    .xConnect = ConnectCatalog,
    .xBestIndex = ChooseCatalogIndex,
    .xDisconnect =
        [](sqlite3_vtab* source) {
          delete static_cast<CatalogSource*>(source);
          return SQLITE_OK;
        },
    .xOpen =
        [](sqlite3_vtab*, sqlite3_vtab_cursor** cursor) {
          *cursor = new CatalogCursor();
          return SQLITE_OK;
        },
    .xClose =
        [](sqlite3_vtab_cursor* cursor) {
          delete &CatalogCursor::Of(cursor);
          return SQLITE_OK;
        },
    .xFilter = FilterCatalog,
    .xNext =
        [](sqlite3_vtab_cursor* cursor) {
          ++CatalogCursor::Of(cursor).at;
          return SQLITE_OK;
        },
    .xEof =
        [](sqlite3_vtab_cursor* base) {
          const CatalogCursor& cursor = CatalogCursor::Of(base);
          return static_cast<int>(cursor.at >= cursor.rows.size());
        },
    .xColumn =
        [](sqlite3_vtab_cursor* base, sqlite3_context* context, int column) {
          const CatalogCursor& cursor = CatalogCursor::Of(base);
          SetFunctionResult(context, cursor.rows[cursor.at][column]);
          return SQLITE_OK;
        },
    // An OR of two conditions tells rows apart by this, so it must not depend on the filter.
    .xRowid =
        [](sqlite3_vtab_cursor* base, sqlite3_int64* rowid) {
          const CatalogCursor& cursor = CatalogCursor::Of(base);
          *rowid = cursor.ids[cursor.at];
          return SQLITE_OK;
        },
};

}  // namespace

int ReadDatabase(Connection& connection, schema::Database* database) {
  *database = SettingsOf(connection);
  for (const bool is_temporary : {true, false}) {
    if (is_temporary && !connection.is_tainted()) continue;
    SqliteQuery row(
        connection.db(),
        Text("SELECT type, name, tbl_name, sql FROM ", is_temporary ? "temp" : "main",
             ".sqlite_schema WHERE name NOT LIKE 'sqlite~_%' ESCAPE '~' ORDER BY rowid"));
    while (row.Next()) {
      database->objects.push_back(
          {row.TextAt(0), row.TextAt(1), row.TextAt(2), row.TextAt(3), is_temporary});
    }
    if (row.code() != SQLITE_OK) return row.code();
  }
  return SQLITE_OK;
}

void DefineCatalogTables(Connection& connection) {
  const auto collation = [](sqlite3_context* context, int, sqlite3_value**) {
    const schema::Database empty =
        SettingsOf(*static_cast<Connection*>(sqlite3_user_data(context)));
    SetFunctionResult(
        context,
        std::string(empty.has_binary_collation ? "utf8mb4_bin" : schema::CollationOf(empty, {})));
  };
  sqlite3_create_function_v2(connection.db(), "mysql_default_collation", 0, SQLITE_UTF8,
                             &connection, collation, nullptr, nullptr, nullptr);
  const auto define = [&](const std::string& name, const CatalogSource& prototype) {
    sqlite3_create_module_v2(connection.db(), name.c_str(), &kCatalogModule,
                             new CatalogSource(prototype),
                             [](void* source) { delete static_cast<CatalogSource*>(source); });
  };
  for (const schema::CatalogTable& table : schema::CatalogTables()) {
    const std::string name = Text("information_schema.", table.name);
    define(name, {{}, &connection, &table});
    if (const std::optional<std::string> other = replication::ConsumerCatalogName(name)) {
      define(*other, {{}, &connection, &table, /*is_for_consumers=*/true});
    }
  }
}

}  // namespace sextant::sql
