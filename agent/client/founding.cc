// See founding.h.
#include "agent/client/founding.h"

#include <utility>

#include "agent/client/agent_calls.h"
#include "agent/core/plan.h"
#include "agent/core/records.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::fleet {
namespace {

// Returns the plan that all have accepted, or a catalog that one of them has stored already.
absl::StatusOr<Catalog> OfferToAll(Catalog plan, const Reports& reports) {
  OfferRound round(std::move(plan));
  while (const std::string* const name = round.next()) {
    const MachineReport* const machine = FindNamed(reports, *name);
    const std::string& address =
        machine != nullptr ? machine->address() : FindMachine(round.catalog(), *name)->address();
    ASSIGN_OR_RETURN(Catalog kept, OfferPlan(address, round.catalog()));
    RETURN_IF_ERROR(round.Answered(std::move(kept)));
  }
  return round.catalog();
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

absl::Status FoundCatalog(RemoteCluster* cluster, bool renews, run::Deadline deadline,
                          const Progress& progress) {
  Prng prng(run::Random64());
  const uint64_t generation = cluster->catalog().stamp().generation();
  const auto offer = [&]() -> absl::Status {
    RETURN_IF_ERROR(cluster->Refresh(RemoteCluster::Wait::kAll));
    const Catalog& known = cluster->catalog();
    // The answer to an offer may have been lost, and the plan been stored since.
    if (known.stamp().generation() > generation && !IsPlan(known.stamp())) return absl::OkStatus();
    const bool is_stuck =
        IsPlan(known.stamp()) && LostAcceptor(known, cluster->machines()) != nullptr;
    ASSIGN_OR_RETURN(Catalog plan, PlanToOffer(known, cluster->machines(), renews, &prng));
    if (!IsPlan(plan.stamp())) return absl::OkStatus();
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
