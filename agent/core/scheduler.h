// The controller's decisions: which machines belong to the cluster, and where compute nodes run.
// Pure.
//
// Nothing here is needed for safety. A compute node starts as a reader, and only a claim on the
// volume's segments makes it the writer, so a surplus or a misplaced one does no harm.
#pragma once

#include <optional>
#include <vector>

#include "agent/core/catalog.h"
#include "agent/core/reports.h"

namespace sextant::fleet {

// Changes the catalog towards what its databases want. Equal reports lead to a catalog that does
// not change any more.
void Schedule(const Reports& reports, Catalog* catalog);

// Only the part of that which gives one database of the catalog its compute nodes.
void AssignComputeNodes(const Reports& reports, const Catalog& catalog, DatabaseRecord* database);

// Whether agents start the compute nodes that are assigned to them. `has_catalog_volume`: the agent
// has a plan, and has seen all segments of its volume.
bool MayRun(const DatabaseRecord& database, bool has_catalog_volume);

// What a committed catalog asks of the storage and compute nodes. Each duty may be repeated, also
// late and by a controller that has been replaced.
struct Duties {
  std::vector<DatabaseRecord> create;  // volumes; then FinishCreation
  std::vector<VolumeId> erase;         // then FinishDrop
  std::vector<ServerReport> promote;   // first writers
  std::vector<ServerReport> relieve;   // readers, in place of writers on machines that are drained
};
Duties DutiesOf(const Catalog& catalog, const Reports& reports);

// The compute node that opens a new volume; nothing while it does not answer, or if one tries.
std::optional<PlacedServer> FirstWriter(const DatabaseRecord& database, const Reports& reports);

// Records that all segments exist as `created` describes them.
void FinishCreation(const DatabaseRecord& created, Catalog* catalog);

}  // namespace sextant::fleet
