// SQLite as an extension sees it: by the table of functions of whoever loads it. Code that is
// linked with SQLite itself, as tests are, is compiled with SQLITE_CORE.
#pragma once

#include <sqlite3ext.h>

// Defined, and set, in extension.cc.
SQLITE_EXTENSION_INIT3
