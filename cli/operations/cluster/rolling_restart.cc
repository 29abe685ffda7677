// See rolling_restart.h.
#include "cli/operations/cluster/rolling_restart.h"

#include <algorithm>
#include <iostream>
#include <optional>
#include <utility>
#include <vector>

#include "cli/operations/cluster/remote.h"
#include "cli/operations/cluster/warm_cache.h"
#include "client/admin/compute_client.h"
#include "client/admin/discovery.h"
#include "client/admin/member_health.h"
#include "client/admin/status_client.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kRestartPoll = absl::Milliseconds(20);
constexpr absl::Duration kCopiesPoll = absl::Seconds(1);

std::multimap<std::string, std::string> UnfinishedCopiesOf(
    const std::vector<v1::ComputeStatus>& leaders) {
  std::multimap<std::string, std::string> copies;
  for (const v1::ComputeStatus& leader : leaders) copies.merge(admin::UnfinishedCopies(leader));
  return copies;
}

std::vector<ClusterServer> ServersToRestart(const Cluster& cluster, fleet::ServerReport::Kind kind,
                                            const RestartOptions& options,
                                            const std::string& database = "") {
  std::vector<ClusterServer> servers = cluster.Servers(kind, database);
  std::erase_if(servers, [&options](const ClusterServer& server) {
    return options.only_outdated && !server.report.needs_restart();
  });
  return servers;
}

absl::Status RestartAndAwait(Cluster& cluster, const ClusterServer& server,
                             const RestartOptions& options, const std::string& database = "",
                             bool is_mirror = false) {
  const auto step = [&]() -> absl::Status {
    RETURN_IF_ERROR(cluster.Restart(server, is_mirror, options));
    if (server.report.kind() == fleet::ServerReport::EDGE) return absl::OkStatus();
    return cluster.AwaitHealthOf(database, options.timeout);
  };
  return cluster.ExplainStopAt(server, step());
}

absl::Status RestartStorageNodes(Cluster& cluster, const RestartOptions& options) {
  std::vector<ClusterServer> nodes =
      ServersToRestart(cluster, fleet::ServerReport::STORAGE, options);
  absl::StatusOr<size_t> next = AwaitTurn(cluster, EachAlone(nodes), options.timeout);
  RETURN_IF_ERROR(next.status());
  while (!nodes.empty()) {
    const ClusterServer node = nodes[*next];
    nodes.erase(nodes.begin() + static_cast<ptrdiff_t>(*next));
    const absl::Status restarted = cluster.Restart(node, /*is_mirror=*/false, options);
    next = restarted.ok() ? AwaitTurn(cluster, EachAlone(nodes), options.timeout) : restarted;
    RETURN_IF_ERROR(cluster.ExplainStopAt(node, next.status()));
  }
  return absl::OkStatus();
}

