// See plan.h.
#include "agent/core/plan.h"

#include <algorithm>
#include <utility>

#include "agent/core/creation.h"
#include "agent/core/records.h"
#include "agent/core/scheduler.h"
#include "common/base/check.h"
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
  // `previous` may be stale, so a volume that it shows as CREATING may be in use by now. The record
  // would let the controller create that volume again on empty disks. A volume without a record is
  // reported, and can be adopted.
  EraseIf(plan.mutable_databases(), [](const DatabaseRecord& database) {
    return database.state() == DatabaseRecord::CREATING;
  });
  const DatabaseRecord* const lost = FindDatabase(previous, kCatalogDatabase);
  if (lost != nullptr) {
    DatabaseRecord remains = *lost;
    remains.set_name(Text(kCatalogDatabase, "-", previous.stamp().generation()));
    remains.set_state(DatabaseRecord::DROPPING);
    remains.clear_compute_nodes();
    remains.clear_copysets();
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
  if (lost != nullptr) own.set_last_number(lost->last_number());
  AssignComputeNodes(reports, plan, &own);
  if (own.compute_nodes().empty()) {
    return absl::UnavailableError("no machine takes compute nodes: start one without --no-compute");
  }
  PutNamed(std::move(own), plan.mutable_databases());
  SEXTANT_CHECK(IsPlan(plan.stamp()));
  return plan;
}

absl::StatusOr<Catalog> PlanToOffer(const Catalog& known, const Reports& reports, bool renews,
                                    Prng* prng) {
  const bool is_kept = IsPlan(known.stamp()) ? !renews || LostAcceptor(known, reports) == nullptr
                                             : !renews && known.stamp().version() > 0;
  if (is_kept) return known;
  return DrawPlan(known, reports, prng);
}

const std::string* OfferRound::next() const {
  return accepted_ < catalog_.acceptors_size() ? &catalog_.acceptors(accepted_) : nullptr;
}

absl::Status OfferRound::Answered(Catalog kept) {
  SEXTANT_CHECK(next() != nullptr) << "no offer was due";
  const std::string acceptor = *next();
  if (kept.stamp().cluster() != catalog_.stamp().cluster() && catalog_.stamp().generation() > 1) {
    return absl::FailedPreconditionError(
        Text(acceptor, " belongs to another cluster: stop it, or start it with an empty folder"));
  }
  // If this acceptor has taken another plan, so have the acceptors before it in that plan.
  catalog_ = std::move(kept);
  const auto& acceptors = catalog_.acceptors();
  accepted_ = static_cast<int>(std::ranges::upper_bound(acceptors, acceptor) - acceptors.begin());
  return absl::OkStatus();
}

const std::string* NextAcceptor(const Catalog& plan, const Reports& reports) {
  for (const std::string& name : plan.acceptors()) {
    const MachineReport* const machine = FindInOrder(reports, name);
    if (machine == nullptr || machine->id() != FindMachine(plan, name)->id() ||
        !IsSameCatalog(machine->stamp(), plan.stamp())) {
      return &name;
    }
  }
  return nullptr;
}

const std::string* LostAcceptor(const Catalog& plan, const Reports& reports) {
  for (const std::string& name : plan.acceptors()) {
    const MachineReport* const machine = FindInOrder(reports, name);
    if (machine == nullptr || !IsLive(*machine) || machine->id() != FindMachine(plan, name)->id()) {
      return &name;
    }
    const CatalogStamp& taken = machine->stamp();
    if (taken.generation() >= plan.stamp().generation() && !IsSameCatalog(taken, plan.stamp())) {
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

bool MayCreateCatalog(const FleetState& state) {
  if (!IsPlan(state.stamp())) return false;
  const DatabaseRecord& own = *FindDatabase(state.catalog(), kCatalogDatabase);
  return std::ranges::count(own.compute_nodes(), state.sender(), &Assignment::machine) > 0 &&
         NextAcceptor(state.catalog(), state.machines()) == nullptr;
}

bool IsPlanDefeated(const Catalog& plan, const Catalog& stored) {
  // A plan of a later generation may carry a stored catalog's records, so it is never given up.
  if (!IsPlan(plan.stamp()) || plan.stamp().generation() > 1 || stored.stamp().version() == 0) {
    return false;
  }
  return std::ranges::any_of(plan.machines(), [&stored](const MachineRecord& acceptor) {
    return std::ranges::count(stored.machines(), acceptor.id(), &MachineRecord::id) > 0;
  });
}

Catalog FirstVersionOf(Catalog plan) {
  SEXTANT_CHECK(IsPlan(plan.stamp())) << "version " << plan.stamp().version();
  plan.mutable_stamp()->set_version(1);
  plan.clear_acceptors();
  FindDatabase(&plan, kCatalogDatabase)->set_state(DatabaseRecord::READY);
  return plan;
}

}  // namespace sextant::fleet
