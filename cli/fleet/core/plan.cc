// See plan.h.
#include "cli/fleet/core/plan.h"

#include <algorithm>
#include <utility>

#include "cli/fleet/core/creation.h"
#include "cli/fleet/core/records.h"
#include "cli/fleet/core/scheduler.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"

namespace sextant::fleet {

absl::StatusOr<Catalog> DrawPlan(const Catalog& previous, const Reports& reports, Prng* prng) {
  Catalog plan = previous;
  CatalogStamp& stamp = *plan.mutable_stamp();
  stamp.set_cluster(stamp.cluster() != 0 ? stamp.cluster() : prng->Between(1, UINT64_MAX));
  stamp.set_generation(stamp.generation() + 1);
  stamp.set_volume(NamedVolume(static_cast<uint32_t>(prng->Next())).value());
  stamp.set_version(0);
  plan.clear_acceptors();
  if (const DatabaseRecord* const lost = FindDatabase(previous, kCatalogDatabase)) {
    DatabaseRecord remains = *lost;
    remains.set_name(Text(kCatalogDatabase, "-", previous.stamp().generation()));
    remains.set_state(DatabaseRecord::DROPPING);
    remains.clear_compute_nodes();
    PutNamed(std::move(remains), plan.mutable_databases());
  }
  for (const MachineReport& machine : reports) {
    if (!IsLive(machine) || IsRemoved(plan, machine)) continue;
    Admit(machine, &plan);
    plan.add_acceptors(machine.name());
  }
  for (const MachineReport& machine : reports) {
    if (std::ranges::count(plan.acceptors(), machine.name()) == 0) continue;
    if (const absl::Status refusal = CheckMayJoin(plan, machine); !refusal.ok()) {
      return absl::FailedPreconditionError(Text(machine.name(), ": ", refusal.message()));
    }
  }
  ASSIGN_OR_RETURN(DatabaseRecord own, PlaceDatabase({.name = kCatalogDatabase,
                                                      .volume = VolumeId(stamp.volume()),
                                                      .readers = quorum::kZones - 1},
                                                     plan, reports));
  if (const DatabaseRecord* const lost = FindDatabase(previous, kCatalogDatabase)) {
    own.set_last_number(lost->last_number());
  }
  AssignComputeNodes(reports, plan, &own);
  if (own.compute_nodes().empty()) {
    return absl::UnavailableError("no machine takes compute nodes: start one without --no-compute");
  }
  PutNamed(std::move(own), plan.mutable_databases());
  return plan;
}

const std::string* NextAcceptor(const Catalog& plan, const Reports& reports) {
  for (const std::string& name : plan.acceptors()) {
    const MachineReport* const machine = FindNamed(reports, name);
    if (machine == nullptr || machine->id() != FindMachine(plan, name)->id() ||
        !IsSameCatalog(machine->stamp(), plan.stamp())) {
      return &name;
    }
  }
  return nullptr;
}

bool IsPlanDefeated(const Catalog& plan, const Catalog& stored) {
  // A later generation may follow a catalog that was stored, and must never be given up.
  if (!IsPlan(plan.stamp()) || plan.stamp().generation() > 1 || stored.stamp().version() == 0) {
    return false;
  }
  return std::ranges::any_of(plan.machines(), [&stored](const MachineRecord& acceptor) {
    return std::ranges::count(stored.machines(), acceptor.id(), &MachineRecord::id) > 0;
  });
}

Catalog FirstVersionOf(Catalog plan) {
  plan.mutable_stamp()->set_version(1);
  plan.clear_acceptors();
  FindDatabase(&plan, kCatalogDatabase)->set_state(DatabaseRecord::READY);
  return plan;
}

}  // namespace sextant::fleet
