// The type that a column of SQLite prefers for its values. This header is installed.
#pragma once

#include <cstdint>

namespace sextant::sql {

enum class Affinity : uint8_t { kBlob, kText, kNumeric, kInteger, kReal };

}  // namespace sextant::sql
