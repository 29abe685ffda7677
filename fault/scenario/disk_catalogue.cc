// Scenarios of disks that fail, fill up, limp, lose power, or lie.
#include "fault/scenario/catalogue.h"

#include <utility>

#include "common/base/text.h"
#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

using Names = std::vector<std::string>;

// Two nodes whose disk reports an error at some commit.
Plan DiskError(const Topology& topology, absl::Duration span, Prng* prng) {
  Plan plan;
  for (const std::string& node : PickSome(topology.StorageNodes(), 2, prng)) {
    plan.push_back({.at = Share(span, 0, 30, prng),
                    .fault = Fault::kFailpoint,
                    .targets = {node},
                    .lasting = span / 2,
                    .failpoint = Text("store-sync=error@", prng->Between(1, 60))});
  }
  return plan;
}

Plan SlowDisk(const Topology& topology, absl::Duration span, Prng* prng) {
  return Throughout(span, {.fault = Fault::kSlowDisk,
                           .targets = PickSome(topology.StorageNodes(), 2, prng),
                           .failpoint = Text("store-sync=delay:", prng->Between(50, 500))});
}

Plan DiskDead(const Topology& topology, absl::Duration span, Prng* prng) {
  return Throughout(
      span, {.fault = Fault::kDiskDies, .targets = PickSome(topology.StorageNodes(), 2, prng)});
}

// Less than a storage node keeps in reserve by default, or nothing at all.
uint64_t LeftOnFullDisk(Prng* prng) { return prng->OneIn(2) ? 0 : 32ull << 20; }

Plan DiskFull(const Topology& topology, absl::Duration span, Prng* prng) {
  return Throughout(span, {.fault = Fault::kFillDisk,
                           .targets = PickSome(topology.StorageNodes(), 2, prng),
                           .left = LeftOnFullDisk(prng)});
}

Plan AllDisksFull(const Topology& topology, absl::Duration span, Prng* prng) {
  return Throughout(span, {.fault = Fault::kFillDisk,
                           .targets = topology.StorageNodes(),
                           .left = LeftOnFullDisk(prng)});
}

// All that was running ends, and starts where there is no room.
Plan RestartOnFullDisks(const Topology& topology, absl::Duration span, Prng* prng) {
  Plan plan = AllDisksFull(topology, span, prng);
  Names all = topology.StorageNodes();
  all.push_back(topology.writer);
  plan.push_back({.at = span / 5,
                  .fault = Fault::kKill,
                  .targets = std::move(all),
                  .lasting = Share(span, 1, 20, prng)});
  return plan;
}

// All six, half of the time the writer, too.
Plan ZoneAndPowerLoss(const Topology& topology, absl::Duration span, Prng* prng) {
  Plan plan = {{.at = span / 10,
                .fault = Fault::kPowerLoss,
                .targets = topology.StorageNodes(),
                .lasting = Share(span, 10, 50, prng)}};
  if (prng->OneIn(2)) {
    plan.push_back({.at = plan[0].at,
                    .fault = Fault::kKill,
                    .targets = {topology.writer},
                    .lasting = plan[0].lasting});
  }
  return plan;
}

// The writer dies too, or it would send again what the storage nodes have lost.
Plan PowerCut(const Topology& topology, absl::Duration span, Prng* prng) {
  const absl::Duration at = Share(span, 0, 50, prng), lasting = Share(span, 1, 10, prng);
  return {{.at = at,
           .fault = Fault::kPowerLoss,
           .targets = topology.StorageNodes(),
           .lasting = lasting,
           .seed = prng->Next()},
          {.at = at, .fault = Fault::kKill, .targets = {topology.writer}, .lasting = lasting}};
}

