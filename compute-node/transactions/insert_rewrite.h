// Rewrites an INSERT so that each of its rows asks a function for its id. Core.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/text/quote.h"
#include "sql/text/statement_kind.h"

namespace sextant::sql {

// sextant_row_id(number of the row, given id or NULL). SQLite may call it twice for one row of
// VALUES. The rows of a query have the number -1, and each gets one call.
inline constexpr char kRowIdFunction[] = "sextant_row_id";

// Names are in lower case, without quotes.
struct RowidTable {
  std::vector<std::string> columns;   // those that an INSERT without a column list fills
  std::vector<std::string> id_names;  // all that mean the rowid; at least one
};

struct RewrittenInsert {
  std::string sql;
  int rows = 0;  // This is 0 if a query gives the rows.
};
// `sql` is a valid INSERT or REPLACE. Returns nullopt if it joins VALUES with a query.
std::optional<RewrittenInsert> NameRowIds(std::string_view sql, const StatementKind& kind,
                                          const RowidTable& table);

// Whether the text, such as that of a trigger, inserts into the table.
bool InsertsInto(std::string_view sql, std::string_view table);

inline std::string QuotedName(std::string_view name) { return InQuotes(name, '"'); }

}  // namespace sextant::sql
