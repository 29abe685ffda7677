// The modes of sql_mode that change a translation.
#pragma once

#include <cstdint>

namespace sextant::mysql {

// Each bit is a difference from the default. The numbers are sent.
enum SqlMode : uint32_t {
  kLenient = 1,  // neither STRICT_TRANS_TABLES nor STRICT_ALL_TABLES
  kNoZeroDate = 2,
  kNoZeroInDate = 4,
  kDividesByZero = 8,  // no ERROR_FOR_DIVISION_BY_ZERO
  kPipesAsOr = 16,     // no PIPES_AS_CONCAT
  kNoUnsignedSubtraction = 32,
  kOnlyFullGroupBy = 64,
};

}  // namespace sextant::mysql
