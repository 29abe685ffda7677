// Big-endian integers of any width, for keys that must sort and for other programs' formats. Core.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sextant {

inline void PutBigEndian(std::string* out, uint64_t value, size_t bytes) {
  while (bytes-- > 0) out->push_back(static_cast<char>(value >> (8 * bytes)));
}

inline uint64_t GetBigEndian(std::string_view in, size_t at, size_t bytes) {
  uint64_t value = 0;
  for (const char c : in.substr(at, bytes)) value = value << 8 | static_cast<unsigned char>(c);
  return value;
}

}  // namespace sextant
