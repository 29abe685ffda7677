// The part of SimFleet (sim_fleet.h) that changes the fleet: an operator's commands, and faults.
#include <algorithm>
#include <iterator>
#include <utility>

#include "tests/simulation/placement/sim_fleet.h"

namespace sextant::simulation {

void SimFleet::StartEvents() {
  const FleetRates& rates = plan_.rates;
  injector_->Repeat(rates.join, [this] { JoinSome(); });
  injector_->Repeat(rates.drain, [this] { Drain(); });
  injector_->Repeat(rates.undrain, [this] { Undrain(); });
  injector_->Repeat(rates.death, [this] { KillForGood(); });
  injector_->Repeat(rates.zone_outage, [this] { BeginZoneOutage(); });
  injector_->Repeat(rates.controller_kill, [this] { KillController(); });
  injector_->Repeat(rates.controller_pause, [this] { PauseController(); });
  injector_->Repeat(rates.catalog_outage, [this] { BeginCatalogOutage(); });
  base_of_group_zero_ = index_.InEffect(PgId(0)).base;
  if (rates.failover_one_in == 0) return;
  injector_->Repeat(absl::Milliseconds(3), [this] { WatchGroupZero(); });
}

// --- the operator

void SimFleet::Join(NodeNo node) {
  const std::vector<NodeNo> nodes = NodesOfMachine(node);
  CatalogRow row = catalog_.row();
  row.nodes.insert(nodes.begin(), nodes.end());
  if (!catalog_.Swap(std::move(row))) return;
  sim_.Tell(plan_.nodes[node].machine, " joins");
  sim_.Count(Rare::kMachineJoined);
  for (const NodeNo each : nodes) {
    to_join_.erase(each);
    host(each).SwitchOn();
  }
}

void SimFleet::JoinSome() {
  if (to_join_.empty()) return;
  Join(*std::next(to_join_.begin(), static_cast<ptrdiff_t>(sim_.rng.Below(to_join_.size()))));
}

// Machines that have yet to join count, so a drain or a repair may have to wait for one.
bool SimFleet::KeepsTwo(const std::vector<NodeNo>& leaving) const {
  int staying = 0;
  for (NodeNo node = 0; node < std::ssize(plan_.nodes); ++node) {
    if (plan_.nodes[node].zone != plan_.nodes[leaving.front()].zone) continue;
    const bool leaves = gone_.contains(node) || catalog_.row().draining.contains(node) ||
                        std::ranges::count(leaving, node) > 0;
    staying += leaves ? 0 : 1;
  }
  return staying >= 2;
}

// A node or its machine, dead or alive.
void SimFleet::Drain() {
  CatalogRow row = catalog_.row();
  const NodeNo drawn = DrawNode();
  std::vector<NodeNo> nodes = sim_.rng.OneIn(2) ? NodesOfMachine(drawn) : std::vector{drawn};
  std::erase_if(nodes, [&row](NodeNo node) {
    return !row.nodes.contains(node) || row.draining.contains(node);
  });
  if (nodes.empty() || !KeepsTwo(nodes)) return;
  for (const NodeNo node : nodes) row.draining[node] = row.version + 1;
  if (!catalog_.Swap(std::move(row))) return;
  for (const NodeNo node : nodes) sim_.Tell(plan_.nodes[node].member.node, " is to be drained");
}

void SimFleet::Undrain() {
  CatalogRow row = catalog_.row();
  if (row.draining.empty()) return;
  const auto index = static_cast<ptrdiff_t>(sim_.rng.Below(row.draining.size()));
  const NodeNo node = std::next(row.draining.begin(), index)->first;
  row.draining.erase(node);
  if (!catalog_.Swap(std::move(row))) return;
  sim_.Tell(plan_.nodes[node].member.node, " is to stay");
  sim_.Count(Rare::kDrainUndone);
}

// A late request may have given the node a segment since. Its removal is then a lost disk.
void SimFleet::Remove(const DrainedReport& report) {
  const NodeNo node = report.node;
  CatalogRow row = catalog_.row();
  const auto drain = row.draining.extract(node);
  if (drain.empty() || drain.mapped() > report.catalog_version) return;
  PlacementChecker& checker = world_.checks->placement();
  const bool has_joined = checker.MayHaveJoined(node, report.truth);
  if (has_joined && !injector_->MayInjure(node, /*for_good=*/true)) return;
  row.nodes.erase(node);
  row.leaving.erase(node);
  if (!catalog_.Swap(std::move(row))) return;
  sim_.Tell(plan_.nodes[node].member.node, " is removed");
  sim_.Count(Rare::kNodeRemoved);
  if (checker.Removed(node, report.truth)) sim_.Count(Rare::kRemovedNodeHadJoined);
  gone_.insert(node);
  host(node).SwitchOff();
  host(node).disk().LoseAll();
}

// --- faults

// Three dead nodes could be most of their zone, which would then wait for an operator.
void SimFleet::KillForGood() {
  const NodeNo node = DrawNode();
  const std::set<NodeNo>& recorded = catalog_.row().nodes;
  if (!recorded.contains(node) || gone_.contains(node)) return;
  const auto dead_in_zone = std::ranges::count_if(gone_, [&](NodeNo other) {
    return recorded.contains(other) && plan_.nodes[other].zone == plan_.nodes[node].zone;
  });
  if (dead_in_zone == 2 || !KeepsTwo({node})) return;
  if (!injector_->MayInjure(node, /*for_good=*/true)) return;
  sim_.Tell(plan_.nodes[node].member.node, " dies");
  sim_.Count(Fault::kNodeDied);
  gone_.insert(node);
  host(node).SwitchOff();
  host(node).disk().LoseAll();
}

// Mostly for longer than a single node may be silent. Some nodes may stay up, and the others return
// one by one.
void SimFleet::BeginZoneOutage() {
  if (!in_outage_.empty()) return;
  const int zone = plan_.nodes[DrawNode()].zone;
  const uint64_t spared_one_in = sim_.rng.OneIn(3) ? 0 : 4;
  const absl::Duration time = sim_.Between(plan_.replace_after() / 2, 2 * plan_.replace_after());
  sim_.Tell("zone ", zone, " fails");
  sim_.Count(Fault::kZoneOutage);
  for (const NodeNo node : catalog_.row().nodes) {
    if (plan_.nodes[node].zone != zone || sim_.Happens(spared_one_in)) continue;
    in_outage_.insert(node);
    host(node).SwitchOff();
    sim_.loop.After(sim_.Between(time, time + time / 2), kWorld,
                    [this, node] { EndOutageOf(node); });
  }
}

void SimFleet::EndOutageOf(NodeNo node) {
  if (in_outage_.erase(node) > 0) host(node).SwitchOn();
}

void SimFleet::KillController() {
  ControllerHost* controller = controllers_[sim_.rng.Below(controllers_.size())].get();
  if (!controller->is_up()) return;
  sim_.Count(Fault::kControllerKilled);
  controller->Kill();
  sim_.loop.After(sim_.Between(absl::ZeroDuration(), plan_.delay_high), kWorld, [this, controller] {
    if (!is_calm_) controller->Start();
  });
}

void SimFleet::PauseController() {
  const ControllerHost& controller = *controllers_[sim_.rng.Below(controllers_.size())];
  if (!controller.is_up()) return;
  sim_.Count(Fault::kControllerPaused);
  sim_.loop.Pause(controller.process(),
                  sim_.Between(absl::ZeroDuration(), world_.plan->faults.pause_high));
}

void SimFleet::BeginCatalogOutage() {
  if (!catalog_.is_up()) return;
  sim_.Tell("the catalog is down");
  sim_.Count(Fault::kCatalogOutage);
  catalog_.Kill();
  sim_.loop.After(sim_.Between(absl::ZeroDuration(), world_.plan->faults.pause_high), kWorld,
                  [this] {
                    if (!is_calm_) catalog_.Start();
                  });
}

// Group 0 confirms the writer and grants its leases, so a failover matters most just after a move.
void SimFleet::WatchGroupZero() {
  const quorum::SlotSet base = index_.InEffect(PgId(0)).base;
  if (std::exchange(base_of_group_zero_, base) == base) return;
  if (sim_.Happens(plan_.rates.failover_one_in)) FailOver();
}

// The writer is cut off from all storage nodes, and its successor from two members of group 0.
// Those are two that grant leases, so that the successor hears of as few as possible.
void SimFleet::FailOver() {
  const auto writer = std::ranges::find_if(computes_, &ComputeHost::is_open);
  const auto rival = std::ranges::find_if(
      computes_, [](const ComputeHost* other) { return !other->is_up() || other->is_over(); });
  if (writer == computes_.end() || rival == computes_.end()) return;
  Injector::Links links;
  const volume::Membership& members = index_.InEffect(PgId(0));
  for (const quorum::Slot slot : members.ActiveSlots()) {
    const NodeNo node = index_.nodes.at(members.members[slot].node);
    if (links.size() == 2 || !plan_.nodes[node].grants_leases) continue;
    links.emplace_back((*rival)->process(), host(node).process());
  }
  for (const auto& node : *world_.nodes) links.emplace_back((*writer)->process(), node->process());
  injector_->Cut(links, sim_.Between(absl::ZeroDuration(), world_.plan->faults.partition_high));
  sim_.Count(Rare::kFailoverAfterMove);
  if ((*rival)->is_up()) (*rival)->Kill();
  (*rival)->Start();
}

}  // namespace sextant::simulation
