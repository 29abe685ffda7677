// Repeated("(", 3) is "(((": for long and deeply nested inputs.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace sextant::testing {

inline std::string Repeated(std::string_view part, size_t count) {
  std::string text;
  text.reserve(part.size() * count);
  for (size_t i = 0; i < count; ++i) text += part;
  return text;
}

}  // namespace sextant::testing
