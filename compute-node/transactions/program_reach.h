// Tells from SQLite's compiled program whether a statement reads rows that it does not lock. Core.
#pragma once

#include <span>

#include "sql/sqlite/instruction.h"

namespace sextant::sql {

// Whether a write or a locking query is by key: it inserts given values or looks up one row by a
// unique key, and otherwise reads only the parents of its rows and the rows that it replaces. If
// such a statement succeeds and finds its row, it has locked all that it has read. A program
// with an unknown opcode is not by key.
bool IsProgramByKey(std::span<const Instruction> program, bool is_insert);

}  // namespace sextant::sql
