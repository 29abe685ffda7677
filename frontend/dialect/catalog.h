// The tables of MySQL's information_schema, each as SQL over the virtual tables of a compute node
// (sql/schema/catalog.h).
#pragma once

#include <string>
#include <string_view>

#include "common/auth/role.h"
#include "frontend/dialect/cursor.h"
#include "frontend/dialect/types.h"

namespace sextant::mysql {

// Of information_schema.NAME. Empty: MySQL has no such table.
TypedColumns CatalogColumns(std::string_view name);
// The SELECT behind it. That of USER_PRIVILEGES has two "?": the user, and kOwnPrivileges.
std::string CatalogSql(Cursor& cursor, std::string_view name);

// These take only our own text, which is written for the database main, and never a client's.
std::string WithDatabase(std::string_view text, std::string_view database);
// `text` follows SELECT. "$NAME$" is a virtual table, and "(@NAME)" a table of information_schema.
std::string CatalogQuery(Cursor& cursor, std::string_view text);

// What the role may do in MySQL's words, separated by commas.
std::string_view PrivilegesOf(auth::Role role);

}  // namespace sextant::mysql
