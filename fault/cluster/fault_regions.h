// FaultRegions: two regions of one database, each a cluster of its own, and a distance between
// them.
//
// One writes, the other keeps its log. Steps name nodes by region and node, "us/az1-a", and regions
// by their names alone. A clients' request goes to any of them. Methods of one thread at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "fault/cluster/fault_cluster.h"
#include "fault/cluster/fault_edge.h"
#include "local-cluster/latencies.h"

namespace sextant::fault {

class FaultRegions final : public Stage {
 public:
  // Makes the folders and the links; starts nothing. `options`: of each region.
  static absl::StatusOr<std::unique_ptr<FaultRegions>> Make(const FaultClusterOptions& options);

  absl::Status StartAll(absl::Duration patience) override;
  size_t EndAll() override;
  Topology topology() const override;
  std::vector<cli::ClusterState> states() const override;
  std::string LeaderEndpoint() const override { return writing_->LeaderEndpoint(); }
  const FaultEdge* edge() const override { return edge_.get(); }

  absl::Status Inflict(const Step& step) override;
  absl::Status Mend(const Step& step) override;
  std::optional<HistoryCut> TakeCut() override { return std::exchange(cut_, std::nullopt); }

  // Also: the region that reads has what the other one has.
  absl::Status AwaitWhole(absl::Duration timeout, bool idle) override;
  bool HasCollected() const override { return writing_->HasCollected(); }
  std::vector<std::string> UnexpectedEnds() override;
  absl::StatusOr<std::vector<std::string>> CompareCopies() const override;

 private:
  explicit FaultRegions(std::string directory) : directory_(std::move(directory)) {}
  absl::Status MakeLinks();
  const cli::Region* FindPlace(const std::string& name) const;  // null: it is none's name
  std::string Reach(const std::string& from, const cli::Region& to,
                    const cli::NodeState& node) const {
    return latencies_.Route(from, to.name, node.name, node.listen);
  }
  // Between places; `fault` comes on top of their distance.
  absl::Status SetLinks(const Step& step, const LinkFault& fault);
  absl::Status Promote(const std::string& region, bool is_forced);
  // Lets each region do its part of a step that names nodes.
  absl::Status ForEach(const Step& step, absl::Status (Stage::*act)(const Step&));
  FaultCluster* Find(const std::string& region) const;
  std::string WhatIsMissing() const;

  const std::string directory_;
  std::unique_ptr<Relay> relay_;  // outlives the nodes
  cli::Latencies latencies_;
  std::vector<std::unique_ptr<FaultCluster>> regions_;
  FaultCluster* writing_ = nullptr;
  std::unique_ptr<FaultEdge> edge_;  // null: there is none
  std::vector<cli::Region> places_;  // all between which there are links
  std::optional<HistoryCut> cut_;
};

}  // namespace sextant::fault
