// Draws the transactions of the check of staged commits. They give equal rows on any SQLite.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/prng.h"

namespace sextant::sql {

struct DrawnTransaction {
  std::string begin;                    // empty: the only statement commits automatically
  std::vector<std::string> statements;  // some fail on purpose
  bool rolls_back = false;
};

// Creates and fills the tables that the other transactions use.
DrawnTransaction DrawFirstTransaction(uint32_t page_bytes, Prng* prng);
DrawnTransaction DrawTransaction(uint32_t page_bytes, Prng* prng);

}  // namespace sextant::sql
