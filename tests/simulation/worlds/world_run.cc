// See world_run.h.
#include "tests/simulation/worlds/world_run.h"

#include <algorithm>
#include <utility>

#include "fault/history/client_pauses.h"
#include "tests/simulation/worlds/full_links_drill.h"
#include "tests/simulation/worlds/held_log_drill.h"
#include "tests/simulation/worlds/shared_disk_drill.h"
#include "tests/simulation/worlds/world_cluster.h"

namespace sextant::simulation {
namespace {

// Every fault is noticed within this time.
constexpr absl::Duration kSteadyTime = absl::Seconds(10);
constexpr absl::Duration kLongestWorld = absl::Minutes(10);
constexpr uint64_t kSeedsPerLimitedBandwidth = 6, kSeedsPerSharedDisks = 5;

class WorldRun {
 public:
  WorldRun(Sim* sim, WorldCluster* cluster) : sim_(*sim), cluster_(*cluster) {}

  void Run() {
    const World last = Draw();
    if (sim_.rng.OneIn(4)) cluster_.Stop(AnyComputeNode());
    sim_.rng.OneIn(6) ? Flap(last) : Storm(last);
    cluster_.Enter(last, 2 * kLongestWorld, /*is_last=*/true);
    const bool commits = Judge(kSteadyTime);
    const ComputeNo node = AnyComputeNode();
    const bool must_stay = commits && !cluster_.IsWriter(node);
    const VolumeEpoch epoch = cluster_.HighestEpoch();
    Restart(node);
    Judge(kSteadyTime);
    if (must_stay && cluster_.HighestEpoch() != epoch) {
      sim_.Violate("W2", "the start of node ", node, " has displaced a writer that commits",
                   cluster_.Describe());
    }
  }

 private:
  World Draw() {
    World world = World::Draw(cluster_.storage().size(), cluster_.zones(), &sim_.rng);
    if (cluster_.fills_links()) world.LimitBandwidth(&sim_.rng);
    return world;
  }
  ComputeNo AnyComputeNode() { return static_cast<ComputeNo>(sim_.rng.Below(kComputes)); }

  void Restart(ComputeNo node) {
    cluster_.Stop(node);
    cluster_.Start(node, sim_.rng.OneIn(2) ? RoleKind::kWriter : RoleKind::kReader);
  }

  void Storm(const World& last) {
    World world = World::Healthy(last.members.size(), last.links.size());
    for (uint64_t worlds = sim_.rng.Between(1, 4); worlds > 0; --worlds, world = Draw()) {
      for (size_t node = 0; node < last.members.size(); ++node) {
        if (last.members[node] == World::Member::kBehind)
          world.members[node] = World::Member::kDown;
      }
      const absl::Duration time = sim_.Between(absl::ZeroDuration(), absl::Seconds(12));
      cluster_.Enter(world, time, /*is_last=*/false);
      if (sim_.rng.OneIn(4)) Restart(AnyComputeNode());
      cluster_.Run(time);
    }
  }

  // The links of one zone fail again each time that commits have resumed.
  void Flap(World world) {
    std::ranges::replace(world.members, World::Member::kHung, World::Member::kDown);
    World worse = world;
    const auto zone = static_cast<int>(sim_.rng.Below(quorum::kZones));
    const std::vector<int>& zones = cluster_.zones();
    for (size_t from = 0; from < zones.size(); ++from) {
      for (size_t to = 0; to < zones.size(); ++to) {
        worse.links[from][to].is_cut |= (zones[from] == zone) != (zones[to] == zone);
      }
    }
    for (uint64_t flaps = sim_.rng.Between(2, 6); flaps > 0; --flaps) {
      cluster_.Enter(world, absl::ZeroDuration(), /*is_last=*/false);
      if (!cluster_.CouldCommit()) return;
      Judge(absl::Seconds(1));
      cluster_.Enter(worse, absl::ZeroDuration(), /*is_last=*/false);
      cluster_.Run(sim_.Between(absl::Seconds(8), absl::Seconds(14)));
    }
  }

  // Runs until one writer has committed for `steady`, or until it is clear that none can.
  bool Judge(absl::Duration steady) {
    const absl::Duration round_trip = cluster_.world().LongestRoundTrip();
    const absl::Duration limit =
        fault::kLongestClientPause + fault::kRoundTripsOfTakeover * round_trip;
    int64_t& longest = round_trip == absl::ZeroDuration() ? sim_.report.longest_pause_ms
                                                          : sim_.report.longest_slow_pause_ms;
    bool could_commit = cluster_.CouldCommit(), commits = false;
    VolumeEpoch epoch = cluster_.HighestEpoch();
    Instant changed_at = sim_.loop.now(), claimed_at = changed_at, checked_at = changed_at;
    const bool has_ended = cluster_.Run(kLongestWorld, [&] {
      const Instant now = sim_.loop.now();
      if (now - std::max(checked_at, cluster_.committed_at()) >= absl::Seconds(1)) {
        checked_at = now;
        if (const bool could = cluster_.CouldCommit(); std::exchange(could_commit, could) != could)
          changed_at = now;
      }
      if (const VolumeEpoch highest = cluster_.HighestEpoch();
          std::exchange(epoch, highest) < highest)
        claimed_at = now;
      if (claimed_at - changed_at > limit + kSteadyTime)
        sim_.Violate("W2", "nodes keep displacing each other", cluster_.Describe());
      commits = cluster_.committed_at() - claimed_at >= steady;
      if (!could_commit)
        return commits || (now - changed_at >= limit && now - claimed_at >= kSteadyTime);
      const absl::Duration pause =
          now - std::max({changed_at, cluster_.committed_at(), cluster_.shipped_at()});
      longest = std::max(longest, absl::ToInt64Milliseconds(pause));
      if (pause > limit)
        sim_.Violate("W1", "no commit for ", absl::FormatDuration(limit), cluster_.Describe());
      return commits;
    });
    if (!has_ended) sim_.Violate("W2", "the cluster does not come to rest", cluster_.Describe());
    if (cluster_.CouldClaim() && !cluster_.HasClaimant())
      sim_.Violate("W3", "no node takes over", cluster_.Describe());
    return commits;
  }

  Sim& sim_;
  WorldCluster& cluster_;
};

}  // namespace

Report RunWorld(uint64_t seed, bool is_verbose) {
  if (seed % kSeedsPerSharedDisks == 0) {
    Sim shared(seed);
    shared.is_verbose = is_verbose;
    DrillSharedDisks(&shared);
    if (!shared.report.violation.empty()) return shared.report;
  }
  Sim sim(seed);
  sim.is_verbose = is_verbose;
  const bool has_spares = sim.rng.OneIn(4);
  const bool fills_links = seed % kSeedsPerLimitedBandwidth == 0;
  WorldCluster cluster(&sim, {.has_spares = has_spares, .fills_links = fills_links});
  if (!sim.loop.is_stopped() && fills_links) {
    DrillFullLinks(&sim, &cluster);
  } else if (!sim.loop.is_stopped() && !has_spares && sim.rng.OneIn(6)) {
    DrillHeldLog(&sim, &cluster);
  }
  if (!sim.loop.is_stopped()) WorldRun(&sim, &cluster).Run();
  Report& report = sim.report;
  report.seeds = 1;
  report.events = sim.loop.events();
  report.simulated_nanos = sim.loop.now().nanos();
  report.trace_hash = sim.loop.hash();
  return report;
}

}  // namespace sextant::simulation
