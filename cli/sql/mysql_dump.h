// Recognises the dumps of MySQL and MariaDB, whose strings SQLite's dialect reads differently.
// Pure.
#pragma once

#include <string_view>

namespace sextant::cli {

// Whether a line between statements is one that only such a dump has: its title, or its first
// setting if it was made without comments.
inline bool MarksMysqlDump(std::string_view line) {
  return line.starts_with("-- MySQL dump ") || line.starts_with("-- MariaDB dump ") ||
         line.starts_with("/*!40101 SET ") || line.starts_with("/*M!999999");
}

}  // namespace sextant::cli