// In the files of two nodes.
Plan HarmFiles(Fault fault, const Topology& topology, absl::Duration span, Prng* prng) {
  return Throughout(span, {.fault = fault,
                           .targets = PickSome(topology.StorageNodes(), 2, prng),
                           .seed = prng->Next()});
}
Plan BitFlips(const Topology& topology, absl::Duration span, Prng* prng) {
  return HarmFiles(Fault::kFlipBits, topology, span, prng);
}
Plan DamagedTables(const Topology& topology, absl::Duration span, Prng* prng) {
  return HarmFiles(Fault::kDamageTables, topology, span, prng);
}

// So that there are tables and pages in them soon, and all of it is looked at again soon.
const Names kSmallTables = {"--collect-log",      "256KiB", "--log-memtable", "256KiB",
                            "--page-memtable",    "256KiB", "--scrub-rate",   "256MiB",
                            "--scrub-interval-s", "1",      "--journal-size", "256KiB"};

// So that what was left behind is let go of at once, and what is flipped is no garbage by then.
const Names kKeepNoHistory = {"--retain-s", "0", "--reader-hold-s", "0"};

constexpr Needs kSmallDisks{.disks = true, .small_disk_bytes = 256 << 20};
constexpr Promises kTolerated{.all_clients_commit = true};
// The defaults would take most of such a disk.
const Names kSmallReserve = {"--disk-reserve", "32MiB",           "--log-memtable",
                             "4MiB",           "--page-memtable", "4MiB"};

// Half of its reserve is left, so the node refuses batches and still answers.
Plan OneDiskFull(const Topology& topology, absl::Duration span, Prng* prng) {
  return Throughout(span, {.fault = Fault::kFillDisk,
                           .targets = {PickOf(topology.StorageNodes(), prng)},
                           .left = 16 << 20});
}

}  // namespace

std::vector<Scenario> DiskScenarios() {
  return {
      {"disk-error",
       "The disks of two nodes report an error: the nodes exit, and recover from their disks.",
       DiskError,
       {},
       {.reads_go_on = true}},
      {"slow-disk",
       "Every sync of two nodes takes 50 to 500 ms: the fastest four form the quorum.",
       SlowDisk,
       {},
       {.reads_go_on = true}},
      {"disk-dead",
       "Every write and sync of two nodes fails with EIO.",
       DiskDead,
       {.disks = true},
       {.reads_go_on = true}},
      {"disk-full",
       "The disks of two nodes are full: they refuse writes, and resume when space is freed.",
       DiskFull,
       {.disks = true},
       {.reads_go_on = true}},
      {"disks-full",
       "The disks of all storage nodes are full: reads continue, and commits resume when space is "
       "freed.",
       AllDisksFull,
       {.disks = true},
       {.reads_go_on = true, .ends_or_shows = true}},
      {"disks-full-restart",
       "All six disks are full, and every process is killed and restarted: the cluster resumes "
       "when space is freed.",
       RestartOnFullDisks,
       {.disks = true}},
      {"small-disks-full", "One disk is full, and clients write more than the others hold.",
       OneDiskFull, kSmallDisks, kTolerated, kSmallReserve},
      {"small-disks-zone", "A zone is down, and clients write more than the other disks hold.",
       AzOutage, kSmallDisks, kTolerated, kSmallReserve},
      {"power-loss",
       "All storage nodes lose power and all unsynced data.",
       ZoneAndPowerLoss,
       {.disks = true}},
      {"power-cut",
       "All nodes lose power during a sync, and their disks keep, drop or tear each write in their "
       "caches.",
       PowerCut,
       {.disks = true, .caches = true},
       {},
       {"--log-memtable", "256KiB", "--page-memtable", "256KiB", "--journal-size", "256KiB"}},
      {"bit-flips",
       "Bits flip in the files of two nodes: they detect the damage, and repair it from their "
       "peers.",
       BitFlips,
       {},
       {.reads_go_on = true},
       kSmallTables,
       kKeepNoHistory},
      {"damaged-tables",
       "Tables of two nodes are overwritten, zeroed, truncated or deleted: their peers still have "
       "the data.",
       DamagedTables,
       {},
       {.reads_go_on = true},
       kSmallTables,
       kKeepNoHistory},
  };
}

}  // namespace sextant::fault
