// The names of transactions and rows among concurrent transactions. Core.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "common/base/strong_int.h"

namespace sextant::sql {

// Unique within one writer's executor; 0: none.
using TransactionId = StrongInt<struct TransactionIdTag, uint64_t>;

// What a row lock is taken on. Two rows may have the same key, which only costs a wait.
using RowKey = uint64_t;

// The key of a row is that of its table plus its rowid. `folded_name` is in lower case.
inline RowKey TableKey(std::string_view folded_name) {
  return std::hash<std::string_view>()(folded_name);
}

}  // namespace sextant::sql
