// The values of SQL, as clients and servers hold them. Core. This header is installed.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace sextant::sql {

struct Blob {
  std::string bytes;
  bool operator==(const Blob&) const = default;
};
// NULL, integer, real, text, blob.
using Value = std::variant<std::monostate, int64_t, double, std::string, Blob>;
using Row = std::vector<Value>;

// For display: NULL as "NULL", a blob as its bytes.
std::string ToText(const Value& value);

}  // namespace sextant::sql
