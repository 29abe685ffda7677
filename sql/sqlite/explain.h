// Reads the rows of EXPLAIN.
#pragma once

#include <sqlite3.h>

#include <string>

#include "sql/sqlite/instruction.h"

namespace sextant::sql {

// Returns the row that `explain` is on.
inline Instruction ReadInstruction(sqlite3_stmt* explain) {
  const auto number = [explain](int column) { return sqlite3_column_int(explain, column); };
  const auto text = [explain](int column) {
    const auto* const bytes = reinterpret_cast<const char*>(sqlite3_column_text(explain, column));
    return std::string(bytes != nullptr ? bytes : "");
  };
  return {.opcode = text(1),
          .p1 = number(2),
          .p2 = number(3),
          .p3 = number(4),
          .p4 = text(5),
          .p5 = number(6),
          .address = number(0)};
}

}  // namespace sextant::sql
