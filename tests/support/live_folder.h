// Copies of a folder that a running store or node goes on changing.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <system_error>

#include "common/base/check.h"

namespace sextant::testing {

// Everything below the folder, with its size. What goes meanwhile has none that a file could have.
inline std::map<std::filesystem::path, uintmax_t> SizesIn(const std::filesystem::path& folder) {
  std::map<std::filesystem::path, uintmax_t> sizes;
  std::error_code error, is_no_file;
  for (std::filesystem::recursive_directory_iterator entry(folder, error), end;
       !error && entry != end; entry.increment(error)) {
    sizes[entry->path()] = entry->file_size(is_no_file);
  }
  return sizes;
}

// Makes `to` what a kill would leave of `from`. A copy during which a file came, grew or went shows
// no single moment, and is made again.
inline void CopyLiveFolder(const std::filesystem::path& from, const std::filesystem::path& to) {
  for (int tries = 1;; ++tries) {
    const auto before = SizesIn(from);
    std::error_code error;
    std::filesystem::copy(from, to, std::filesystem::copy_options::recursive, error);
    if (!error && SizesIn(from) == before) return;
    SEXTANT_CHECK(tries < 1000) << from.string() << " does not come to rest: " << error.message();
    std::filesystem::remove_all(to);
  }
}

}  // namespace sextant::testing
