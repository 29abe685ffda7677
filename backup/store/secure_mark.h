// The object by which an archive records that its cluster is secure, so that a restored one is too.
#pragma once

#include <optional>

#include "backup/store/archive.h"

namespace sextant::backup {

inline constexpr char kSecureMark[] = "secure";

// nullopt: only a release without this object has written the archive. It had no timelines either.
inline std::optional<bool> WasSecure(const Archive& archive) {
  if (archive.Has(kSecureMark)) return true;
  return archive.history().has_value() ? std::optional(false) : std::nullopt;
}

}  // namespace sextant::backup
