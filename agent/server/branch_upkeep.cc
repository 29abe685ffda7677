// See branch_upkeep.h.
#include "agent/server/branch_upkeep.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "agent/core/branches.h"
#include "agent/core/reports.h"
#include "client/admin/branches.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/run/clock.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kHoldSweepInterval = absl::Seconds(10);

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

// Maps each hold to the address of the writer that has it.
std::multimap<std::string, std::string> FindUnusedHolds(const FleetState& state) {
  std::set<std::string> used;
  std::vector<std::string> writers;
  for (const DatabaseRecord& database : state.catalog().databases()) {
    if (database.state() == DatabaseRecord::DROPPING) continue;
    if (const auto branch = BranchOf(database)) used.insert(branch->origin.HoldOf(database.name()));
    for (const PlacedServer& writer : WritersOf(database, state.machines())) {
      // The branches of a cluster that is being adopted are not in the catalog.
      if (!writer.server->is_static()) writers.push_back(writer.server->listen());
    }
  }
  std::multimap<std::string, std::string> unused;
  const auto answers = admin::AskRoles(writers);
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i].ok()) continue;
    for (const std::string& hold : admin::UnusedHolds(answers[i]->named_consumers(), used)) {
      unused.emplace(hold, writers[i]);
    }
  }
  return unused;
}

absl::Status ReleaseHoldsUnderLock(OwnCatalog* catalog, FleetState* state, int64_t lock) {
  // A command may have added its branch just before it gave up the lock.
  RETURN_IF_ERROR(catalog->Commit([](Catalog*) { return absl::OkStatus(); }, state));
  for (const auto& [hold, writer] : FindUnusedHolds(*state)) {
    RETURN_IF_ERROR(catalog->store().CheckLock(lock));
    // The next sweep repeats a release that fails.
    admin::ReleaseParent({writer}, hold, absl::Seconds(1)).IgnoreError();
  }
  return absl::OkStatus();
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

absl::Status HoldSweeper::Step(OwnCatalog* catalog, FleetState* state) {
  if (run::Now() < next_sweep_) return absl::OkStatus();
  next_sweep_ = run::Now() + kHoldSweepInterval;
  if (FindUnusedHolds(*state).empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const CommandLock seen, catalog->store().ReadLock());
  if (commands_.IsHeld(seen, run::Now())) return absl::OkStatus();
  const CommandLock own = NewCommandLock("the controller");
  ASSIGN_OR_RETURN(const bool is_taken, catalog->store().SwapLock(seen, own));
  if (!is_taken) return absl::OkStatus();
  absl::Status outcome = ReleaseHoldsUnderLock(catalog, state, own.id);
  outcome.Update(catalog->store().SwapLock(own, CommandLock()).status());
  return outcome;
}

}  // namespace sextant::fleet
