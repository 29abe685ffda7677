// The warning that a verified snapshot carries if SQLite finds fault with the database itself.
//
// Such a snapshot equals the volume page for page, so it is restored like any other.
#pragma once

#include <algorithm>
#include <string>

#include "backup/archive/catalog.h"
#include "backup/store/archive.h"

namespace sextant::backup {

// In a snapshot's folder: what `PRAGMA integrity_check` reported.
inline constexpr char kWarning[] = "warning";

// Empty: there is none.
inline std::string WarningOf(const Archive& archive, const Snapshot& snapshot) {
  const std::string name = FolderOf(snapshot.id) + kWarning;
  if (std::ranges::count(snapshot.objects, name, &StoredObject::name) == 0) return "";
  return archive.Get(name).value_or("the report cannot be read");
}

}  // namespace sextant::backup
