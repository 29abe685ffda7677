// See plan.h.
#include "tests/simulation/faults/plan.h"

#include <algorithm>

#include "tests/simulation/faults/draws.h"

namespace sextant::simulation {
namespace {

compute::WriterOptions DrawWriter(Prng* rng) {
  compute::WriterOptions options{.max_unacked_bytes = 1ull << rng->Between(11, 20),
                                 .max_retained_bytes = 1ull << rng->Between(11, 20),
                                 .max_member_unacked_bytes = 1ull << rng->Between(8, 18),
                                 .max_batches_in_flight = static_cast<int>(rng->Between(1, 3)),
                                 .max_batch_bytes = rng->Between(1, 2000),
                                 .heartbeat_interval = SpreadMs(rng, 5, 4),
                                 .retry_interval = SpreadMs(rng, 10, 4)};
  // No draw of its own: older seeds keep their meaning.
  options.min_overlap_bytes = options.max_batch_bytes / 4;
  return options;
}

void DrawNetwork(Prng* rng, Plan* plan) {
  plan->link.delay_high = absl::Microseconds(static_cast<int64_t>(Spread(rng, 60, 6)));
  plan->link.slow_one_in = Chance(rng, 8, 6);
  plan->link.lose_one_in = Chance(rng, 8, 6);
  plan->link.duplicate_one_in = Chance(rng, 8, 6);
  plan->stream.reset_one_in = Chance(rng, 50, 5);
  plan->stream.damage_one_in = Chance(rng, 50, 5);
  plan->stream.keepalive = SpreadMs(rng, 20, 4);
}

void DrawDisk(Prng* rng, Plan* plan) {
  plan->disk.sync_high = absl::Microseconds(static_cast<int64_t>(Spread(rng, 60, 6)));
  plan->disk.fail_write_one_in = Chance(rng, 500, 4);
  plan->disk.fail_sync_one_in = Chance(rng, 200, 5);
  plan->disk.fill_one_in = Chance(rng, 200, 5);
  if (rng->OneIn(3)) plan->limping_node = static_cast<int>(rng->Below(quorum::kMembers));
}

void DrawUpkeep(Prng* rng, Plan* plan) {
  storage::UpkeepOptions& upkeep = plan->storage.upkeep;
  upkeep.collect = {.min_bytes = Spread(rng, 200, 7),
                    .max_records = Spread(rng, 4, 7),
                    .step_bytes = Spread(rng, 512, 4)};
  upkeep.scrub = {.interval = SpreadMs(rng, 100, 5),
                  .log_bytes_per_step = Spread(rng, 100, 6),
                  .pages_per_step = rng->Between(1, 6)};
  upkeep.interval = SpreadMs(rng, 5, 5);
  upkeep.bytes_per_second = Spread(rng, 1 << 19, 4);
  upkeep.scrub_bytes_per_second = upkeep.bytes_per_second;
  storage::GossipRunnerOptions& gossip = plan->storage.gossip;
  gossip.rebuild = {.first_backoff = SpreadMs(rng, 10, 4), .max_backoff = absl::Milliseconds(500)};
  gossip.page_repair = {.first_backoff = SpreadMs(rng, 10, 4),
                        .max_backoff = absl::Milliseconds(500),
                        .rest = SpreadMs(rng, 50, 4)};
  plan->storage.max_copy_bytes = Spread(rng, 512, 4);
  gossip.tables = {.least_bytes = 2 << 10, .most_bytes = 8 << 10};
  // Whom nobody waits for is rebuilt when it returns.
  if (!rng->OneIn(3)) plan->compute.writer.max_member_absence = SpreadMs(rng, 20, 6);
}

void DrawFaults(Prng* rng, Plan* plan) {
  FaultRates& faults = plan->faults;
  faults.node_kill = Mean(rng, 4, 30, 5);
  faults.node_pause = Mean(rng, 2, 50, 4);
  faults.writer_kill = Mean(rng, 4, 60, 4);
  faults.writer_pause = Mean(rng, 2, 60, 4);
  faults.rival = Mean(rng, 2, 60, 4);
  faults.partition = Mean(rng, 3, 40, 5);
  faults.reset = Mean(rng, 3, 20, 5);
  faults.injury = Mean(rng, 2, 60, 4);
  faults.disk_loss = Mean(rng, 4, 300, 3);
  faults.change = Mean(rng, 3, 30, 5);
  faults.power_one_in = rng->Between(1, 4);
  faults.all_nodes_one_in = Chance(rng, 3, 4);
  faults.kill_in_recovery_one_in = Chance(rng, 1, 3);
}

void DrawReaders(Prng* rng, Plan* plan) {
  ComputePlan& compute = plan->compute;
  compute.followers = {.hold = SpreadMs(rng, 200, 3), .heartbeat = SpreadMs(rng, 5, 4)};
  compute.redo_ring_bytes = Spread(rng, 300, 6);
  compute.reader_pending_bytes = Spread(rng, 2000, 8);
  compute.cache_bytes = Spread(rng, 1000, 5);
  compute.remembered_changes = Spread(rng, 1, 8);
  plan->faults.reader_kill = Mean(rng, 2, 100, 3);
  plan->faults.reader_pause = Mean(rng, 2, 60, 4);
}

void DrawGrowth(Prng* rng, Plan* plan) {
  compute::GrowthOptions& growth = plan->compute.writer.growth;
  growth.ahead_divisor = rng->Between(1, 8);
  growth.max_groups_per_step = static_cast<uint32_t>(rng->Between(1, 3));
  growth.retry_interval = SpreadMs(rng, 10, 4);
  // Room for all that is wanted, for a group less, or for all the same.
  const uint64_t most = plan->geometry.pg_count + plan->clients.more_groups;
  const uint64_t groups = rng->OneIn(4) ? most - 1 : rng->OneIn(2) ? most : most + 5;
  growth.max_volume_bytes = groups * plan->geometry.pages_per_pg * plan->geometry.page_bytes;
}

// Chance of its own for what is drawn apart, so that the rest of a day does not depend on it.
Prng Apart(Prng rng, int number) {
  for (int i = 0; i < number; ++i) rng.Next();
  return Prng(rng.Next());
}

// Few days are beyond the budget, and a sweep must meet a loss on them.
void DrawEnds(Prng own, Plan* plan) {
  if (own.OneIn(4) || plan->is_beyond_budget) plan->faults.ends = SpreadMs(&own, 60, 4);
}

// Claimants die one after the other while they truncate, so that what some members were told of
// differs from what the next recovery finds.
void DrawRecoveries(Prng own, FaultRates* faults) {
  if (!own.OneIn(8)) return;
  faults->kills_while_truncating = true;
  faults->kill_in_recovery_one_in = own.Between(1, 2);
  faults->writer_kill = SpreadMs(&own, 30, 3);
  faults->rival = SpreadMs(&own, 10, 3);
  faults->partition = SpreadMs(&own, 10, 3);
  faults->partition_high = SpreadMs(&own, 20, 3);
}

void DrawLostPageWrites(Prng own, DiskPlan* disk) {
  if (own.OneIn(4)) disk->lose_page_write_one_in = Spread(&own, 2, 4);
}

// Files of a few frames, so that the ring turns many times in a run.
void DrawJournal(Prng own, StoragePlan* storage) {
  if (own.OneIn(3)) return;
  storage::JournalOptions& journal = storage->journal.emplace();
  journal.file_bytes = own.Between(2, 8) * storage::kJournalBlockBytes;
  journal.max_files = own.Between(3, 6);
  journal.cache_bytes = own.OneIn(2) ? 0 : Spread(&own, 1000, 6);
}

// In half of the runs a few batches are a large backlog, so that acknowledgements are delayed.
void DrawPace(Prng own, Plan* plan) {
  storage::CollectOptions& collect = plan->storage.upkeep.collect;
  collect.pass_bytes = collect.step_bytes;
  collect.max_bytes = Spread(&own, 200, 8);
  if (own.OneIn(2)) return;
  plan->storage.pace = {.urgent_bytes = Spread(&own, 100, 5),
                        .balance_bytes = Spread(&own, 200, 5),
                        .balance_delay = plan->compute.writer.retry_interval / 4};
}

void DrawPromotions(Prng own, FaultRates* faults) {
  if (own.OneIn(4)) faults->promotion = SpreadMs(&own, 60, 4);
}

void DrawStalls(Prng own, FaultRates* faults) {
  if (!own.OneIn(4)) return;
  faults->silence = Mean(&own, 4, 30, 4);
  faults->disk_hang = Mean(&own, 4, 60, 4);
}

// Writers need not agree on how far they may get ahead.
void DrawLals(Prng own, Plan* plan) {
  ComputePlan& compute = plan->compute;
  compute.lals.fill(compute.recovery.lal);
  if (!own.OneIn(4)) return;
  const uint64_t least = plan->sql.is_on ? 200 : 8;
  for (uint64_t& lal : compute.lals) lal = own.OneIn(2) ? own.Between(least, least + 52) : 10'000;
}

// On some days an application works by SQL on the first pages of a larger volume. What it changes
// at once has many more pages than what other clients do.
void DrawSql(Prng own, Plan* plan) {
  if (!own.OneIn(4)) return;
  plan->sql = {.is_on = true,
               .clients = static_cast<int>(own.Between(1, 4)),
               .timeout = SpreadMs(&own, 10, 6),
               .silence = SpreadMs(&own, 200, 3),
               .idle_limit = SpreadMs(&own, 50, 4)};
  plan->geometry.pages_per_pg = own.Between(200, 300);
  plan->geometry.pg_count = static_cast<uint32_t>(own.Between(2, 3));
  plan->clients.first_page = plan->geometry.PageCount() - own.Between(8, 30);
  compute::WriterOptions& writer = plan->compute.writer;
  writer.max_unacked_bytes = std::max<uint64_t>(writer.max_unacked_bytes, 1 << 17);
  writer.max_retained_bytes = std::max<uint64_t>(writer.max_retained_bytes, 1 << 17);
  plan->compute.recovery.lal = std::max<uint64_t>(plan->compute.recovery.lal, 200);
  plan->compute.cache_bytes = Spread(&own, 4000, 6);
  // Groups of so many pages are not copied a few pages at a time.
  plan->storage.max_copy_bytes = 1 << 15;
  if (!own.OneIn(3)) return;
  // Two writers at once: one that nobody but its clients can reach answers them from what it has
  // cached.
  plan->compute.cache_bytes = 1 << 20;
  plan->faults.rival = SpreadMs(&own, 30, 3);
  plan->faults.partition = SpreadMs(&own, 20, 3);
  plan->faults.partition_high = SpreadMs(&own, 200, 2);
}

void DrawLeases(Prng own, absl::Duration* lease) {
  *lease = own.OneIn(4) ? absl::ZeroDuration() : SpreadMs(&own, 10, 5);
}

// On some days nobody has to be told that a node is gone.
void DrawSelfHelp(Prng own, ComputePlan* compute) {
  if (own.OneIn(4)) {
    compute->failover_after = SpreadMs(&own, 100, 2);
    compute->writer.life_sign_interval = compute->failover_after / 4;
  }
  if (own.OneIn(4)) compute->replace_after = SpreadMs(&own, 50, 4);
}

// On some days a second region keeps the log.
void DrawRegion(Prng own, bool is_daily, Plan* plan) {
  if (!own.OneIn(5) && !is_daily) return;
  plan->region = {.is_on = true,
                  .distance = absl::Microseconds(static_cast<int64_t>(Spread(&own, 100, 7))),
                  .pause = SpreadMs(&own, 5, 4),
                  .is_promoted = own.OneIn(2)};
  plan->faults.mirror_kill = Mean(&own, 3, 60, 4);
  plan->faults.mirror_pause = Mean(&own, 2, 60, 4);
  plan->edge = {.is_on = own.OneIn(2),
                .is_far = own.OneIn(2),
                .sessions = static_cast<int>(own.Between(1, 3)),
                .interval = SpreadMs(&own, 10, 3),
                .catch_up = SpreadMs(&own, 2, 4),
                .patience = plan->compute.call_timeout + 4 * plan->region.distance,
                .think = SpreadMs(&own, 2, 4)};
  // Storage nodes ask those of the other region, too.
  plan->storage.patience = std::max(plan->storage.patience, 8 * plan->region.distance);
}

void DrawRegionChanges(Prng own, RegionPlan* region) {
  region->replace_after = SpreadMs(&own, 50, 5);
  region->change = Mean(&own, 7, 10, 4);
}

// On some days the volume grows throughout, under one writer, and a mirror misses that. A new
// writer would make both mirrors reopen, and a reset stream would tell the late one of the growth.
void DrawLateMirrors(Prng own, Plan* plan) {
  if (!own.OneIn(8) || plan->region.changes_members()) return;
  FaultRates& faults = plan->faults;
  faults.late_mirror = absl::Milliseconds(10);
  faults.writer_kill = faults.writer_pause = faults.rival = faults.promotion = faults.ends =
      faults.mirror_kill = faults.mirror_pause = faults.node_kill = faults.partition =
          faults.reset = faults.injury = faults.disk_loss = absl::ZeroDuration();
  plan->stream.reset_one_in = 0;
  plan->max_lost = std::max(plan->max_lost, 2);
  if (!plan->is_beyond_budget) plan->max_injured = 2;
  plan->clients.more_groups = 6;
  plan->clients.group_interval = plan->day / plan->clients.more_groups;
  plan->compute.writer.growth.max_volume_bytes = UINT32_MAX;
}

// On some days the larger mini-transactions reach readers without their bytes, or not at all.
void DrawMtrLimits(Prng own, compute::MtrLimits* limits) {
  if (!own.OneIn(6)) return;
  limits->max_payload_bytes = Spread(&own, 30, 5);
  if (own.OneIn(2)) limits->max_encoded_bytes = Spread(&own, 20, 5);
}

// Writers treat the volume as a large one. Most runs keep few groups, which is much faster.
void DrawManyGroups(Prng own, Plan* plan) {
  uint32_t& groups = plan->geometry.pg_count;
  if (!plan->sql.is_on) {
    groups = static_cast<uint32_t>(own.OneIn(16) ? own.Between(100, 300) : own.Between(2, 8));
  }
  plan->compute.creates_in_lists = true;
  plan->compute.recovery.max_eager_groups = 1;
  plan->compute.writer.sweep = {
      .max_eager_groups = 1,
      .groups_per_turn = 1 + groups / static_cast<uint32_t>(own.Between(1, 3))};
}

void DrawLibrary(Prng own, SqlPlan* sql) { sql->by_library = own.OneIn(2); }

// Time-outs that no answer could meet would make every day the same.
void FitTimeouts(Plan* plan) {
  const absl::Duration one_way = plan->link.delay_high + 2 * std::ranges::max(plan->zones.delays);
  const absl::Duration round = 4 * one_way + 2 * plan->disk.sync_high;
  for (absl::Duration* timeout :
       {&plan->compute.call_timeout, &plan->stream.keepalive, &plan->storage.patience,
        &plan->compute.recovery.retry_interval, &plan->compute.writer.retry_interval}) {
    *timeout = std::max(*timeout, 2 * round);
  }
  plan->compute.writer.idle_check_interval = plan->compute.writer.retry_interval;
  plan->clients.timeout_high = std::max(plan->clients.timeout_high, 10 * round);
  plan->sql.timeout = std::max(plan->sql.timeout, 10 * round);
}

// The load is light and even, because it runs for many seconds.
void DrawSteadyLoad(Prng* rng, Plan* plan) {
  constexpr absl::Duration kTimeout = absl::Milliseconds(400);
  while (plan->records.logs == 0 && !plan->sql.is_on) DrawSql(Prng(rng->Next()), plan);
  plan->sql.by_library = !rng->OneIn(4);
  plan->sql.timeout = plan->records.timeout = kTimeout;
  plan->sql.silence = 5 * kTimeout;
  plan->sql.rest = plan->records.think = absl::Milliseconds(100);
  plan->records.turn = absl::Seconds(1);
  plan->records.sizes.most_bytes = 1000;
  plan->clients = {.clients = 2,
                   .think_high = absl::Milliseconds(40),
                   .max_pages_per_mtr = 8,
                   .first_page = plan->clients.first_page,
                   .end_page = plan->clients.end_page,
                   .full_image_one_in = 1,
                   .timeout_high = kTimeout,
                   .view_high = absl::Milliseconds(20),
                   .keeps_writer = true};
  plan->compute.lals.fill(10'000);
}

// Sizes are in pages, as the load is. A journal's files of a fixed size are not modelled.
void PlanSmallDisks(Plan* plan) {
  const uint64_t page_bytes = plan->geometry.page_bytes;
  plan->disk.capacity = 2048 * page_bytes;
  plan->compute.writer.room_kept_bytes = 128 * page_bytes;
  // The log is to outgrow the disks, and not the database.
  plan->clients.end_page = std::min(plan->clients.end_page, plan->clients.first_page + 512);
  plan->storage.journal.reset();
}

}  // namespace

Plan DrawPlan(Prng* rng, const RegionChoice& regions, bool has_many_groups, bool has_fleet) {
  Plan plan;
  plan.geometry = {.page_bytes = 512,
                   .pages_per_pg = rng->Between(2, 12),
                   .pg_count = static_cast<uint32_t>(rng->Between(1, 3))};
  plan.is_beyond_budget = rng->OneIn(20);
  plan.is_founding_faulty = rng->OneIn(4);
  // Three damaged members are what must be survived; then none of them may be lost altogether, or
  // no write quorum would be left to go on with.
  plan.max_lost = static_cast<int>(rng->Below(3));
  plan.max_injured = plan.max_lost > 0 ? 2 : 3;
  if (plan.is_beyond_budget) {
    // One disk stays: six empty ones are what a volume is founded on.
    plan.max_injured = quorum::kMembers;
    plan.max_lost = quorum::kMembers - 1;
  }
  plan.day = SpreadMs(rng, 500, 2);
  DrawNetwork(rng, &plan);
  DrawDisk(rng, &plan);
  DrawFaults(rng, &plan);
  plan.storage.gossip = {.gossip = {.grace = SpreadMs(rng, 5, 5),
                                    .first_backoff = SpreadMs(rng, 10, 4),
                                    .max_backoff = absl::Milliseconds(500)},
                         .interval = SpreadMs(rng, 10, 3),
                         .peer_rest = SpreadMs(rng, 20, 4)};
  plan.storage.patience = SpreadMs(rng, 20, 4);
  plan.compute.writer = DrawWriter(rng);
  plan.compute.recovery = {.lal = rng->OneIn(2) ? rng->Between(8, 60) : 10'000,
                           .retry_interval = SpreadMs(rng, 10, 4)};
  plan.compute.opening_retry = SpreadMs(rng, 10, 3);
  plan.compute.call_timeout = SpreadMs(rng, 10, 4);
  plan.compute.reconnect_high = SpreadMs(rng, 5, 4);
  plan.compute.read_point_grace = SpreadMs(rng, 4, 4);
  plan.clients = {.clients = static_cast<int>(rng->Between(1, 5)),
                  .think_high = absl::Microseconds(static_cast<int64_t>(Spread(rng, 1000, 5))),
                  .read_one_in = rng->Between(2, 8),
                  .newest_one_in = rng->Between(2, 4),
                  .max_pages_per_mtr = rng->Between(1, 6),
                  .hot_pages = rng->Between(1, 6),
                  .more_groups = static_cast<uint32_t>(rng->OneIn(2) ? 0 : rng->Between(1, 3)),
                  .beyond_one_in = Spread(rng, 4, 4),
                  .full_image_one_in = Chance(rng, 2, 5),
                  .timeout_high = SpreadMs(rng, 20, 5),
                  .view_high = SpreadMs(rng, 10, 5)};
  DrawUpkeep(rng, &plan);
  DrawReaders(rng, &plan);
  DrawSql(Apart(*rng, 5), &plan);
  if (has_many_groups) DrawManyGroups(Apart(*rng, 22), &plan);
  DrawGrowth(rng, &plan);
  FitTimeouts(&plan);
  DrawEnds(Apart(*rng, 0), &plan);
  DrawLostPageWrites(Apart(*rng, 1), &plan.disk);
  DrawPromotions(Apart(*rng, 3), &plan.faults);
  DrawStalls(Apart(*rng, 50), &plan.faults);
  DrawRecoveries(Apart(*rng, 2), &plan.faults);
  DrawLals(Apart(*rng, 4), &plan);
  DrawLibrary(Apart(*rng, 6), &plan.sql);
  DrawMtrLimits(Apart(*rng, 10), &plan.compute.mtr_limits);
  DrawJournal(Apart(*rng, 40), &plan.storage);
  DrawPace(Apart(*rng, 51), &plan);
  DrawLeases(Apart(*rng, 7), &plan.storage.read_lease);
  DrawSelfHelp(Apart(*rng, 8), &plan.compute);
  if (regions.is_on) DrawRegion(Apart(*rng, 9), regions.is_daily, &plan);
  if (plan.region.is_on && regions.changes_members)
    DrawRegionChanges(Apart(*rng, 21), &plan.region);
  if (plan.region.is_on) DrawLateMirrors(Apart(*rng, 23), &plan);
  if (plan.region.is_on && !regions.copies_pages) {
    plan.storage.upkeep.collect.min_bytes = UINT64_MAX / 2;
  }
  if (has_fleet) DrawFleet(Apart(*rng, 24), &plan);
  return plan;
}

void DrawDistantZones(Prng own, Plan* plan) {
  const bool are_apart = !own.OneIn(5);
  if (are_apart) {
    for (absl::Duration& delay : plan->zones.delays) {
      delay = absl::Microseconds(static_cast<int64_t>(Spread(&own, 350, 3)));
    }
    for (size_t& zone : plan->zones.of_computes) zone = own.Between(0, ZonePlan::kWithoutStorage);
    FitTimeouts(plan);
  }
  if (!are_apart || !own.OneIn(6)) {
    compute::WriterOptions& writer = plan->compute.writer;
    writer.min_overlap_bytes = std::nullopt;
    writer.max_batches_in_flight = compute::WriterOptions().max_batches_in_flight;
    if (own.OneIn(3)) writer.max_batches_in_flight = 1 << own.Between(1, 5);
    // Small batches overlap only while less than one full batch is in flight.
    if (!own.OneIn(4)) writer.max_batch_bytes = Spread(&own, 1 << 13, 5);
  }
  // Each client waits for its commit, so a few clients would keep few batches in flight.
  plan->clients.clients = static_cast<int>(own.Between(4, 8));
}

void PlanStallDrill(Plan* plan) {
  ComputePlan& compute = plan->compute;
  plan->drills_stalls = true;
  compute.writer.retry_interval = std::max(compute.writer.retry_interval, compute.reconnect_high);
  compute.writer.idle_check_interval = compute.writer.retry_interval;
  compute.failover_after = std::max(2 * compute.writer.retry_interval, absl::Milliseconds(200));
  compute.writer.life_sign_interval = compute.failover_after / 4;
  plan->storage.stuck_after = 3 * compute.writer.retry_interval;
}

// One slow client, so that the last frame often holds a commit that was acknowledged.
void DrawDamagedEnds(Prng own, Plan* plan) {
  plan->faults = {.ends = absl::Milliseconds(80)};
  plan->disk.EndFaults();
  plan->storage.journal = {.file_bytes = uint64_t{8} * storage::kJournalBlockBytes, .max_files = 4};
  plan->sql = {};
  plan->clients.clients = 1;
  plan->clients.think_high = absl::Milliseconds(20);
  plan->is_beyond_budget = own.OneIn(2);
  plan->max_injured = plan->is_beyond_budget ? quorum::kMembers : 3;
  plan->max_lost = 0;
}

// Members are away for longer than their peers keep the log, and disks often lose page writes.
void DrawRebuilds(Prng own, Plan* plan) {
  plan->faults = {.node_kill = SpreadMs(&own, 60, 2)};
  plan->disk.lose_page_write_one_in = Spread(&own, 3, 3);
  plan->compute.writer.max_member_absence = absl::Milliseconds(20);
  plan->compute.writer.max_retained_bytes = 1 << 11;
  plan->compute.read_point_grace = absl::Milliseconds(4);
  plan->storage.upkeep.collect.min_bytes = 200;
  plan->clients.view_high = absl::Milliseconds(10);
  plan->sql = {};
}

// Writers are replaced while they are cut off, and go on answering from their caches.
void DrawRivals(Prng own, Plan* plan) {
  plan->faults = {.rival = SpreadMs(&own, 60, 2),
                  .partition = SpreadMs(&own, 20, 3),
                  .partition_high = SpreadMs(&own, 200, 2)};
  plan->disk.EndFaults();
  plan->compute.cache_bytes = 1 << 20;
  plan->storage.read_lease = plan->sql.is_on ? absl::ZeroDuration() : SpreadMs(&own, 100, 2);
  plan->clients.read_one_in = plan->clients.newest_one_in = 2;
}

// The logs begin behind 4 MiB, and one step of Reclaim frees 1 MiB. Large records consist mostly of
// zeros, so they fill chunks with little redo.
void DrawRecords(Prng own, Plan* plan) {
  plan->records = {.logs = static_cast<int>(own.Between(1, 2)),
                   .sizes = {.large_one_in = Spread(&own, 3, 3),
                             .most_bytes = Spread(&own, 100'000, 2),
                             .stride = 2000},
                   .think = SpreadMs(&own, 4, 2),
                   .turn = SpreadMs(&own, 30, 4),
                   .delay = SpreadMs(&own, 5, 5),
                   .timeout = 2 * plan->clients.timeout_high,
                   .late_one_in = Chance(&own, 4, 4),
                   .lost_one_in = Chance(&own, 8, 4),
                   .repeat_one_in = Spread(&own, 2, 3)};
  plan->sql = {};
  plan->geometry = {.page_bytes = 4096,
                    .pages_per_pg = own.Between(500, 900),
                    .pg_count = static_cast<uint32_t>(own.Between(2, 3))};
  plan->clients.clients = 1;
  plan->clients.first_page = 1;
  plan->clients.end_page = 20;
  plan->clients.more_groups = 0;
  ComputePlan& compute = plan->compute;
  compute.writer.growth.max_volume_bytes = UINT32_MAX;
  compute.writer.max_unacked_bytes = std::max<uint64_t>(compute.writer.max_unacked_bytes, 1 << 17);
  compute.writer.max_retained_bytes =
      std::max<uint64_t>(compute.writer.max_retained_bytes, 1 << 17);
  for (uint64_t& lal : compute.lals) lal = std::max<uint64_t>(lal, 600);
  compute.cache_bytes = Spread(&own, 1 << 16, 6);
  plan->storage.max_copy_bytes = 1 << 17;
  plan->storage.upkeep.bytes_per_second *= 8;
  plan->storage.upkeep.scrub.pages_per_step *= 16;
}

void DrawLastingFault(Prng own, LastingFault fault, Plan* plan) {
  DrawSteadyLoad(&own, plan);
  plan->lasting_fault = fault;
  plan->is_beyond_budget = plan->is_founding_faulty = false;
  plan->day = absl::ZeroDuration();
  plan->faults = {};
  plan->link = {};
  plan->disk = {};
  plan->limping_node = -1;
  plan->stream.reset_one_in = plan->stream.damage_one_in = 0;

  ComputePlan& compute = plan->compute;
  compute.writer = {.max_retained_bytes = compute.writer.max_retained_bytes,
                    .growth = compute.writer.growth};
  compute.writer.growth.max_volume_bytes = UINT32_MAX;
  compute.failover_after = compute::Failover::Options().after;
  compute.replace_after = absl::ZeroDuration();  // A spare would end the fault.
  compute.call_timeout = plan->storage.patience = absl::Milliseconds(200);

  // A drawn pace of collection may be below that of the load.
  storage::UpkeepOptions& upkeep = plan->storage.upkeep;
  upkeep.collect = {.min_bytes = own.Between(16, 64) * plan->geometry.page_bytes};
  upkeep.scrub = {.interval = absl::Seconds(10)};
  upkeep.bytes_per_second = 0;
  plan->storage.pace = {};
  if (HasSmallDisks(fault)) PlanSmallDisks(plan);
}

}  // namespace sextant::simulation
