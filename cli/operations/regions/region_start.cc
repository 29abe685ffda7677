// See region_start.h.
#include "cli/operations/regions/region_start.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

#include "cli/operations/cluster/cluster_start.h"
#include "cli/operations/regions/region_relay.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "local-cluster/latencies.h"
#include "local-cluster/regions.h"

namespace sextant::cli {
namespace {

absl::Status CheckNames(const std::vector<std::string>& names) {
  std::set<std::string> seen;
  for (const std::string& name : names) {
    RETURN_IF_ERROR(CheckRegionName(name));
    if (!seen.insert(name).second) {
      return absl::InvalidArgumentError(Text("region ", name, " is named twice"));
    }
  }
  return absl::OkStatus();
}

// All regions have TLS or none has. Returns whether they will have it.
absl::StatusOr<bool> ChooseSecurity(const std::string& dir, const std::vector<Region>& regions,
                                    bool is_requested) {
  const auto is_secure = [](const Region& region) { return region.state.is_secure; };
  if (!is_requested && std::ranges::none_of(regions, is_secure)) return false;
  for (const Region& region : regions) {
    if (region.state.is_secure || region.state.is_stopped()) continue;
    return absl::FailedPreconditionError(
        Text("region ", region.name, " runs without TLS, and regions with TLS could not reach it: ",
             "`sextant cluster down --dir ", dir, "` first"));
  }
  return true;
}

// A running node keeps the addresses that it was started with.
void WarnOfOldRoutes(const std::vector<Region>& before, const Latencies& old_distances,
                     const Latencies& latencies, const LocalCluster::Progress& progress) {
  for (const Region& region : before) {
    const auto is_new = [&](const auto& entry) {
      const auto& [a, b] = entry.first;
      return (a == region.name || b == region.name) && entry.second > absl::ZeroDuration() &&
             old_distances.Between(a, b) == absl::ZeroDuration();
    };
    if (region.state.is_stopped() || std::ranges::none_of(latencies.round_trips, is_new)) continue;
    progress(Text("warning: region ", region.name,
                  " is running: a new latency applies to its requests after its nodes restart"));
  }
}

std::string FolderOfRegions(const std::string& region_dir) {
  return std::filesystem::absolute(region_dir + "/..").lexically_normal().string();
}

}  // namespace

absl::Status EnsureRelayFor(LocalCluster* cluster) {
  if (cluster->state().region.empty()) {
    RETURN_IF_ERROR(cluster->EnsureOwnAddresses());
    return EnsureRelay(cluster->dir());
  }
  const std::string dir = FolderOfRegions(cluster->dir());
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(dir));
  // The other regions of a copied folder still have the original's addresses.
  for (const Region& region : regions) {
    if (!region.state.is_copy || region.name == cluster->state().region) continue;
    ASSIGN_OR_RETURN(LocalCluster copy, LocalCluster::Open(region.dir));
    RETURN_IF_ERROR(copy.EnsureOwnAddresses());
  }
  RETURN_IF_ERROR(cluster->EnsureOwnAddresses());
  return EnsureRelay(dir);
}

absl::Status CheckMayBecomeSecure(const std::string& dir) {
  const absl::StatusOr<ClusterState> state = LoadState(dir);
  if (!state.ok() || state->region.empty() || state->is_secure) return absl::OkStatus();
  const std::string world = FolderOfRegions(dir);
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(world));
  if (regions.size() < 2) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("either all regions or none must use TLS: run `sextant cluster up --secure --dir ",
           world, "`"));
}

absl::Status StartRegions(const std::string& dir, const std::vector<std::string>& names,
                          const std::vector<std::string>& latencies,
                          const RequestedSettings& settings, const std::string& log_level,
                          bool no_wait, run::Deadline deadline,
                          const LocalCluster::Progress& progress) {
  RETURN_IF_ERROR(CheckNames(names));
  ASSIGN_OR_RETURN(const std::vector<Region> before, LoadRegions(dir));
  ASSIGN_OR_RETURN(const bool is_secure, ChooseSecurity(dir, before, settings.is_secure));
  std::vector<std::string> all;
  for (const Region& region : before) all.push_back(region.name);
  for (const std::string& name : names) {
    if (std::ranges::find(all, name) == all.end()) all.push_back(name);
  }
  // All have their addresses before any is started: each is told of the others.
  std::vector<LocalCluster> clusters;
  for (const std::string& name : all) {
    RequestedSettings requested = settings;
    requested.region = name;
    requested.is_secure = is_secure;
    requested.makes_volume = before.empty() && clusters.empty();
    const std::string folder = (std::filesystem::path(dir) / name).string();
    ASSIGN_OR_RETURN(
        LocalCluster cluster,
        LocalCluster::OpenOrCreate(folder, requested, [progress, name](const auto& line) {
          progress(Text(name, ": ", line));
        }));
    RETURN_IF_ERROR(cluster.EnsureOwnAddresses());
    clusters.push_back(std::move(cluster));
  }
  if (!latencies.empty()) {
    ASSIGN_OR_RETURN(const Latencies old, LoadLatencies(dir));
    Latencies wanted = old;
    for (const std::string& text : latencies) {
      RETURN_IF_ERROR(AddLatency(text, all, &wanted));
    }
    if (wanted.round_trips != old.round_trips) {
      WarnOfOldRoutes(before, old, wanted, progress);
      StopRelay(dir);  // one that knows the new latencies takes its place
      RETURN_IF_ERROR(SaveLatencies(dir, wanted));
    }
  }
  RETURN_IF_ERROR(EnsureRelay(dir));
  RETURN_IF_ERROR(SpeakTo(clusters.front().dir(), clusters.front().state()));
  absl::Status replaced;  // such a region keeps no other one from starting
  for (LocalCluster& cluster : clusters) {
    const absl::Status started = StartAll(&cluster, log_level, no_wait, deadline);
    if (!absl::IsFailedPrecondition(started)) RETURN_IF_ERROR(started);
    replaced.Update(started);
  }
  return replaced;
}

absl::StatusOr<std::vector<NodeOutcome>> StopRegions(const std::string& dir, absl::Duration grace,
                                                     const LocalCluster::Progress& progress) {
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(dir));
  std::vector<NodeOutcome> outcomes;
  for (const Region& region : regions) {
    ASSIGN_OR_RETURN(LocalCluster cluster, LocalCluster::Open(region.dir, progress));
    ASSIGN_OR_RETURN(const std::vector<std::string> names,
                     ResolveTargets(cluster.state(), {"all"}));
    for (NodeOutcome& outcome : cluster.Stop(names, grace)) {
      outcome.node = Text(region.name, " ", outcome.node);
      outcomes.push_back(std::move(outcome));
    }
  }
  StopRelay(dir);
  return outcomes;
}

}  // namespace sextant::cli
