// See fleet_plan.h.
#include "tests/simulation/placement/fleet_plan.h"

#include <algorithm>

#include "common/base/text.h"
#include "tests/simulation/faults/draws.h"
#include "tests/simulation/faults/plan.h"

namespace sextant::simulation {
namespace {

constexpr size_t kFoundersInZone = quorum::kMembers / quorum::kZones;
constexpr uint64_t kReserveOfSmallDisk = 1 << 30;

// Three to six nodes, on machines with one or two. Some machines share a host. Any node has room
// for the whole volume, so that every group can reach a target.
std::vector<PlannedNode> DrawZone(Prng* rng, int zone, uint64_t volume_bytes) {
  const std::string name = Text("az", zone + 1);
  const size_t count = rng->Between(3, 6);
  std::vector<PlannedNode> nodes;
  for (int machine = 1; nodes.size() < count; ++machine) {
    PlannedNode node{.zone = zone, .machine = Text(name, "-m", machine)};
    node.host = !nodes.empty() && rng->OneIn(4) ? nodes.back().host : node.machine;
    node.capacity = volume_bytes * rng->Between(2, 3) + kReserveOfSmallDisk;
    node.joins_later = nodes.size() >= kFoundersInZone && rng->OneIn(2);
    const size_t end = std::min<size_t>(count, nodes.size() + rng->Between(1, 2));
    for (int number = 1; nodes.size() < end; ++number) {
      node.member = {Text(node.machine, "-s", number), name};
      nodes.push_back(node);
    }
  }
  return nodes;
}

std::vector<PlannedNode> DrawNodes(Prng* rng, uint64_t volume_bytes) {
  std::vector<PlannedNode> nodes, others;
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    const std::vector<PlannedNode> drawn = DrawZone(rng, zone, volume_bytes);
    nodes.insert(nodes.end(), drawn.begin(), drawn.begin() + kFoundersInZone);
    others.insert(others.end(), drawn.begin() + kFoundersInZone, drawn.end());
  }
  nodes.insert(nodes.end(), others.begin(), others.end());
  return nodes;
}

void DrawControllers(Prng* rng, FleetPlan* fleet) {
  fleet->clock_factor = static_cast<int64_t>(Spread(rng, 100, 2));
  fleet->policy = {.replace_after = absl::Seconds(Spread(rng, 20, 2)),
                   .copies_per_node = static_cast<uint32_t>(rng->Between(1, 3)),
                   .balances = !rng->OneIn(5),
                   .copysets_per_node = static_cast<uint32_t>(Spread(rng, 1, 3))};
  fleet->round = SpreadMs(rng, 5, 4);
  fleet->stall_one_in = Chance(rng, 8, 4);
  fleet->late_one_in = Chance(rng, 2, 4);
  fleet->repeat_one_in = Chance(rng, 1, 4);
  fleet->delay_high = SpreadMs(rng, 20, 5);
  fleet->file_interval = SpreadMs(rng, 10, 5);
  fleet->wrong_holders_one_in = Chance(rng, 1, 3);
}

FleetRates DrawFleetRates(Prng* rng) {
  return {.join = Mean(rng, 8, 50, 4),
          .drain = Mean(rng, 8, 40, 4),
          .undrain = Mean(rng, 3, 40, 4),
          .death = Mean(rng, 3, 200, 3),
          .zone_outage = Mean(rng, 2, 400, 3),
          .controller_kill = Mean(rng, 2, 100, 4),
          .controller_pause = Mean(rng, 2, 100, 4),
          .catalog_outage = Mean(rng, 2, 300, 3),
          .failover_one_in = Chance(rng, 1, 3)};
}

// The volume grows throughout the run.
void DrawGrowingVolume(Prng* rng, Plan* plan) {
  volume::Geometry& geometry = plan->geometry;
  if (!plan->sql.is_on) geometry.pg_count = static_cast<uint32_t>(rng->Between(2, 5));
  ClientPlan& clients = plan->clients;
  clients.more_groups = static_cast<uint32_t>(rng->Between(1, plan->sql.is_on ? 2 : 4));
  clients.group_interval = plan->day / (clients.more_groups + 1);
  plan->compute.writer.growth.max_volume_bytes =
      (geometry.pg_count + clients.more_groups) * geometry.pages_per_pg * geometry.page_bytes;
}

// Little moves while writers and quorums keep changing, so most runs have fewer of those faults.
void ThinOutFaults(Prng* rng, FaultRates* faults) {
  const int64_t factor = int64_t{1} << rng->Below(5);
  for (absl::Duration* mean :
       {&faults->node_kill, &faults->node_pause, &faults->writer_kill, &faults->writer_pause,
        &faults->rival, &faults->promotion, &faults->partition, &faults->ends, &faults->change}) {
    *mean *= factor;
  }
  if (rng->OneIn(2)) faults->change = absl::ZeroDuration();
}

// Where all nodes grant leases, each move renews enough of them to hide a wrong one.
void DrawUnevenLeases(Prng* rng, Plan* plan) {
  if (!rng->OneIn(4)) return;
  plan->storage.read_lease = SpreadMs(rng, 300, 1);
  plan->fleet.rates.failover_one_in = rng->Between(1, 3);
  for (PlannedNode& node : plan->fleet.nodes) node.grants_leases = rng->OneIn(2);
}

}  // namespace

void DrawFleet(Prng own, Plan* plan) {
  plan->day = SpreadMs(&own, 1500, 1);
  // A controller does not know the fault budget, and its candidate is at first a third bad copy.
  plan->is_beyond_budget = false;
  plan->max_injured = 2;
  plan->max_lost = static_cast<int>(own.Between(1, 2));
  plan->compute.replace_after = plan->compute.replace_lost_after = SpreadMs(&own, 50, 4);
  plan->storage.copies_keep_history = true;
  DrawGrowingVolume(&own, plan);
  ThinOutFaults(&own, &plan->faults);
  const uint64_t groups = plan->geometry.pg_count + plan->clients.more_groups;
  plan->fleet.nodes = DrawNodes(&own, groups * FleetPlan::kGroupBytes);
  DrawControllers(&own, &plan->fleet);
  plan->fleet.rates = DrawFleetRates(&own);
  DrawUnevenLeases(&own, plan);
}

}  // namespace sextant::simulation
