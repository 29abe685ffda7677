// See shard_run.h.
#include "tests/simulation/shards/shard_run.h"

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <string_view>

#include "tests/simulation/shards/router_host.h"
#include "tests/simulation/shards/shard_operator.h"
#include "tests/simulation/shards/shard_world.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kShardPatience = absl::Seconds(10);  // simulated

class ShardRun {
 public:
  ShardRun(uint64_t seed, bool is_verbose) : world_(seed) { sim_.is_verbose = is_verbose; }

  Report Run() {
    if (Found()) Work();
    world_.faults.Switch(false);
    if (Settle()) world_.checker.Judge(operator_.inspected());
    operator_.End();
    for (RouterHost& router : routers_) router.End();
    for (const auto& volume : world_.volumes) volume->Drop();
    Report& report = sim_.report;
    report.seeds = 1;
    report.events = sim_.loop.events();
    report.simulated_nanos = sim_.loop.now().nanos();
    sim_.loop.Mix(report.commits_acked);
    report.trace_hash = sim_.loop.hash();
    return report;
  }

 private:
  bool Found() {
    for (const shard::ShardNumber number : shard::NumbersOfShards(world_.plan.first_shards)) {
      world_.AddVolume(number);
    }
    const auto is_founded = [](const auto& volume) { return volume->id() != VolumeId(); };
    if (!Await("the volumes are founded",
               [&] { return std::ranges::all_of(world_.volumes, is_founded); })) {
      return false;
    }
    operator_.Start(ShardOperator::Command::kSpread);
    if (!Await("the shards are made", [this] { return operator_.status().ok(); })) return false;
    routers_[0].Start(/*creates=*/true);
    return Await("the tables are made", [this] { return routers_[0].is_done(); });
  }

  // The commands are spread over the transactions, and one that fails is followed by the next.
  void Work() {
    world_.faults.Switch(true);
    for (RouterHost& router : routers_) router.Start();
    const ShardPlan& plan = world_.plan;
    const uint64_t between = plan.transactions / (plan.most_volumes - plan.first_shards + 1);
    uint64_t next_command = sim_.rng.Below(between);
    RunUntil(3 * kShardPatience, [&] {
      const size_t begun = world_.checker.begun();
      if (!operator_.is_running() && begun >= next_command) {
        next_command = begun + sim_.rng.Below(between);
        operator_.Start(ShardOperator::Command::kSplit);
      }
      return begun >= plan.transactions;
    });
    sim_.Tell("the faults end");
  }

  bool Settle() {
    world_.network.Calm();
    const auto is_idle = [this] {
      return !operator_.is_running() && std::ranges::all_of(routers_, &RouterHost::is_done);
    };
    if (!Await("every client reads all lists, and the last command ends", is_idle)) return false;
    operator_.Start(ShardOperator::Command::kInspect);
    return Await("no shard stays prepared or locked, and all are swept", [this] {
      if (!operator_.is_running() && !operator_.status().ok()) {
        trouble_ = operator_.status().ToString();
        operator_.Start(ShardOperator::Command::kInspect);
      }
      return operator_.status().ok();
    });
  }

  bool RunUntil(absl::Duration limit, const std::function<bool()>& is_done) {
    for (const Instant end = sim_.loop.now() + limit;
         sim_.loop.now() < end && !sim_.loop.is_stopped();) {
      if (is_done()) return true;
      sim_.loop.RunUntil(sim_.loop.now() + absl::Milliseconds(2));
    }
    return false;
  }

  bool Await(std::string_view rule, const std::function<bool()>& is_done) {
    if (RunUntil(kShardPatience, is_done)) return true;
    sim_.Violate("liveness", rule, " not within ", absl::ToDoubleSeconds(kShardPatience), " s; ",
                 trouble_);
    return false;
  }

  ShardWorld world_;
  Sim& sim_ = world_.sim;
  std::array<RouterHost, 2> routers_ = {RouterHost(&world_, "router-a"),
                                        RouterHost(&world_, "router-b")};
  ShardOperator operator_{&world_};
  std::string trouble_;  // of the last inspection that failed
};

}  // namespace

Report RunShards(uint64_t seed, bool is_verbose) { return ShardRun(seed, is_verbose).Run(); }

}  // namespace sextant::simulation
