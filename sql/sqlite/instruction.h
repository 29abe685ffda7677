// Instruction: one step of a program that SQLite has compiled. Core header.
#pragma once

#include <string>

namespace sextant::sql {

// It is a row of EXPLAIN, and explain.h reads it. In an instruction that moves a cursor, `p1` is
// the cursor, and `p2` is the address of a jump.
struct Instruction {
  std::string opcode;  // It is empty if SQLite has run out of memory.
  int p1 = 0, p2 = 0, p3 = 0;
  std::string p4;
  int p5 = 0;
  // EXPLAIN lists the programs of triggers after that of the statement. Each begins at address 0.
  int address = 0;
};

}  // namespace sextant::sql
