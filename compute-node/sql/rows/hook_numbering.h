// How the preupdate hook of this SQLite numbers the columns of a table with VIRTUAL ones.
#pragma once

namespace sextant::sql {

// True: as they are declared, as in SQLite 3.49. False: it leaves the virtual ones out, as in 3.40.
// The first call tries it on a database in memory, so it must not come from a running statement.
bool HookCountsVirtualColumns();

}  // namespace sextant::sql
