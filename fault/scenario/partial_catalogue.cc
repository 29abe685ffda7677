// Scenarios in which a server fails halfway: its process runs, and its ports are open.
#include "fault/scenario/catalogue.h"

#include <utility>

#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

constexpr Needs kPreloaded{.readers = 1, .promotes = true, .fails_over = true, .preload = true};

// Each step gets an equal part of the span.
Plan InTurn(Plan plan, absl::Duration span) {
  const absl::Duration part = span / std::ssize(plan);
  for (size_t i = 0; i < plan.size(); ++i) {
    plan[i].at = part * static_cast<int>(i);
    plan[i].lasting = part;
  }
  return plan;
}

// First too few batches arrive, and then no acknowledgement.
Plan SilentConnections(const Topology& topology, absl::Duration span, Prng* prng) {
  return InTurn({{.fault = Fault::kSilenceChannels,
                  .targets = PickSome(topology.StorageNodes(), prng->Between(3, 6), prng)},
                 {.fault = Fault::kSilenceChannels, .targets = {topology.writer}}},
                span);
}

Plan HungDisks(const Topology& topology, absl::Duration span, Prng* prng) {
  Plan plan;
  for (const size_t count : {1, 2, 3}) {
    plan.push_back(
        {.fault = Fault::kHangDisk, .targets = PickSome(topology.StorageNodes(), count, prng)});
  }
  return InTurn(std::move(plan), span);
}

// The writer comes last, because it may lose its place.
Plan StoppedThreads(const Topology& topology, absl::Duration span, Prng* prng) {
  const std::vector<std::string> threads = {kChannelThread, "page-channel"};
  return InTurn({{.fault = Fault::kStopThread,
                  .targets = {PickOf(topology.StorageNodes(), prng)},
                  .thread = PickOf(threads, prng)},
                 {.fault = Fault::kStopThread,
                  .targets = {topology.writer},
                  .seed = prng->Next(),
                  .thread = kChannelThread}},
                span);
}

// The end of each step moves the clock the other way. The reader has to take over while it is
// behind.
Plan ClockSteps(const Topology& topology, absl::Duration span, Prng* prng) {
  const auto step = [&](const std::string& node, int sign) {
    return Step{.fault = Fault::kStepClock,
                .targets = {node},
                .delay = sign * absl::Minutes(prng->Between(5, 300))};
  };
  Plan plan = InTurn({step(PickOf(topology.StorageNodes(), prng), 1), step(topology.writer, 1),
                      step(topology.readers.front(), -1)},
                     span);
  const absl::Duration paused = span * 0.9;
  plan.push_back(
      {.at = paused, .fault = Fault::kPause, .targets = {topology.writer}, .lasting = span / 20});
  plan.push_back({.at = paused, .fault = Fault::kSucceed, .targets = topology.readers});
  return plan;
}

}  // namespace

std::vector<Scenario> PartialScenarios() {
  return {
      {"silent-connection",
       "Open redo and page channels carry nothing more, while new ones work: commits resume.",
       SilentConnections,
       kPreloaded,
       {.reads_go_on = true}},
      {"hung-disk",
       "The syncs of one, two and three nodes do not return: the status and an alert say so, and "
       "the writer stays.",
       HungDisks,
       kPreloaded,
       {.ends_or_shows = true, .writer_stays = true}},
      {"stopped-thread",
       "One thread of a storage node stops, and then one of the writer: the status says so.",
       StoppedThreads,
       kPreloaded,
       {.ends_or_shows = true}},
      {"clock-step",
       "The wall clock of one server after the other jumps forward and back: a reader still takes "
       "over.",
       ClockSteps,
       kPreloaded,
       {.ends_or_shows = true}},
  };
}

}  // namespace sextant::fault
