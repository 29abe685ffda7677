// The object by which an archive records the name of its database, for people who choose a volume.
#pragma once

#include <string>
#include <string_view>

#include "backup/store/archive.h"

namespace sextant::backup {

inline constexpr std::string_view kNameMarkPrefix = "database-";

// Empty: only releases up to 0.4.0 have written the archive.
inline std::string DatabaseNameOf(const Archive& archive) {
  for (const std::string& name : archive.NamesWith(std::string(kNameMarkPrefix))) {
    // The file of an interrupted write has a suffix.
    if (name.find('.') == std::string::npos) return name.substr(kNameMarkPrefix.size());
  }
  return "";
}

}  // namespace sextant::backup
