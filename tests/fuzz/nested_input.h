// Deeply nested text from a few fuzz bytes; byte mutations alone would hardly reach a depth limit.
//
// The input "~", a FuzzInput::Number N, and "HEAD~OPEN~MIDDLE~CLOSE~TAIL" stands for HEAD, N times
// OPEN, MIDDLE, N times CLOSE, and TAIL. Any other input stands for itself.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "tests/fuzz/fuzz_input.h"

namespace sextant::fuzz {

inline std::string ExpandNesting(const uint8_t* data, size_t size) {
  constexpr size_t kMaxRepeatedBytes = 256 << 10;  // enough to overflow a stack
  FuzzInput input(data, size);
  if (!input.Rest().starts_with('~')) return std::string(input.Rest());
  input.Byte();
  const uint64_t depth = input.Number();
  std::string text;
  std::string_view rest = input.Rest();
  for (int index = 0; !rest.empty(); ++index) {
    const std::string_view part = rest.substr(0, rest.find('~'));
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    const bool is_repeated = (index == 1 || index == 3) && !part.empty();
    const uint64_t count =
        is_repeated ? std::min<uint64_t>(depth, kMaxRepeatedBytes / part.size()) : 1;
    for (uint64_t i = 0; i < count; ++i) text += part;
  }
  return text;
}

}  // namespace sextant::fuzz
