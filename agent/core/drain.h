// Drains: what an operator may ask for, and when a machine or a storage node is empty. Pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/fleet_view.h"

namespace sextant::fleet {

// Names of machines and of single storage nodes. NOT_FOUND below: one is neither.
using DrainNames = std::vector<std::string>;

// The storage nodes that they stand for.
absl::StatusOr<std::vector<std::string>> StorageNodesNamed(const Catalog& catalog,
                                                           const DrainNames& names);

// FAILED_PRECONDITION: the other machines cannot take what these have. `catalog` is unchanged then.
absl::Status BeginDrain(const DrainNames& names, const Reports& reports,
                        const Observations& observations, Catalog* catalog);
absl::Status UndoDrain(const DrainNames& names, Catalog* catalog);

// A writer does not show a request for a move before it has accepted it. So a command records its
// request first, and a drain that begins later waits for it. FAILED_PRECONDITION: `node` is being
// drained.
absl::Status RecordMoveRequest(uint64_t id, const std::string& node, Catalog* catalog);
// The request has had its answer.
void EraseMoveRequest(uint64_t id, Catalog* catalog);
// The ids of those that would give one of `nodes` a segment.
std::vector<uint64_t> MoveRequestsTo(const std::vector<std::string>& nodes, const Catalog& catalog);

// OK if it is observed that they have no segment that counts and no compute node, and the catalog
// gives them none. UNAVAILABLE: what is left. ABORTED: the drain has been undone.
absl::Status CheckDrained(const DrainNames& names, const Catalog& catalog, const Reports& reports,
                          const Observations& observations);

// Gives a drained machine another zone, and ends its drain. Its agent follows the catalog.
// FAILED_PRECONDITION: it does not answer, its agent is too old, or the zone would be a fourth.
absl::Status ChangeZone(const std::string& machine, const std::string& zone, const Reports& reports,
                        Catalog* catalog);

}  // namespace sextant::fleet
