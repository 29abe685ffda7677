// See fencing_edge.h.
#include "tests/simulation/fencing/fencing_edge.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/node_report.h"

namespace sextant::simulation {

FencingEdge::FencingEdge(Sim* sim, Network* network, const EdgePlan& plan, FencingChecker* checker,
                         std::vector<RegionNode*> nodes)
    : sim_(*sim),
      network_(*network),
      plan_(plan),
      checker_(*checker),
      nodes_(std::move(nodes)),
      process_(sim_.AddProcess()) {
  for (size_t region = 0; region < kFencedRegions; ++region) {
    std::vector<std::string> addresses;
    for (size_t i = 0; i < nodes_.size(); ++i) {
      if (nodes_[i]->region() == region) addresses.push_back(Text(i));
    }
    books_.emplace_back(addresses);
    router_.AddRegion(kRegionNames[region]);
  }
  router_.SetRoute(edge::kEverybody, {.regions = {kRegionNames.begin(), kRegionNames.end()}});
}

void FencingEdge::Start() {
  sim_.loop.Start(process_);
  for (size_t region = 0; region < kFencedRegions; ++region) Measure(region);
  Query();
}

void FencingEdge::Measure(size_t region) {
  struct Round {
    int unheard = 0;
    VolumeEpoch highest;
  };
  const auto round = std::make_shared<Round>();
  const Instant asked_at = sim_.loop.now();
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (nodes_[i]->region() != region) continue;
    ++round->unheard;
    network_.Call<v1::ComputeStatus>(
        process_, nodes_[i]->process(), plan_.patience,
        [node = nodes_[i]](const auto& answer) { answer(node->Status()); },
        [this, region, i, round, asked_at](const absl::StatusOr<v1::ComputeStatus>& status) {
          const v1::ComputeStatus said = status.value_or(v1::ComputeStatus());
          books_[region].Heard(client::ReportOf({Text(i), status}), sim_.loop.now() - asked_at);
          round->highest = std::max(round->highest, VolumeEpoch(said.epoch()));
          if (--round->unheard > 0) return;
          floor_ = std::max(floor_, checker_.PromotionOf(round->highest));
          router_.Heard(kRegionNames[region], books_[region].EndRound());
          sim_.loop.After(plan_.interval, process_, [this, region] { Measure(region); });
        });
  }
}

void FencingEdge::Query() {
  sim_.loop.After(sim_.Between(absl::Milliseconds(2), absl::Milliseconds(30)), process_,
                  [this] { Query(); });
  const bool is_write = writes_ && sim_.rng.OneIn(2);
  const edge::Decision decision =
      router_.Choose({.needs_writer = is_write}, sim_.loop.LocalNow(process_));
  if (decision.kind != edge::Decision::kGo) {
    const auto is_passed_over = [](const auto& region) {
      return region.second.is_outdated && region.second.latency.has_value();
    };
    if (std::ranges::any_of(router_.regions(), is_passed_over)) {
      sim_.Count(Rare::kEdgeRefusedOlderClaim);
    }
    return;
  }
  const auto region = std::ranges::find(kRegionNames, decision.region) - kRegionNames.begin();
  const auto picked = books_[static_cast<size_t>(region)].Pick(is_write, &sim_.rng);
  if (!picked.has_value()) return router_.Refused(decision.region);
  RegionNode* const node = nodes_[std::stoul(picked->address)];
  network_.Call<VolumeEpoch>(
      process_, node->process(), 4 * plan_.patience,
      [node, is_write](const auto& answer) { is_write ? node->Write(answer) : node->Read(answer); },
      [this, is_write, floor = floor_](const absl::StatusOr<VolumeEpoch>& epoch) {
        if (!epoch.ok()) return;
        checker_.EdgeAnswered(floor, *epoch);
        if (is_write) wrote_in_ = *epoch;
      });
}

}  // namespace sextant::simulation
