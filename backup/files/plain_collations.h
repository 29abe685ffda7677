// Makes a SQLite file independent of the Unicode collations, so that any SQLite can use it, and
// puts them back for an import. The schema keeps their names in comments.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace sextant::backup {

struct PlainCollations {
  std::set<std::string> changed;  // tables and views; a table also for its indexes and triggers
  std::string collation;          // which they have now
  std::string fault;              // what PRAGMA quick_check finds in them; empty: nothing
};

// Replaces them in the schema and sorts the indexes again, in one transaction. A file without them
// stays as it is, and so does one whose schema cannot be read.
absl::StatusOr<PlainCollations> UsePlainCollations(const std::string& path);

// A definition from such a file, as it was before.
std::string WithOriginalCollations(std::string_view definition);
// Whether UsePlainCollations has replaced any. It writes nothing, also not beside the file.
absl::StatusOr<bool> HasReplacedCollations(const std::string& path);
// The inverse of UsePlainCollations. FAILED_PRECONDITION: keys that were added since are equal now.
absl::Status UseOriginalCollations(const std::string& path);

}  // namespace sextant::backup
