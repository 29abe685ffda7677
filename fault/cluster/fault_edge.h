// FaultEdge: the edges in front of regions, whose clients keep their connections, and the etcd that
// has their routes. The etcd is harmed, an edge must not end. The edges share their links.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fault/cluster/harness.h"
#include "fault/scenario/scenario.h"
#include "local-cluster/regions.h"

namespace sextant::fault {

class FaultEdge final : public Harness {
 public:
  // Whether there is an etcd on this machine.
  static bool CanStart();
  // Makes its folder; starts nothing. There are two edges with the default settings, unless
  // `reads_near`. Then there is one, because only its own clients are promised their writes.
  static absl::StatusOr<std::unique_ptr<FaultEdge>> Make(std::string directory, bool reads_near);
  ~FaultEdge() override { EndServers(); }

  struct Edge {
    std::string name;
    std::string mysql, http, listen, metrics;
    cli::ProcessId process;
  };
  const std::vector<Edge>& edges() const { return edges_; }
  const std::string& metrics() const { return edges_.front().metrics; }
  // The edges and the etcd as ends of links to regions and to each other.
  std::vector<cli::Region> places() const;

  // `reach`: where the edge finds a node of a place.
  using Reach = std::function<std::string(const cli::Region& place, const cli::NodeState& node)>;
  // The nearest region first.
  absl::Status Start(const std::vector<cli::Region>& regions, const Reach& reach);

  // Steps whose targets are the etcd, or regions of a route.
  absl::Status Inflict(const Step& step);
  absl::Status Mend(const Step& step);

  // Until another region goes before this one, which is further away now.
  absl::Status AwaitFurther(const std::string& region);
  // Until each edge has what the etcd has, and hears every region.
  absl::Status AwaitWhole(absl::Duration timeout);

 private:
  FaultEdge(std::string directory, bool reads_near)
      : directory_(std::move(directory)), reads_near_(reads_near) {}
  std::vector<Server> Servers() const override;
  absl::Status StartEtcd();
  // All users read from these from now on. The etcd keeps no older change: who has missed one must
  // read the whole.
  absl::Status SetRoute(const std::vector<std::string>& regions);
  std::string WhatIsMissing(const Edge& edge) const;

  const std::string directory_;
  const bool reads_near_;
  std::vector<Edge> edges_;
  std::vector<std::string> etcd_addresses_;
  std::vector<std::string> route_;
  cli::ProcessId etcd_;
};

}  // namespace sextant::fault
