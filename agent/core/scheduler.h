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

// Admits new machines, and moves each database one step towards the compute nodes that it wants.
// Repeated with the same reports, the calls reach a catalog that no longer changes.
void Schedule(const Reports& reports, Catalog* catalog);

// Gives a new database, which has no compute nodes yet, its nodes by the rules of Schedule.
void AssignComputeNodes(const Reports& reports, const Catalog& catalog, DatabaseRecord* database);

// Whether agents start the compute nodes that are assigned to them. `has_catalog_volume` says that
// the agent has a plan, and has seen all segments of the plan's volume.
bool MayRun(const DatabaseRecord& database, bool has_catalog_volume);

// Duties are the actions that a committed catalog requires on storage and compute nodes. Each
// action is safe to repeat, also late and by a controller that has been replaced.
struct Duties {
  std::vector<DatabaseRecord> create;  // volumes; then FinishCreation
  std::vector<VolumeId> erase;         // then FinishDrop
  std::vector<ServerReport> promote;   // first writers
  std::vector<ServerReport> relieve;   // readers, in place of writers on machines that are drained
};
Duties DutiesOf(const Catalog& catalog, const Reports& reports);

// Chooses the compute node that opens a new volume, preferring a machine with few writers. Returns
// nullopt unless all compute nodes of the database are live readers.
std::optional<PlacedServer> FirstWriter(const DatabaseRecord& database, const Reports& reports);

// Records that all segments exist as `created` describes them.
void FinishCreation(const DatabaseRecord& created, Catalog* catalog);

}  // namespace sextant::fleet
