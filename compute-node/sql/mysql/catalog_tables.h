// The schema of a connection: read for a change, and shown by the virtual tables that are behind
// MySQL's information_schema (sql/schema/catalog.h).
#pragma once

#include <sqlite3.h>

#include "sql/schema/database.h"

namespace sextant::sql {

class Connection;

// Returns a SQLite code. SQLite's own tables are left out.
int ReadDatabase(Connection& connection, schema::Database* database);

// Their names are "information_schema.COLUMNS" and so on. Also defines mysql_default_collation().
void DefineCatalogTables(Connection& connection);

}  // namespace sextant::sql
