// Scenarios with two regions. The topology is that of the region which writes; the other one reads.
#include "fault/scenario/catalogue.h"

#include <utility>

#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

constexpr Needs kTwo{.promotes = true, .fails_over = true, .regions = true};
// In each of them somebody can take the place of who writes, or keeps the log.
constexpr Needs kBehindAnEdge{
    .fails_over = true, .regions = true, .edge = true, .reads_near = true};
constexpr Needs kBehindTwoEdges{.readers = 1, .fails_over = true, .regions = true, .edge = true};
constexpr Needs kTwoWithReaders{
    .readers = 1, .promotes = true, .fails_over = true, .regions = true};

// The other region writes, and then this one again; commits go on in between.
Plan ThereAndBack(const Topology& topology, absl::Duration span, Prng* prng) {
  const auto writes = [&](const std::string& region, absl::Duration at) {
    return Step{.at = at,
                .fault = Fault::kMoveWriting,
                .targets = {region},
                .lasting = Share(span, 5, 40, prng)};
  };
  return {writes(topology.others.front().region, absl::ZeroDuration()),
          writes(topology.region, span / 2)};
}

// Stalled, stalled one way, reset and slow, one after the other.
Plan LinkHarmed(std::vector<std::string> ends, absl::Duration span, Prng* prng) {
  Plan plan;
  for (const Fault fault :
       {Fault::kPartition, Fault::kPartitionOneWay, Fault::kCutLinks, Fault::kSlowLinks}) {
    if (prng->OneIn(2)) std::swap(ends[0], ends[1]);
    plan.push_back({.at = span * static_cast<int>(plan.size()) / 4,
                    .fault = fault,
                    .targets = {ends[0]},
                    .others = {ends[1]},
                    .lasting = Share(span, 5, 24, prng)});
  }
  plan.back().delay = absl::Milliseconds(prng->Between(20, 300));
  return plan;
}

Plan LinkOfRegions(const Topology& topology, absl::Duration span, Prng* prng) {
  return LinkHarmed({topology.region, topology.others.front().region}, span, prng);
}

Plan MirrorsZoneLost(const Topology& topology, absl::Duration span, Prng* prng) {
  return ZoneLost(topology.others.front(), span, prng);
}

// The lost region comes back with what it had, which may be in no other; then without.
Plan WritingRegionLost(const Topology& topology, absl::Duration span, Prng* prng) {
  const absl::Duration back = Share(span, 10, 50, prng);
  return {{.fault = Fault::kKill, .targets = topology.AllBut({}), .lasting = back},
          {.fault = Fault::kForceWriting, .targets = {topology.others.front().region}},
          {.at = back + Share(span, 10, 40, prng),
           .fault = Fault::kFillAnew,
           .targets = {topology.region}}};
}

// The edge begins near the region that reads.
Plan LinkOfEdge(const Topology& topology, absl::Duration span, Prng* prng) {
  return LinkHarmed({kEdge, topology.others.front().region}, span, prng);
}

// A link carries the commits of many sessions, whose outcomes are unknown when it breaks.
Plan LinksToWriterBreak(const Topology& topology, absl::Duration span, Prng* prng) {
  constexpr int kBreaks = 6;
  Plan plan;
  for (int i = 0; i < kBreaks; ++i) {
    plan.push_back({.at = span * i / kBreaks,
                    .fault = i % 3 == 1 ? Fault::kPartitionOneWay : Fault::kCutLinks,
                    .targets = {topology.region},
                    .others = {kEdge},
                    .lasting = Share(span, 1, 8, prng)});
  }
  return plan;
}

