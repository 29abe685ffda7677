// See branch_upkeep.h.
#include "agent/server/branch_upkeep.h"

#include <algorithm>
#include <string>

#include "agent/core/branches.h"
#include "agent/core/reports.h"
#include "client/admin/branches.h"
#include "client/admin/status_client.h"
#include "common/run/clock.h"

namespace sextant::fleet {
namespace {

std::vector<std::string> NodeAddressesOf(const DatabaseRecord& database, const FleetState& state) {
  return AddressesOf(ComputeNodesOf(database, state.machines()));
}

// One clock that has jumped must not delete a database, so those of its own nodes have to agree.
bool HasExpired(const DatabaseRecord& database, const FleetState& state) {
  const std::optional<volume::Branch> branch = BranchOf(database);
  if (!branch.has_value() || !branch->IsExpiredAt(run::WallTime())) return false;
  return std::ranges::none_of(
      admin::AskRoles(NodeAddressesOf(database, state)), [&branch](const auto& node) {
        return node.ok() && !branch->IsExpiredAt(absl::FromUnixMicros(node->clock().time_us()));
      });
}

}  // namespace

std::vector<VolumeId> FindExpiredBranches(const FleetState& state) {
  std::vector<VolumeId> expired;
  for (const DatabaseRecord& database : state.catalog().databases()) {
    if (database.state() == DatabaseRecord::DROPPING || !HasExpired(database, state)) continue;
    const auto needs_it = [&](const DatabaseRecord& other) {
      return other.branch().parent_volume() == database.volume() &&
             other.state() != DatabaseRecord::DROPPING &&
             !admin::IsBranchCopied(NodeAddressesOf(other, state));
    };
    if (std::ranges::none_of(state.catalog().databases(), needs_it)) {
      expired.emplace_back(database.volume());
    }
  }
  return expired;
}

void ReleaseParentOf(const DatabaseRecord& database, const FleetState& state) {
  const std::optional<volume::Branch> branch = BranchOf(database);
  if (!branch.has_value()) return;
  const DatabaseRecord* const parent = FindDatabase(state.catalog(), branch->origin.parent);
  if (parent == nullptr) return;
  admin::ReleaseParent(NodeAddressesOf(*parent, state), branch->origin.HoldOf(database.name()),
                       absl::Seconds(3))
      .IgnoreError();
}

}  // namespace sextant::fleet
