// See node_removal.h.
#include "cli/command/node_removal.h"

#include <algorithm>
#include <vector>

#include "absl/time/clock.h"
#include "cli/command/remote.h"
#include "cli/command/remote_restart.h"
#include "cli/command/rolling_restart.h"
#include "cli/fleet/client/held_lock.h"
#include "client/admin/compute_client.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kLeaderPatience = absl::Seconds(15);

bool HasMember(const v1::PgProgress& pg, const std::string& node) {
  return std::ranges::count(pg.members(), node, &v1::MemberProgress::node) > 0;
}

// Those of its zone that stay and serve, the one with the fewest volumes first.
std::vector<fleet::PlacedServer> SuccessorsOf(const fleet::RemoteCluster& cluster,
                                              const fleet::MachineRecord& machine) {
  std::vector<fleet::PlacedServer> nodes =
      fleet::StorageNodesOf(cluster.catalog(), cluster.machines());
  std::erase_if(nodes, [&machine](const fleet::PlacedServer& node) {
    return node.machine->zone() != machine.zone() || node.machine->name() == machine.name() ||
           !node.is_serving();
  });
  std::ranges::stable_sort(nodes, {}, [](const auto& node) { return node.server->volumes_size(); });
  return nodes;
}

// Begins the next replacement of the group, unless one is under way. Returns its members on the
// machine.
absl::StatusOr<int> MoveGroup(const fleet::RemoteCluster& cluster,
                              const fleet::MachineRecord& machine, const std::string& writer,
                              const v1::PgProgress& pg) {
  std::vector<std::string> leaving;
  for (const std::string& node : machine.storage_nodes()) {
    if (HasMember(pg, node)) leaving.push_back(node);
  }
  if (leaving.empty() || !pg.changes().empty()) return std::ssize(leaving);
  std::vector<fleet::PlacedServer> free = SuccessorsOf(cluster, machine);
  std::erase_if(free, [&pg](const auto& node) { return HasMember(pg, node.server->name()); });
  if (free.size() < leaving.size()) {
    return absl::FailedPreconditionError(
        Text("zone ", machine.zone(), " needs two storage nodes besides those of ", machine.name(),
             ": start another machine there first"));
  }
  const absl::Status begun = admin::ReplaceSegment(
      {writer}, {.pg = pg.pg(), .from = leaving.front(), .to = free.front().server->name()},
      admin::kControlTimeout);
  // The writer may not have the new machine in its fleet file yet.
  if (!begun.ok()) return absl::UnavailableError(begun.message());
  return std::ssize(leaving);
}

absl::Status MoveSegments(const fleet::RemoteCluster& cluster,
                          const fleet::MachineRecord& machine) {
  int left = 0;
  for (const fleet::DatabaseRecord& database : cluster.catalog().databases()) {
    if (!fleet::HasVolume(database)) continue;
    ASSIGN_OR_RETURN(const std::vector<std::string> nodes, cluster.EndpointsOf(database.name()));
    ASSIGN_OR_RETURN(const WriterAnswer writer, AwaitLeader(nodes, kLeaderPatience));
    for (const v1::PgProgress& pg : writer.status.pgs()) {
      ASSIGN_OR_RETURN(const int members, MoveGroup(cluster, machine, writer.address, pg));
      left += members;
    }
  }
  if (left == 0) return absl::OkStatus();
  return absl::UnavailableError(Text("segments left on ", machine.name(), ": ", left));
}

}  // namespace

absl::Status RemoveMachine(fleet::RemoteCluster* cluster, const std::string& machine,
                           absl::Time deadline) {
  ASSIGN_OR_RETURN(const auto lock, fleet::HeldLock::Take(*cluster, "node remove"));
  const auto remove = [&machine](fleet::Catalog* catalog) {
    return fleet::RemoveMachine(machine, catalog);
  };
  fleet::Catalog without = cluster->catalog();
  RETURN_IF_ERROR(remove(&without));
  const fleet::MachineRecord record = *fleet::FindMachine(cluster->catalog(), machine);
  RETURN_IF_ERROR(cluster->Await(
      deadline, [&] { return MoveSegments(*cluster, record); }, ReportWaits()));
  RETURN_IF_ERROR(
      RemoteRestart(cluster, absl::Minutes(1), absl::ZeroDuration()).MoveWritersFrom(machine));
  // After an unknown outcome the change may find its own effect.
  const absl::Status removed = cluster->Update(remove, lock->id());
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

}  // namespace sextant::cli
