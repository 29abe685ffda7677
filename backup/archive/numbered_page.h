// A page with its number, as sparse copies store it: the number (u64), then the page. Core.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/coding.h"

namespace sextant::backup {

inline constexpr uint64_t kPageNumberBytes = 8;

inline void PutNumberedPage(std::string* out, uint64_t number, std::string_view page) {
  PutFixed64(out, number);
  out->append(page);
}

[[nodiscard]] inline bool GetNumberedPage(std::string_view* in, uint32_t page_bytes,
                                          uint64_t* number, std::string_view* page) {
  return GetFixed64(in, number) && GetBytes(in, page_bytes, page);
}

}  // namespace sextant::backup
