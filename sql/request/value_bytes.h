// The bytes of values, for hashes and memory budgets. Core.
#pragma once

#include <string_view>

#include "sql/request/value.h"

namespace sextant::sql {

inline std::string_view TextOrBlobOf(const Value& value) {
  if (const auto* const text = std::get_if<std::string>(&value)) return *text;
  const auto* const blob = std::get_if<Blob>(&value);
  return blob != nullptr ? std::string_view(blob->bytes) : std::string_view();
}

inline size_t HeapBytesOf(const Row& row) {
  size_t bytes = row.size() * sizeof(Value);
  for (const Value& value : row) bytes += TextOrBlobOf(value).size();
  return bytes;
}

}  // namespace sextant::sql
