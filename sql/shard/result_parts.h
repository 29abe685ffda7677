// Cuts a statement's result into parts, and joins them again. Core.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

#include "sql/request/types.h"

namespace sextant::shard {

// A part is full with either.
inline constexpr size_t kRowsOfPart = 1000, kBytesOfPart = 1 << 20;

// Takes the columns and the rows so far. What is left is their continuation.
inline sql::StatementResult TakePart(sql::StatementResult* result) {
  return {.columns = std::exchange(result->columns, {}),
          .rows = std::exchange(result->rows, {}),
          .is_continuation = std::exchange(result->is_continuation, true)};
}

// Appends a result, or joins a continuation with the last one.
inline void JoinResult(sql::StatementResult part, std::vector<sql::StatementResult>* all) {
  if (!part.is_continuation || all->empty()) return all->push_back(std::move(part));
  sql::StatementResult before = std::move(all->back());
  std::ranges::move(part.rows, std::back_inserter(before.rows));
  part.rows = std::move(before.rows);
  if (!before.columns.empty()) part.columns = std::move(before.columns);
  part.is_continuation = before.is_continuation;
  all->back() = std::move(part);
}

}  // namespace sextant::shard
