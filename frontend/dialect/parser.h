// Parsers of expressions, queries and writes, by recursive descent without backtracking.
//
// Each takes its tokens off the cursor. After an error, which is the cursor's status, the result is
// incomplete and must not be printed.
#pragma once

#include <string_view>
#include <vector>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/tree.h"

namespace sextant::mysql {

// With MySQL's precedence of operators.
Expr ParseExpression(Cursor& cursor);
// A literal with its sign, a name, a call or an expression in parentheses, as after DEFAULT. It
// takes no operator, so NOT NULL and COLLATE may follow.
Expr ParseOperand(Cursor& cursor);
std::vector<Expr> ParseExpressions(Cursor& cursor);
std::vector<Ordering> ParseOrderings(Cursor& cursor);
// What stands in the parentheses of OVER (...).
Window ParseWindow(Cursor& cursor);

// Whether a query begins here, perhaps in parentheses.
bool IsAtSelect(Cursor& cursor);
Select ParseSelect(Cursor& cursor);
// The rest of a query whose WITH clause was read.
Select ParseSelect(Cursor& cursor, With with);
// The rest of a query whose first operand was read.
Select ParseSelectAfter(Cursor& cursor, SelectCore first);
// These are empty if the clause is not there.
With ParseWith(Cursor& cursor);
Limits ParseLimits(Cursor& cursor);
std::vector<ResultColumn> ParseResultColumns(Cursor& cursor);
std::vector<Source> ParseSources(Cursor& cursor);

// SELECT, INSERT, REPLACE, UPDATE or DELETE.
bool IsAtDataStatement(Cursor& cursor);
// Up to its end, except for an INSERT that has_more_rows.
Tree ParseDataStatement(Cursor& cursor);
// Replaces the rows by the next ones. After the last it reads the rest of the statement.
void ParseRows(Cursor& cursor, Insert* insert);

// Whether the token is a keyword that cannot be a column or an alias without quotes.
bool IsReserved(const Token& token);

}  // namespace sextant::mysql
