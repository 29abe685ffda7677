// See sim_fleet.h.
#include "tests/simulation/placement/sim_fleet.h"

#include <algorithm>
#include <utility>

namespace sextant::simulation {
namespace {

constexpr int kControllers = 2;

CatalogRow FirstCatalog(const FleetPlan& plan) {
  CatalogRow row;
  for (NodeNo node = 0; node < std::ssize(plan.nodes); ++node) {
    if (!plan.nodes[node].joins_later) row.nodes.insert(node);
  }
  return row;
}

}  // namespace

SimFleet::SimFleet(const World& world)
    : sim_(*world.sim),
      world_(world),
      plan_(world.plan->fleet),
      index_(world.checks->facts().index),
      catalog_(world.sim, FirstCatalog(plan_)) {
  for (NodeNo node = 0; node < std::ssize(plan_.nodes); ++node) {
    if (!plan_.nodes[node].joins_later) continue;
    to_join_.insert(node);
    host(node).SwitchOff();
  }
}

const FleetListing* SimFleet::AddFile() { return &files_.emplace_back(CurrentListing()); }

std::vector<ProcessId> SimFleet::AddControllers(std::vector<ComputeHost*> computes) {
  computes_ = std::move(computes);
  const auto on_drained = [this](const DrainedReport& report) {
    sim_.loop.After(sim_.Between(absl::ZeroDuration(), plan_.delay_high), kWorld,
                    [this, report] { Remove(report); });
  };
  for (int number = 0; number < kControllers; ++number) {
    controllers_.push_back(std::make_unique<ControllerHost>(
        ControllerHost::World{&sim_, world_.network, world_.plan, &world_.checks->placement(),
                              &catalog_, world_.nodes, computes_, on_drained},
        number));
  }
  std::vector<ProcessId> processes = {catalog_.process()};
  for (const auto& controller : controllers_) processes.push_back(controller->process());
  return processes;
}

std::vector<NodeNo> SimFleet::NodesOfMachine(NodeNo node) const {
  std::vector<NodeNo> nodes;
  for (NodeNo other = 0; other < std::ssize(plan_.nodes); ++other) {
    if (plan_.nodes[other].machine == plan_.nodes[node].machine) nodes.push_back(other);
  }
  return nodes;
}

// --- phases

void SimFleet::Start(Injector* injector) {
  injector_ = injector;
  catalog_.Start();
  for (const auto& controller : controllers_) controller->Start();
  for (FleetListing& file : files_) file = CurrentListing();
  RefreshFiles();
  StartEvents();
}

void SimFleet::EndFaults() {
  is_calm_ = true;
  if (!catalog_.is_up()) catalog_.Start();
  while (!to_join_.empty()) Join(*to_join_.begin());
  while (!in_outage_.empty()) EndOutageOf(*in_outage_.begin());
  catalog_.Kill();
  for (FleetListing& file : files_) file.nodes = catalog_.row().nodes;
  for (const auto& controller : controllers_) {
    controller->Calm();
    if (!controller->is_up()) controller->Start();
  }
}

void SimFleet::StartCatalog() { catalog_.Start(); }

void SimFleet::StopControllers() {
  for (const auto& controller : controllers_) controller->Kill();
}

// --- fleet files

FleetListing SimFleet::CurrentListing() {
  const CatalogRow& row = catalog_.row();
  FleetListing listing{.nodes = row.nodes, .is_founded = injector_ != nullptr};
  for (const NodeNo node : row.nodes) {
    if (host(node).is_up() && host(node).disk().IsEmpty()) seen_with_segments_.erase(node);
    if (host(node).is_up() && !host(node).disk().IsEmpty()) seen_with_segments_.insert(node);
    const auto has_node = [node](const placement::Copyset& set) {
      return set.Contains(IdOf(node));
    };
    if (seen_with_segments_.contains(node) || std::ranges::any_of(row.targets, has_node)) {
      listing.holders.insert(node);
    }
  }
  return listing;
}

// Each compute node gets its file at another time.
void SimFleet::RefreshFiles() {
  sim_.loop.After(plan_.file_interval, kWorld, [this] { RefreshFiles(); });
  if (is_calm_ && !catalog_.is_up()) return;
  const FleetListing current = CurrentListing();
  for (FleetListing& file : files_) {
    if (!is_calm_ && sim_.rng.OneIn(2)) continue;
    file = current;
    if (is_calm_ || !sim_.Happens(plan_.wrong_holders_one_in)) continue;
    file.holders.clear();
    for (uint64_t n = sim_.rng.Below(plan_.nodes.size()); n > 0; --n) {
      file.holders.insert(DrawNode());
    }
  }
}

// --- the end

std::string SimFleet::WhatIsMisplaced(PgId pg) const {
  const CatalogRow& row = catalog_.row();
  if (pg.value() >= row.targets.size()) return Text("pg ", pg, " has no target");
  const volume::Membership& members = index_.InEffect(pg);
  if (!members.changes.empty()) return Text("pg ", pg, " is changing");
  for (const quorum::Slot slot : members.ActiveSlots()) {
    const std::string& name = members.members[slot].node;
    const NodeNo node = index_.nodes.at(name);
    const DurableIndex::Copy* copy = index_.CopyOf(pg, members, slot);
    if (copy == nullptr || copy->is_wiped) return Text("pg ", pg, " has no segment on ", name);
    if (!row.targets[pg.value()].Contains(IdOf(node))) {
      return Text("pg ", pg, " is on ", name, ", which its target lacks");
    }
  }
  return "";
}

std::string SimFleet::WhatIsUnsettled() const {
  for (PgId pg(0); index_.IsPartOfVolume(pg); pg = pg.Next()) {
    if (std::string what = WhatIsMisplaced(pg); !what.empty()) return what;
  }
  const auto& draining = catalog_.row().draining;
  if (!draining.empty()) {
    return Text(plan_.nodes[draining.begin()->first].member.node, " is still being drained");
  }
  const absl::Duration longest_wait =
      std::max(plan_.policy.replace_after, placement::kCandidateTimeout) / plan_.clock_factor;
  const Instant now = sim_.loop.now();
  for (const auto& controller : controllers_) {
    const absl::Duration idle = now - controller->idle_since().value_or(now);
    if (idle <= longest_wait + 2 * plan_.round) return "a controller is still at work";
  }
  return "";
}

// What an unfinished growth has left beyond the volume's end is kept for the next growth.
std::string SimFleet::DescribeStray() const {
  for (const NodeNo node : catalog_.row().nodes) {
    const std::string& name = plan_.nodes[node].member.node;
    for (const auto& [segment, files] : host(node).disk().image()) {
      if (!files.state.has_value() || !index_.IsPartOfVolume(segment.pg)) continue;
      if (index_.InEffect(segment.pg).SlotOf(name) == files.state->slot) continue;
      return Text(name, " keeps a segment of pg ", segment.pg);
    }
  }
  return "";
}

}  // namespace sextant::simulation
