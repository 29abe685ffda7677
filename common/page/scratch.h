// Scratch pages: those that Sextant's own load generators have written. Core.
//
// They hold nobody's data, so a backup may leave them out and a tool may overwrite them. Every
// release's `bench log` writes consecutive numbers of a Prng, and two of those identify each other.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace sextant::page {

// So many bytes of Prng::Next() in a row make a page a scratch page, at any offset.
inline constexpr size_t kScratchMarkBytes = 16;

// Such bytes, always the same.
std::string ScratchMark();

// All zeros.
inline bool IsBlank(std::string_view page) {
  return page.empty() || (page.front() == 0 && page.substr(1) == page.substr(0, page.size() - 1));
}
bool IsScratchPage(std::string_view page);
// All zeros, or a scratch page.
bool IsBlankOrScratch(std::string_view page);

}  // namespace sextant::page
