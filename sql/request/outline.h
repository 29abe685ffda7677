// Outline: the one look at a statement's text that all layers of a process share. Core.
#pragma once

#include <string>
#include <vector>

#include "sql/request/types.h"

namespace sextant::sql {

// Trims the text, so that equal statements have equal texts, takes the locking clauses off it, and
// sets `kind`. It does nothing to a statement that is outlined already.
void Outline(Statement* statement);

// Outlines all statements, and returns their kinds.
std::vector<StatementKind> OutlineAll(Request* request);

// Gives the statement another text, and outlines that.
void ReplaceSql(Statement* statement, std::string sql);

// What an outlined statement may do; for a script, what all its statements may do together.
StatementKind KindOfWhole(const Statement& statement);

}  // namespace sextant::sql
