// What loading the extension does, but for how places are opened.
#pragma once

#include "client/extension/vfs.h"

struct sqlite3_api_routines;

namespace sextant::extension {

// As the entry point of an extension. `*message` is SQLite's to free.
int Load(sqlite3* db, char** message, const sqlite3_api_routines* api, Opener opener);

}  // namespace sextant::extension
