// The VFS "sextant": databases of clusters, for a SQLite that somebody else has built.
//
// Temporary files, and everything else that is no database, go to SQLite's default VFS.
#pragma once

#include <functional>

#include "client/extension/database_file.h"
#include "client/extension/place.h"

struct sqlite3;

namespace sextant::extension {

// How a place becomes a database; may block.
using Opener = std::function<absl::StatusOr<Opened>(const Place&)>;

// Once in a process, for as long as it lives. Returns a code of SQLite.
int RegisterVfs(Opener opener);

// Why the main database of this connection cannot be read; OK: it can, or is not of this VFS.
absl::Status ErrorOf(sqlite3* db);

}  // namespace sextant::extension
