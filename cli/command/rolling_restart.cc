// See rolling_restart.h.
#include "cli/command/rolling_restart.h"

#include <cstdlib>
#include <iostream>
#include <optional>
#include <utility>
#include <vector>

#include "cli/command/cluster_start.h"
#include "cli/command/downgrade_check.h"
#include "client/admin/compute_client.h"
#include "client/admin/member_health.h"
#include "client/admin/status_client.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"
#include "local-cluster/databases.h"
#include "local-cluster/programs.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kRestartPoll = absl::Milliseconds(20);

// A node keeps the settings of its environment, unless this command's environment has others.
absl::StatusOr<std::vector<std::string>> KeptSettings(const NodeState& node) {
  ASSIGN_OR_RETURN(const Environment settings, SettingsOf(node));
  std::vector<std::string> kept;
  for (const auto& [name, value] : settings) {
    if (std::getenv(name.c_str()) == nullptr) kept.push_back(Text(name, "=", value));
  }
  return kept;
}

}  // namespace

absl::Status RollingRestart::Run() {
  const std::vector<NodeState>& nodes = cluster_.state().nodes;
  for (const NodeState& node : nodes) {
    if (!node.is_compute() && cluster_.state().Owns(node)) RETURN_IF_ERROR(Restart(node));
  }
  ASSIGN_OR_RETURN(const WriterAnswer leader,
                   AwaitLeader(cluster_.state().ComputeAddresses(), timeout_));
  for (const NodeState& node : nodes) {
    if (node.is_compute() && node.listen != leader.address) RETURN_IF_ERROR(Restart(node));
  }
  if (rpc::RoleOf(leader.status) == RoleKind::kWriter)
    RETURN_IF_ERROR(PromoteReader(RoleKind::kWriter));
  for (const NodeState& node : nodes) {
    if (node.listen != leader.address) continue;
    RETURN_IF_ERROR(Restart(node, /*is_mirror=*/rpc::RoleOf(leader.status) == RoleKind::kMirror));
  }
  const std::optional<NodeState>& edge = cluster_.state().edge;
  return edge.has_value() ? Restart(*edge) : absl::OkStatus();
}

absl::Status RollingRestart::Restart(const NodeState& node, bool is_mirror) {
  if (StateOf(node.process) != ProcessState::kRunning) return absl::OkStatus();
  const absl::Status status = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const std::vector<std::string> settings, KeptSettings(node));
    cluster_.Stop({node.name}, grace_);
    // Not before the stop: a new mirror does not fence the old one, as a new writer does.
    const absl::Status replaced = is_mirror ? PromoteReader(RoleKind::kMirror) : absl::OkStatus();
    RETURN_IF_ERROR(StartAgain(node, settings));
    RETURN_IF_ERROR(replaced);
    RETURN_IF_ERROR(WaitForComputeNodes(&cluster_, {node.name}, Deadline()));
    RETURN_IF_ERROR(AwaitHealthy().status());
    return node.zone.empty() ? absl::OkStatus() : AwaitNamedDatabases();
  }();
  return ErrorAbout(
      Text("the upgrade stopped at ", node.name, ", the nodes after it run the old programs"),
      status);
}

// A node that is down would keep the command from continuing, and from going back.
absl::Status RollingRestart::StartAgain(const NodeState& node,
                                        const std::vector<std::string>& settings) {
  absl::Status started = cluster_.Start({node.name}, "", timeout_, {}, settings).status();
  if (!RefusesJournal(View(started.message()))) return started;
  RETURN_IF_ERROR(cluster_.StartAsBefore(node.name, timeout_, settings));
  return absl::FailedPreconditionError(
      "it did not empty its journal when it stopped, and runs its previous programs again: wait "
      "until its log is collected, raise --timeout-ms, or free space on its disk");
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

absl::Status RollingRestart::AwaitNamedDatabases() const {
  ASSIGN_OR_RETURN(const std::vector<DatabaseFolder> databases, LoadDatabases(cluster_.dir()));
  for (const DatabaseFolder& database : databases) {
    if (!database.runs()) continue;
    RETURN_IF_ERROR(ErrorAbout(
        database.name, cli::AwaitHealthy(database.state.ComputeAddresses(), timeout_).status()));
  }
  return absl::OkStatus();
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
  const auto answers = admin::AskComputeNodes(addresses);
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
  RETURN_IF_ERROR(
      admin::Promote(addresses[*next], /*is_forced=*/false, admin::kControlTimeout).status());
  return admin::WaitUntilLeads(addresses[*next], NameOf(role), absl::Now() + timeout);
}

}  // namespace sextant::cli
