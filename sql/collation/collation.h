// Collation: the orders of texts. The first three are SQLite's, and the others are MySQL's.
#pragma once

#include <cstdint>

namespace sextant::sql {

enum class Collation : uint8_t {
  kBinary,
  kNoCase,
  kRightTrim,
  kGeneral,  // utf8mb4_general_ci
  kUca400,   // utf8mb4_unicode_ci
  kUca520,   // utf8mb4_unicode_520_ci
  kUca900,   // utf8mb4_0900_ai_ci
};

constexpr bool IsUnicode(Collation collation) { return collation >= Collation::kGeneral; }

}  // namespace sextant::sql
