// The plan that draws the state of every server and link, and leaves one way to commit.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/quorum/quorum.h"
#include "fault/scenario/catalogue.h"
#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

void HarmMembers(const std::vector<std::string>& members, Prng* prng, Plan* plan) {
  const std::vector faults = {Fault::kFillDisk, Fault::kHangDisk, Fault::kKill, Fault::kStopThread};
  for (const std::string& member : members) {
    if (prng->OneIn(3)) continue;
    const Fault fault = faults[prng->Below(faults.size())];
    plan->push_back({.fault = fault,
                     .targets = {member},
                     .left = 16 << 20,
                     .thread = fault == Fault::kStopThread ? kChannelThread : ""});
  }
}

// Each link from `node` to `others` is up, slow, down or one-way. Those to `needed` are up or slow.
void HarmLinks(const std::string& node, const std::vector<std::string>& others,
               const std::vector<std::string>& needed, absl::Duration delay, Prng* prng,
               Plan* plan) {
  Plan steps = {{.fault = Fault::kSlowLinks, .targets = {node}, .delay = delay},
                {.fault = Fault::kPartition, .targets = {node}},
                {.fault = Fault::kPartitionOneWay, .targets = {node}}};
  for (const std::string& other : others) {
    const size_t kind = prng->Below(steps.size() + 2);
    const bool is_allowed =
        kind == 0 ? delay > absl::ZeroDuration() : std::ranges::count(needed, other) == 0;
    if (kind < steps.size() && is_allowed) steps[kind].others.push_back(other);
  }
  for (Step& step : steps) {
    if (!step.others.empty()) plan->push_back(std::move(step));
  }
}

}  // namespace

Plan DrawnWorld(const Topology& topology, absl::Duration span, Prng* prng) {
  std::vector<std::string> others = PickSome(topology.StorageNodes(), quorum::kMembers, prng);
  const std::vector<std::string> good(others.begin(), others.begin() + quorum::kWriteQuorum);
  const std::string& survivor = PickOf(topology.readers, prng);
  const absl::Duration delay = absl::Milliseconds(prng->OneIn(2) ? 0 : prng->Between(20, 500));
  Plan plan;
  HarmMembers({others.begin() + quorum::kWriteQuorum, others.end()}, prng, &plan);
  for (const std::string& reader : topology.readers) {
    HarmLinks(reader, others, reader == survivor ? good : std::vector<std::string>(), delay, prng,
              &plan);
    others.push_back(reader);
  }
  HarmLinks(topology.writer, others, {}, delay, prng, &plan);
  const uint64_t fate = prng->Below(4);
  if (fate == 0) plan.push_back({.fault = Fault::kKill, .targets = {topology.writer}});
  if (fate == 1)
    plan.push_back({.fault = Fault::kStopThread,
                    .targets = {topology.writer},
                    .seed = prng->Next(),
                    .thread = kChannelThread});
  for (Step& step : plan) step.lasting = span;
  return plan;
}

}  // namespace sextant::fault
