// The scenarios, and how each draws its plan; failovers, disks, partial failures, regions and the
// traditional path have catalogues of their own.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "fault/scenario/catalogue.h"
#include "fault/scenario/draw.h"
#include "fault/scenario/scenario.h"

namespace sextant::fault {
namespace {

using Names = std::vector<std::string>;

const Topology::Zone& PickZone(const Topology& topology, Prng* prng) {
  return topology.zones[prng->Below(topology.zones.size())];
}

Plan AzPlusOne(const Topology& topology, absl::Duration span, Prng* prng) {
  Names targets = PickZone(topology, prng).nodes;
  Names left = topology.StorageNodes();
  std::erase_if(left, [&](const std::string& node) {
    return std::find(targets.begin(), targets.end(), node) != targets.end();
  });
  targets.push_back(PickOf(left, prng));
  return Throughout(span, {.fault = Fault::kKill, .targets = std::move(targets)});
}

Plan AllSix(const Topology& topology, absl::Duration span, Prng* prng) {
  Names targets = topology.StorageNodes();
  if (prng->OneIn(2)) targets.push_back(topology.writer);
  return Throughout(span, {.fault = Fault::kKill, .targets = std::move(targets)});
}

Plan KillRandom(const Topology& topology, absl::Duration span, Prng* prng) {
  return AtRandom(topology, span, prng, {Fault::kKill}, 20);
}
Plan PauseRandom(const Topology& topology, absl::Duration span, Prng* prng) {
  return AtRandom(topology, span, prng, {Fault::kPause}, 20);
}
Plan Storm(const Topology& topology, absl::Duration span, Prng* prng) {
  return AtRandom(topology, span, prng,
                  {Fault::kKill, Fault::kPause, Fault::kPartition, Fault::kPartitionOneWay,
                   Fault::kCutLinks, Fault::kSlowLinks},
                  50);
}

Plan ZombieWriter(const Topology& topology, absl::Duration span, Prng* prng) {
  return {{.fault = Fault::kTakeOver,
           .targets = {topology.writer},
           .lasting = Share(span, 10, 60, prng)}};
}

// Readers die or sleep; both at once now and then.
Plan ReaderKill(const Topology& topology, absl::Duration span, Prng* prng) {
  constexpr int kCount = 6;
  Plan plan;
  for (size_t i = 0; i < kCount; ++i) {
    plan.push_back({.at = span * static_cast<int>(i) / kCount,
                    .fault = prng->OneIn(2) ? Fault::kKill : Fault::kPause,
                    .targets = {topology.readers[i % topology.readers.size()]},
                    .lasting = Share(span, 2, 30, prng)});
  }
  return plan;
}

Plan Promotion(const Topology& topology, absl::Duration span, Prng* prng) {
  return {{.fault = Fault::kPromote,
           .targets = {topology.writer},
           .others = {PickOf(topology.readers, prng)},
           .lasting = Share(span, 10, 60, prng)}};
}

Plan PartitionNode(const Topology& topology, absl::Duration span, Prng* prng) {
  const Names targets = {PickOf(topology.StorageNodes(), prng)};
  return Throughout(
      span, {.fault = Fault::kPartition, .targets = targets, .others = topology.AllBut(targets)});
}

// Two that cannot hear each other, while everybody else hears both.
Plan PartitionPair(const Topology& topology, absl::Duration span, Prng* prng) {
  Names pair = PickSome(topology.StorageNodes(), 2, prng);
  if (prng->OneIn(2)) pair[1] = topology.writer;
  return Throughout(span, {.fault = Fault::kPartition, .targets = {pair[0]}, .others = {pair[1]}});
}

// It hears, and is not heard; or is heard, and hears nothing.
Plan PartitionOneWay(const Topology& topology, absl::Duration span, Prng* prng) {
  Names deaf = {PickOf(topology.StorageNodes(), prng)};
  Names others = topology.AllBut(deaf);
  if (prng->OneIn(2)) std::swap(deaf, others);
  return Throughout(
      span,
      {.fault = Fault::kPartitionOneWay, .targets = std::move(deaf), .others = std::move(others)});
}

Plan PartitionAz(const Topology& topology, absl::Duration span, Prng* prng) {
  const Names targets = PickZone(topology, prng).nodes;
  return Throughout(
      span, {.fault = Fault::kPartition, .targets = targets, .others = topology.AllBut(targets)});
}

Plan SlowNode(const Topology& topology, absl::Duration span, Prng* prng) {
  const Names targets = {PickOf(topology.StorageNodes(), prng)};
  return Throughout(span, {.fault = Fault::kSlowLinks,
                           .targets = targets,
                           .others = topology.AllBut(targets),
                           .delay = absl::Milliseconds(prng->Between(20, 300))});
}

// One node after the other, ten times; nobody else has trouble meanwhile.
Plan ConnectionResets(const Topology& topology, absl::Duration span, Prng* prng) {
  constexpr int kCount = 10;
  Plan plan;
  for (int i = 0; i < kCount; ++i) {
    const Names targets = {PickOf(topology.StorageNodes(), prng)};
    plan.push_back({.at = span * i / kCount,
                    .fault = Fault::kCutLinks,
                    .targets = targets,
                    .others = topology.AllBut(targets),
                    .lasting = Share(span, 0, 9, prng)});
  }
  return plan;
}

// A storage node, or the writer, ends itself at a named place; then another one.
Plan CrashPoints(const Topology& topology, absl::Duration span, Prng* prng) {
  const Names storage_places = {"store-sync", "store-synced"};
  const Names writer_places = {"writer-open", "writer-send", "writer-acknowledge"};
  Plan plan;
  for (int i = 0; i < 3; ++i) {
    const bool is_writer = i == 1;
    const std::string& place = PickOf(is_writer ? writer_places : storage_places, prng);
    const uint64_t turn = place == "writer-open" ? 1 : prng->Between(1, 40);
    plan.push_back(
        {.at = span * i / 3,
         .fault = Fault::kFailpoint,
         .targets = {is_writer ? topology.writer : PickOf(topology.StorageNodes(), prng)},
         .lasting = span / 4,
         .failpoint = Text(place, "=crash@", turn)});
  }
  return plan;
}

Plan FlappingNode(const Topology& topology, absl::Duration span, Prng* prng) {
  constexpr int kCount = 8;
  const Names targets = {PickOf(topology.StorageNodes(), prng)};
  Plan plan;
  for (int i = 0; i < kCount; ++i) {
    plan.push_back({.at = span * i / kCount,
                    .fault = Fault::kKill,
                    .targets = targets,
                    .lasting = Share(span, 1, 8, prng)});
  }
  return plan;
}

// Each in turn, compute node last, the next one only when the one before is up.
Plan RollingRestart(const Topology& topology, absl::Duration span, Prng* prng) {
  Names targets = topology.StorageNodes();
  targets.push_back(topology.writer);
  return Throughout(span, {.fault = Fault::kRestart, .targets = std::move(targets)});
}

// That end, sleep and come back.
std::vector<Scenario> ScenariosOfProcesses() {
  return {
      {"az-outage",
       "An AZ dies: commits continue on four of six copies.",
       AzOutage,
       {},
       {.reads_go_on = true}},
      {"az-plus-one",
       "An AZ and one more node die: reads continue; commits resume automatically.",
       AzPlusOne,
       {},
       {.reads_go_on = true, .ends_or_shows = true}},
      {"all-six",
       "All storage nodes die at once, sometimes the writer too: no acknowledged commit is lost.",
       AllSix},
      {"kill-random", "kill -9 of ten random processes, the writer among them.", KillRandom},
      {"pause-random", "SIGSTOP and SIGCONT of random processes.", PauseRandom},
      {"storm",
       "Kills, pauses, partitions, resets and slow links at random, half of them at the same time.",
       Storm,
       {.links = true}},
      {"writer-kill", "The writer dies and comes back: recovery loses nothing.", WriterKill},
      {"zombie-writer",
       "The writer is paused, another takes over, the old one resumes: it serves no client.",
       ZombieWriter,
       {.standby = true}},
      {"reader-kill",
       "Readers die, pause and come back while clients read their own writes from them.",
       ReaderKill,
       {.readers = 2},
       {.reads_go_on = true}},
      {"promotion",
       "The writer dies and a reader is promoted; the old writer comes back and reads.",
       Promotion,
       {.readers = 2, .promotes = true}},
      {"crash-points",
       "Processes crash at critical points: before a sync, after it, while opening.", CrashPoints},
      {"flapping-node",
       "A storage node dies and comes back, eight times.",
       FlappingNode,
       {},
       {.reads_go_on = true}},
      {"rolling-restart", "Every process is restarted, one after the other.", RollingRestart},
  };
}

// That are cut, one-way, reset or slow.
std::vector<Scenario> ScenariosOfLinks() {
  return {
      {"partition-node",
       "A storage node is cut off from all other nodes.",
       PartitionNode,
       {.links = true},
       {.reads_go_on = true}},
      {"partition-pair",
       "Two nodes cannot reach each other; all other nodes reach both.",
       PartitionPair,
       {.links = true},
       {.reads_go_on = true}},
      {"partition-one-way",
       "A node can receive but not send, or the other way round.",
       PartitionOneWay,
       {.links = true},
       {.reads_go_on = true}},
      {"partition-az",
       "An AZ is cut off from the others.",
       PartitionAz,
       {.links = true},
       {.reads_go_on = true}},
      {"slow-node",
       "The links of one node are delayed by 20 to 300 ms: the fastest four form the quorum.",
       SlowNode,
       {.links = true},
       {.reads_go_on = true}},
      {"connection-resets",
       "The connections of one node after the other are reset, ten times: duplicates are applied "
       "only once.",
       ConnectionResets,
       {.links = true},
       {.reads_go_on = true}},
  };
}

}  // namespace

Plan AzOutage(const Topology& topology, absl::Duration span, Prng* prng) {
  return Throughout(span, {.fault = Fault::kKill, .targets = PickZone(topology, prng).nodes});
}

Plan WriterKill(const Topology& topology, absl::Duration span, Prng* prng) {
  return {
      {.fault = Fault::kKill, .targets = {topology.writer}, .lasting = Share(span, 1, 50, prng)}};
}

const std::vector<Scenario>& Scenarios() {
  static const auto* const scenarios = [] {
    auto* const all = new std::vector<Scenario>(ScenariosOfProcesses());
    for (const auto& more : {FailoverScenarios(), ScenariosOfLinks(), DiskScenarios(),
                             PartialScenarios(), BinlogScenarios(), RegionScenarios()}) {
      all->insert(all->end(), more.begin(), more.end());
    }
    return all;
  }();
  return *scenarios;
}

}  // namespace sextant::fault