// The region that reads is far from the edge, then the one that writes. Both are far from each
// other meanwhile, so that what is read near is behind.
Plan LatenciesChange(const Topology& topology, absl::Duration span, Prng* prng) {
  const std::string &writes = topology.region, &reads = topology.others.front().region;
  const auto are_far = [&](const std::string& one, const std::string& other, absl::Duration at) {
    return Step{.at = at,
                .fault = Fault::kSlowLinks,
                .targets = {one},
                .others = {other},
                .lasting = span / 2,
                .delay = absl::Milliseconds(prng->Between(20, 60))};
  };
  Plan plan = {are_far(writes, reads, absl::ZeroDuration()),
               are_far(kEdge, reads, absl::ZeroDuration()), are_far(kEdge, writes, span / 2)};
  plan.front().lasting = span;
  plan.front().delay *= 5;
  return plan;
}

// The etcd is away from the edge, killed and paused, and between that, and in the first case
// meanwhile, users get other routes.
Plan RoutesChange(const Topology& topology, absl::Duration span, Prng* prng) {
  const std::string &writes = topology.region, &reads = topology.others.front().region;
  const std::vector<std::vector<std::string>> routes = {
      {reads}, {writes}, {writes, reads}, {reads, writes}};
  Plan plan = {{.fault = Fault::kPartition, .targets = {kEdge}, .others = {kEtcd}},
               {.at = span / 3, .fault = Fault::kKill, .targets = {kEtcd}},
               {.at = span * 2 / 3, .fault = Fault::kPause, .targets = {kEtcd}}};
  for (Step& step : plan) step.lasting = Share(span, 5, 20, prng);
  for (const int percent : {2, 4, 30, 60, 95}) {
    plan.push_back({.at = span * percent / 100,
                    .fault = Fault::kSetRoute,
                    .targets = routes[prng->Below(routes.size())]});
  }
  return plan;
}

}  // namespace

std::vector<Scenario> RegionScenarios() {
  return {
      {"region-promotion",
       "Two regions: the other one is promoted, and then the first one again.",
       ThereAndBack,
       kTwo,
       {.reads_go_on = true}},
      {"region-link",
       "Two regions: the link between them is stalled, reset and slow; commits continue.",
       LinkOfRegions,
       kTwo,
       {.reads_go_on = true}},
      {"region-zone",
       "Two regions: the following region loses a zone, and with it its mirror.",
       MirrorsZoneLost,
       kTwoWithReaders,
       {.reads_go_on = true}},
      {"region-failover",
       "Two regions: the writer dies and a reader takes its place; the other region follows it.",
       WriterKilled, kTwoWithReaders},
      {"region-lost",
       "Two regions: the primary is lost and the other one promoted by force; the lost one comes "
       "back and rejoins.",
       WritingRegionLost,
       kTwoWithReaders,
       {.reads_go_on = true}},
      {"edge-link",
       "An edge loses the nearest region, or it is slow: reads go to the other one.",
       LinkOfEdge,
       kBehindAnEdge,
       {.reads_go_on = true}},
      {"edge-writer-link",
       "The links of an edge to the primary region break again and again: nothing is executed "
       "twice.",
       LinksToWriterBreak, kBehindAnEdge},
      {"edge-distances",
       "The regions behind an edge change places: now one is near, now the other.",
       LatenciesChange,
       kBehindAnEdge,
       {.reads_go_on = true}},
      {"edge-promotion",
       "Behind an edge another region is promoted, and then the first one again; clients keep "
       "their connections.",
       ThereAndBack,
       kBehindAnEdge,
       {.reads_go_on = true}},
      {"edge-lost",
       "Behind an edge the primary region is lost and the other one promoted by force; clients "
       "keep their connections, and write again.",
       WritingRegionLost, kBehindAnEdge},
      {"edge-routes",
       "Users of an edge get other routes, while its etcd is cut off, killed, paused and "
       "compacted.",
       RoutesChange,
       kBehindAnEdge,
       {.reads_go_on = true}},
      {"edge-pair-failover",
       "Behind two edges the writer is paused, and a reader takes its place: every read at either "
       "edge sees all acknowledged commits.",
       WriterPaused, kBehindTwoEdges},
      {"edge-pair-promotion",
       "Behind two edges another region is promoted, and then the first one again: every read at "
       "either edge sees all acknowledged commits.",
       ThereAndBack, kBehindTwoEdges},
  };
}

}  // namespace sextant::fault
