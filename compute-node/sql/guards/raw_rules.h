// What SQL may do on a raw volume (common/raw/layout.h), whose database has only users and
// settings.
//
// RawVolumeRefusal gives a statement a clear error. The other functions keep every commit away from
// the pages of the engine and of the logs, whichever statement has passed.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/ids.h"

namespace sextant::sql {

// A change of the settings creates and drops this view, which changes the version of the schema.
inline constexpr char kNewVersionView[] = "_sextant_new_version";

// For the arguments of SQLite's authorizer, and the text of the statement. Empty: it is allowed.
std::string RawVolumeRefusal(int action, const char* first, const char* second,
                             const char* database, std::string_view sql);

// The end of the pages that the database with this page one may ever use.
PageNo EndOfSqlPages(std::string_view page_one, uint64_t volume_pages);
// INVALID_ARGUMENT: the volume is raw, and the commit would leave the database's part of it, or
// change the mark. `before` and `after` are page one, and `pages` is the length of the database.
absl::Status CheckKeepsRawLayout(std::string_view before, std::string_view after, uint64_t pages);
// For what writes behind the end of the database. INVALID_ARGUMENT: the volume is raw.
absl::Status CheckIsNotRaw(std::string_view page_one, std::string_view what);

}  // namespace sextant::sql
