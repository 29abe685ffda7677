// The bytes of page one that point to the record of a prepared commit (docs/design/formats.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sextant::sql {

struct PreparePointer {
  // SQLite reserves these bytes of page one, and neither reads nor changes them.
  static constexpr size_t kOffset = 72, kBytes = 20;

  uint32_t first_page = 0, bytes = 0, crc = 0;  // of the record
};

std::string EncodePreparePointer(const PreparePointer& pointer);
// nullopt: nothing is prepared. An imported file may have anything in the reserved bytes.
std::optional<PreparePointer> PreparePointerIn(std::string_view page_one);

}  // namespace sextant::sql
