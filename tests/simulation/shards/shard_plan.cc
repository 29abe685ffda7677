// See shard_plan.h.
#include "tests/simulation/shards/shard_plan.h"

#include <utility>

#include "sql/shard/commit/cut.h"
#include "tests/simulation/faults/draws.h"

namespace sextant::simulation {
namespace {

void DrawVolumes(Prng* rng, ShardPlan* plan) {
  plan->geometry = {.page_bytes = 1024, .pages_per_pg = 256, .pg_count = 1};
  plan->link.delay_high = absl::Microseconds(static_cast<int64_t>(Spread(rng, 100, 3)));
  plan->link.slow_one_in = Chance(rng, 30, 3);
  plan->disk.sync_high = absl::Microseconds(static_cast<int64_t>(Spread(rng, 300, 3)));
  plan->storage.read_lease = rng->OneIn(4) ? absl::ZeroDuration() : SpreadMs(rng, 10, 2);
  plan->storage.max_log_read_bytes = plan->storage.max_copy_bytes = 1 << 16;
  plan->storage.gossip.interval = plan->storage.gossip.gossip.grace = absl::Milliseconds(100);
  ComputePlan& compute = plan->compute;
  compute.writer.retry_interval = compute.recovery.retry_interval = absl::Milliseconds(30);
  compute.writer.life_sign_interval = absl::Milliseconds(100);
  // As in the product, the LSN of a hold stays readable for as long as later cuts may share it.
  compute.read_point_grace = 2 * shard::Cut::kLongestHold;
  compute.max_log_read_bytes = 1 << 16;
  compute.redo_ring_bytes = Spread(rng, 1 << 14, 5);
  compute.cache_bytes = Spread(rng, 1 << 14, 5);
}

// Runs differ in kind: each lacks some strikes, and has others several times as often.
std::vector<Strike> DrawStrikes(Prng* rng) {
  constexpr std::pair<Strike, uint64_t> kMostEntries[] = {
      {Strike::kLate, 8},         {Strike::kLost, 1},         {Strike::kReset, 6},
      {Strike::kWriterKilled, 3}, {Strike::kWriterPaused, 1}, {Strike::kWriterCutOff, 4},
      {Strike::kCallerKilled, 2}, {Strike::kCallerPaused, 2}, {Strike::kPowerLost, 1}};
  std::vector<Strike> strikes = {Strike::kLate};
  for (const auto& [strike, most] : kMostEntries) {
    strikes.insert(strikes.end(), rng->Between(0, most), strike);
  }
  return strikes;
}

}  // namespace

ShardPlan DrawShardPlan(Prng* rng) {
  ShardPlan plan;
  DrawVolumes(rng, &plan);
  plan.patience = SpreadMs(rng, 4, 3);
  plan.sql.timeout = SpreadMs(rng, 60, 2);
  plan.sql.idle_limit = SpreadMs(rng, 50, 2);
  plan.first_shards = rng->OneIn(3) ? 3 : 2;
  plan.most_volumes = plan.first_shards + rng->Between(1, 3);
  plan.keys = static_cast<int64_t>(rng->Between(6, 14));
  plan.clients = static_cast<int>(rng->Between(2, 3));
  plan.transactions = 400;
  plan.think = SpreadMs(rng, 1, 3);
  plan.strikes = DrawStrikes(rng);
  const uint64_t step = Spread(rng, 8, 2);
  plan.of_clients = {.decision = step / 2, .step = step, .other = Spread(rng, 100, 3)};
  plan.of_commands = {.decision = 2, .step = 8, .other = 150};
  return plan;
}

}  // namespace sextant::simulation
