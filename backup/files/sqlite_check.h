// Whether a file is a sound SQLite database, as SQLite itself says.
#pragma once

#include <string>

namespace sextant::backup {

// What `PRAGMA integrity_check` finds wrong with it; empty: nothing.
std::string FaultOfDatabase(const std::string& path);

// For people: the database of an exact copy has this fault.
std::string IntegrityWarning(const std::string& fault);

}  // namespace sextant::backup
