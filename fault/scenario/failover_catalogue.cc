// Scenarios in which a reader takes the writer's place by itself.
#include "fault/scenario/catalogue.h"

#include <utility>

#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

constexpr Needs kByThemselves{.readers = 2, .promotes = true, .fails_over = true};
constexpr Needs kOverLinks{.links = true, .readers = 2, .promotes = true, .fails_over = true};

// The writer is harmed, and its time counts from when one of `successors` leads.
Plan Succeeded(Step harm, std::vector<std::string> successors) {
  return {std::move(harm), {.fault = Fault::kSucceed, .targets = std::move(successors)}};
}

// Clients and readers still reach it.
Plan CutOffFromStorage(const Topology& topology, absl::Duration span, Prng* prng) {
  return Succeeded({.fault = Fault::kPartition,
                    .targets = {topology.writer},
                    .others = topology.StorageNodes(),
                    .lasting = Share(span, 10, 60, prng)},
                   topology.readers);
}

Plan CutOffWithZone(const Topology& topology, absl::Duration span, Prng* prng) {
  std::vector<std::string> zone = topology.zones[prng->Below(topology.zones.size())].nodes;
  zone.push_back(topology.writer);
  return Succeeded({.fault = Fault::kPartition,
                    .targets = zone,
                    .others = topology.AllBut(zone),
                    .lasting = span},
                   topology.readers);
}

// Storage nodes hear it, so that nobody takes its place.
Plan CutOffFromReaders(const Topology& topology, absl::Duration span, Prng*) {
  return Throughout(
      span, {.fault = Fault::kPartition, .targets = {topology.writer}, .others = topology.readers});
}

}  // namespace

Plan WriterKilled(const Topology& topology, absl::Duration span, Prng* prng) {
  return Succeeded(
      {.fault = Fault::kKill, .targets = {topology.writer}, .lasting = Share(span, 10, 60, prng)},
      topology.readers);
}

Plan WriterPaused(const Topology& topology, absl::Duration span, Prng* prng) {
  return Succeeded(
      {.fault = Fault::kPause, .targets = {topology.writer}, .lasting = Share(span, 10, 60, prng)},
      topology.readers);
}

Plan ZoneLost(const Topology& topology, absl::Duration span, Prng* prng) {
  std::vector<std::string> targets = topology.zones[prng->Below(topology.zones.size())].nodes;
  const std::string& successor = PickOf(topology.readers, prng);
  targets.push_back(topology.writer);
  for (const std::string& reader : topology.readers) {
    if (reader != successor) targets.push_back(reader);
  }
  return Succeeded(
      {.fault = Fault::kKill, .targets = std::move(targets), .lasting = Share(span, 10, 60, prng)},
      {successor});
}

std::vector<Scenario> FailoverScenarios() {
  return {
      {"failover",
       "The writer dies and a reader takes over automatically; the old writer comes back and "
       "reads.",
       WriterKilled, kByThemselves},
      {"failover-pause",
       "The writer is paused, a reader takes over automatically, the old writer resumes as a "
       "reader.",
       WriterPaused, kByThemselves},
      {"failover-cut-off",
       "The writer reaches no storage node: a reader takes its place, and clients go there.",
       CutOffFromStorage, kOverLinks},
      {"failover-zone",
       "A zone dies with the writer and a reader in it: the other reader takes over, and commits "
       "on four of six copies.",
       ZoneLost, kByThemselves},
      {"failover-zone-cut-off",
       "Only clients reach the writer's zone: every kind of client moves to the new writer.",
       CutOffWithZone,
       kOverLinks,
       {.all_clients_commit = true}},
      {"failover-drawn",
       "Links, disks and threads fail at random, but one reader reaches four good members: every "
       "kind of client commits again.",
       DrawnWorld,
       {.links = true,
        .disks = true,
        .readers = 2,
        .promotes = true,
        .fails_over = true,
        .preload = true},
       {.all_clients_commit = true}},
      {"readers-cut-off",
       "No reader reaches the writer: no failover happens, and commits continue.",
       CutOffFromReaders,
       kOverLinks,
       {.reads_go_on = true}},
  };
}

}  // namespace sextant::fault