absl::Status RestartComputeNodes(Cluster& cluster, const std::string& database,
                                 const RestartOptions& options) {
  ASSIGN_OR_RETURN(const WriterAnswer leader, cluster.AwaitLeaderOf(database, options.timeout));
  std::vector<ClusterServer> nodes =
      ServersToRestart(cluster, fleet::ServerReport::COMPUTE, options, database);
  const auto follows = [&leader](const ClusterServer& node) {
    return node.report.listen() != leader.address;
  };
  std::stable_partition(nodes.begin(), nodes.end(), follows);
  for (const ClusterServer& node : nodes) {
    const std::optional<RoleKind> role = follows(node) ? std::nullopt : rpc::RoleOf(leader.status);
    // A new mirror does not fence the old one, so a reader replaces it only when it has stopped.
    if (role == RoleKind::kWriter) {
      RETURN_IF_ERROR(cluster.ReplaceWriterOf(database, options.timeout));
    }
    RETURN_IF_ERROR(RestartAndAwait(cluster, node, options, database, role == RoleKind::kMirror));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RestartServersInTurn(Cluster& cluster, const RestartOptions& options) {
  RETURN_IF_ERROR(RestartStorageNodes(cluster, options));
  for (const std::string& database : cluster.DatabasesToRestart()) {
    const absl::Status restarted = RestartComputeNodes(cluster, database, options);
    RETURN_IF_ERROR(database.empty() ? restarted : ErrorAbout(database, restarted));
  }
  for (const auto& edge : ServersToRestart(cluster, fleet::ServerReport::EDGE, options)) {
    RETURN_IF_ERROR(RestartAndAwait(cluster, edge, options));
  }
  return absl::OkStatus();
}

std::vector<RestartUnit> EachAlone(const std::vector<ClusterServer>& servers) {
  std::vector<RestartUnit> units;
  units.reserve(servers.size());
  for (const ClusterServer& server : servers) units.push_back({server.report.name()});
  return units;
}

absl::StatusOr<size_t> AwaitTurn(Cluster& cluster, const std::vector<RestartUnit>& pending,
                                 absl::Duration timeout) {
  const fleet::Progress progress = ReportWaits();
  for (Instant deadline = run::Now() + timeout;;) {
    const std::vector<v1::ComputeStatus> leaders = cluster.LeadersUnderController();
    for (const auto& copy : UnfinishedCopiesOf(leaders)) {
      const auto unit = std::ranges::find_if(
          pending, [&](const auto& each) { return each.contains(copy.first); });
      if (unit != pending.end()) {
        const auto spares = [&](const auto& leader) { return admin::CanSpare(leader, *unit); };
        if (std::ranges::all_of(leaders, spares))
          return static_cast<size_t>(unit - pending.begin());
      } else if (ParseMemberState(copy.second) == MemberState::kBehind) {
        // The writer would call the member stalled if its copy did not advance.
        deadline = run::Now() + timeout;
        progress(Text(copy.first, " is making a new copy: `sextant fleet status` shows how far"));
      }
    }
    const absl::Status health = cluster.AwaitAllHealthy(std::min(timeout, kCopiesPoll));
    if (health.ok()) return size_t{0};
    if (!absl::IsUnavailable(health) || run::Now() >= deadline) return health;
  }
}

absl::StatusOr<WriterAnswer> AwaitLeader(const std::vector<std::string>& addresses,
                                         absl::Duration timeout) {
  std::string seen = "no node is the leader";
  for (run::Poll poll(timeout, kRestartPoll); poll.Next();) {
    std::vector<ComputeNodeAnswer> answers = admin::AskEach(addresses);
    ComputeNodeAnswer& answer = answers[admin::FindWriter(answers)];
    if (answer.status.ok()) {
      const v1::ComputeStatus& status = *answer.status;
      if (rpc::IsOpen(status)) return WriterAnswer{answer.address, *std::move(answer.status)};
      seen = Text(status.node(), " is ", status.role(), ", ", status.phase(),
                  status.detail().empty() ? "" : ": ", status.detail());
    }
  }
  return absl::UnavailableError(seen);
}

absl::StatusOr<WriterAnswer> AwaitHealthy(const std::vector<std::string>& addresses,
                                          absl::Duration timeout) {
  std::string missing;
  for (run::Poll poll(timeout, kRestartPoll); poll.Next();) {
    ASSIGN_OR_RETURN(WriterAnswer leader, AwaitLeader(addresses, timeout));
    missing = admin::WhatMembersLack(leader.status, /*is_idle=*/false);
    if (missing.empty()) return leader;
  }
  return absl::UnavailableError(Text("not every storage node has caught up: ", missing));
}

// In a following region, a promoted reader finds that its segments hold another region's log, and
// becomes the mirror.
absl::Status PromoteReader(const std::vector<std::string>& addresses, RoleKind role,
                           absl::Duration timeout) {
  const auto answers = admin::StatusesOf(admin::AskEachWhileLate(addresses));
  for (const absl::StatusOr<v1::ComputeStatus>& answer : answers) {
    // A reader has already replaced the stopped mirror.
    if (role == RoleKind::kMirror && answer.ok() && rpc::RoleOf(*answer) == role)
      return absl::OkStatus();
  }
  const std::optional<size_t> next = admin::MostAdvanced(answers);
  if (!next.has_value()) {
    std::cerr << "there is no reader: no query is served while the " << NameOf(role)
              << " is restarted\n";
    return absl::OkStatus();
  }
  AwaitWarmCache(addresses[*next], timeout / 2);
  RETURN_IF_ERROR(
      admin::Promote(addresses[*next], /*is_forced=*/false, admin::kControlTimeout).status());
  return admin::WaitUntilLeads(addresses[*next], NameOf(role), absl::Now() + timeout);
}

}  // namespace sextant::cli
