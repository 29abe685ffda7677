// Writes SQLite's SQL from trees: what other parts of the dialect need of it.
#pragma once

#include <string>
#include <string_view>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/schema.h"
#include "frontend/dialect/tree.h"

namespace sextant::mysql {

// In backticks, because in double quotes an unknown name would become a string.
std::string QuoteName(std::string_view name);
std::string QuoteText(std::string_view text);
std::string QuoteBytes(std::string_view bytes);

// These give SQL without parameters, for definitions, which SQLite keeps as text. A parameter or a
// variable in the tree fails the cursor that it came from, as does any other error. `schema` may be
// null. `table`: whose columns the expression names, as in CHECK.
std::string ExpressionSql(Cursor& cursor, const Expr& expr, Schema* schema = nullptr,
                          const TableInfo* table = nullptr);
std::string SelectSql(Cursor& cursor, const Select& select, Schema* schema = nullptr);
std::string ViewSql(Cursor& cursor, const Select& select, Schema* schema);
// The rest of the statement token by token, for syntax that is SQLite's own.
std::string CopyRest(Cursor& cursor);
std::string TokenSql(Cursor& cursor, const Token& token);

}  // namespace sextant::mysql
