// FaultEdge: an edge in front of regions, whose clients keep their connections, and the etcd that
// has its routes. The etcd is harmed, the edge must not end.
#pragma once

#include <functional>
#include <memory>
#include <nlohmann/json_fwd.hpp>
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
  // Makes its folder; starts nothing.
  static absl::StatusOr<std::unique_ptr<FaultEdge>> Make(std::string directory);
  ~FaultEdge() override { EndServers(); }

  // Where clients find it.
  const std::string& mysql() const { return addresses_[0]; }
  const std::string& http() const { return addresses_[1]; }
  const std::string& metrics() const { return addresses_[3]; }
  // Both as ends of links to regions and to each other.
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
  // Until the edge has what the etcd has, and hears every region.
  absl::Status AwaitWhole(absl::Duration timeout);

 private:
  explicit FaultEdge(std::string directory) : directory_(std::move(directory)) {}
  std::vector<Server> Servers() const override;
  absl::Status StartEtcd();
  // All users read from these from now on. The etcd keeps no older change: who has missed one must
  // read the whole.
  absl::Status SetRoute(const std::vector<std::string>& regions);
  std::string WhatIsMissing() const;
  nlohmann::json Status() const;  // null: it does not answer

  const std::string directory_;
  std::vector<std::string> addresses_;  // MySQL, HTTP, gRPC, metrics; the etcd's two
  std::vector<std::string> route_;
  cli::ProcessId edge_, etcd_;
};

}  // namespace sextant::fault
