// What the text of CREATE VIRTUAL TABLE says about a table of one of SQLite's modules. Core.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace sextant::sql {

// The value of an option such as content='t', in lower case and without quotes. `option` is in
// upper case. nullopt: it is not given.
std::optional<std::string> ModuleOption(std::string_view create, std::string_view option);

// The module keeps the table NAME in NAME_SUFFIX, for each of these suffixes. SQLite itself goes by
// the module alone, and so takes some tables of the user for shadow tables.
std::set<std::string> ShadowSuffixes(std::string_view create);

}  // namespace sextant::sql
