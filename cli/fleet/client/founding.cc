// See founding.h.
#include "cli/fleet/client/founding.h"

#include <algorithm>
#include <utility>

#include "cli/fleet/client/agent_calls.h"
#include "cli/fleet/core/plan.h"
#include "cli/fleet/core/records.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::fleet {
namespace {

// Null if each of them lives, with the folder and the data directories that the plan names.
const std::string* LostAcceptor(const Catalog& plan, const Reports& reports) {
  for (const std::string& name : plan.acceptors()) {
    const MachineReport* const machine = FindNamed(reports, name);
    if (machine == nullptr || !IsLive(*machine) || machine->id() != FindMachine(plan, name)->id()) {
      return &name;
    }
  }
  for (const PlacedServer& node : StorageNodesOf(plan, reports)) {
    for (const v1::Founder& founder : FindDatabase(plan, kCatalogDatabase)->founders()) {
      if (founder.node() == node.server->name() && node.is_serving() &&
          founder.directory() != node.server->directory()) {
        return &node.machine->name();
      }
    }
  }
  return nullptr;
}

// Returns the plan that all have accepted, or a catalog that one of them has stored already.
absl::StatusOr<Catalog> OfferToAll(Catalog plan, const Reports& reports) {
  for (int next = 0; next < plan.acceptors_size();) {
    const std::string name = plan.acceptors(next++);
    const MachineReport* const machine = FindNamed(reports, name);
    ASSIGN_OR_RETURN(
        Catalog kept,
        OfferPlan(machine != nullptr ? machine->address() : FindMachine(plan, name)->address(),
                  plan));
    if (IsSameCatalog(kept.stamp(), plan.stamp()) && IsPlan(kept.stamp())) continue;
    if (!IsPlan(kept.stamp())) return kept;
    // This acceptor took the other plan, so all before it in that plan did too.
    plan = std::move(kept);
    next = static_cast<int>(std::ranges::find(plan.acceptors(), name) - plan.acceptors().begin());
  }
  return plan;
}

absl::Status WhatPlanLacks(const RemoteCluster& cluster) {
  if (cluster.catalog().stamp().version() > 0) return absl::OkStatus();
  if (const std::string* const lost = LostAcceptor(cluster.catalog(), cluster.machines())) {
    return absl::UnavailableError(
        Text("waiting for ", *lost, ". If it has lost its folder, run `sextant cluster recover`"));
  }
  for (const MachineReport& machine : cluster.machines()) {
    if (machine.troubles().empty()) continue;
    return absl::UnavailableError(
        Text("waiting for the catalog to open; ", machine.name(), ": ", machine.troubles(0)));
  }
  return absl::UnavailableError("waiting for the catalog to open");
}

}  // namespace

absl::Status FoundCatalog(RemoteCluster* cluster, bool renews, absl::Time deadline,
                          const Progress& progress) {
  Prng prng(run::Random64());
  const auto offer = [&]() -> absl::Status {
    RETURN_IF_ERROR(cluster->Refresh(RemoteCluster::Wait::kAll));
    Catalog plan = cluster->catalog();
    if (plan.stamp().version() > 0 && !renews) return absl::OkStatus();
    const bool is_stuck =
        IsPlan(plan.stamp()) && LostAcceptor(plan, cluster->machines()) != nullptr;
    if (!IsPlan(plan.stamp()) || (is_stuck && renews)) {
      ASSIGN_OR_RETURN(plan, DrawPlan(plan, cluster->machines(), &prng));
    }
    const absl::StatusOr<Catalog> accepted = OfferToAll(std::move(plan), cluster->machines());
    if (!accepted.ok()) return is_stuck && !renews ? WhatPlanLacks(*cluster) : accepted.status();
    cluster->Follow(*accepted);
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(cluster->Await(deadline, offer, progress));
  return cluster->Await(
      deadline, [cluster] { return WhatPlanLacks(*cluster); }, progress);
}

}  // namespace sextant::fleet
