// The source of a view or a trigger, with the names that its tables have now. Core.
//
// When a table is renamed, SQLite rewrites the stored SQL, but not the note that holds the source.
#pragma once

#include <string>
#include <string_view>

namespace sextant::schema {

// `source` is in MySQL's dialect, and `stored` is its translation as SQLite keeps it. Both begin
// after the name of the view or the trigger.
std::string WithPresentNames(std::string_view source, std::string_view stored);

}  // namespace sextant::schema
