// The catalog as MySQL shows it: information_schema's tables, SHOW and DESCRIBE, each as SQL over
// the virtual tables of a compute node (sql/schema/catalog.h).
#pragma once

#include <string>
#include <string_view>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/schema.h"
#include "frontend/dialect/translate.h"
#include "frontend/dialect/variables.h"

namespace sextant::mysql {

// The SELECT behind information_schema.NAME; empty: there is none. `name`: in upper case.
std::string CatalogSql(std::string_view name, std::string_view database);

// The cursor is at SHOW, or at DESCRIBE or one of its other names. `schema` is null in a frontend.
Plan TranslateShow(Cursor& cursor, Schema* schema);

}  // namespace sextant::mysql
