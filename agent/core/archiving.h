// The archive of a whole cluster: what it covers, and what it still lacks. Pure.
//
// Each writer archives its own volume. The controller passes the cluster's setting on to new
// databases, and stores the catalog beside them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/core/catalog.h"
#include "agent/core/reports.h"

namespace sextant::fleet {

// Whether clients can use it. Further shards are not, because they are parts of main.
bool IsClientDatabase(const DatabaseRecord& database);

// A branch that expires is no part of the cluster's archive, which would outlast it.
inline bool IsTemporary(const DatabaseRecord& database) { return database.branch().expires() != 0; }

// What a restore on other machines needs of the catalog. It changes only when an operator changes
// the cluster.
Catalog ArchivedPartOf(const Catalog& catalog);

// What the database's writer reports now. Null: that is not known.
const v1::ArchiveReport* ArchiveOf(const DatabaseRecord& database, const Reports& reports);

// A database whose writer is archiving under the cluster's setting. Null if there is none. The
// controller then leaves the target alone, because the cluster may be a copy of its owner.
const DatabaseRecord* FindAdmitted(const FleetState& state);

// The writers of the databases that have not been given the cluster's setting. Main has it before
// the catalog does, and its shards get it from main.
std::vector<PlacedServer> WritersToArchive(const FleetState& state);

// The newest version of the catalog that a live controller has confirmed in the archive; 0: none.
uint64_t ArchivedVersion(const Reports& reports);

// What a loss of all machines would lose, for people.
std::vector<std::string> ArchiveWarnings(const FleetState& state);

}  // namespace sextant::fleet
