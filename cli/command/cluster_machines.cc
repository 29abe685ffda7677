// See cluster_machines.h.
#include "cli/command/cluster_machines.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <utility>

#include "absl/time/clock.h"
#include "agent/core/records.h"
#include "agent/local/machine_processes.h"
#include "cli/command/certificate_command.h"
#include "cli/command/set_up_command.h"
#include "cli/operations/cluster/locked_cluster.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/databases/shard_access.h"
#include "common/auth/certificate.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/tls.h"
#include "local-cluster/accounts.h"
#include "local-cluster/local_edge.h"
#include "local-cluster/security.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kMachinesLockPatience = absl::Seconds(30);

// Nothing is touched if the request is refused.
absl::Status PrepareMachinesFolder(const std::string& dir, const RequestedSettings& requested) {
  ASSIGN_OR_RETURN(const Binaries binaries, FindBinaries());
  if (requested.has_edge.value_or(false)) RETURN_IF_ERROR(CheckEdgeProgram(binaries));
  if (HasMachineList(dir)) return absl::OkStatus();
  if (std::error_code unreadable; std::filesystem::exists(StatePath(dir), unreadable)) {
    return absl::InvalidArgumentError(Text("the cluster in ", dir,
                                           " was made without --machines: leave the flag out, or "
                                           "name another folder with --dir"));
  }
  RETURN_IF_ERROR(NewSettings(requested).status());
  RETURN_IF_ERROR(PrepareFolder(dir).status());
  return CheckRoom(dir);
}

absl::Status CheckRequestFits(const MachineList& list, const MachinesRequest& request) {
  const RequestedSettings& wanted = request.settings;
  RETURN_IF_ERROR(CheckSettings(list.settings, wanted, list.dir));
  if (wanted.is_secure && !list.is_secure) {
    return absl::InvalidArgumentError(
        Text("the machines in ", list.dir,
             " were made without --secure: leave the flag out, or name another folder with --dir"));
  }
  if (request.count.value_or(kMostLocalMachines) < list.machines.size()) {
    return absl::InvalidArgumentError(
        Text("the cluster in ", list.dir, " has machines up to ", list.machines.back().name,
             ": leave --machines out. `sextant node remove` removes a machine"));
  }
  const bool changes_edges = wanted.has_edge.value_or(list.has_edges) != list.has_edges;
  if (!changes_edges || ProcessesOfMachines(list.dir).empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "machines get or lose their edges only when they start: run `sextant cluster down` first");
}

absl::StatusOr<MachineList> RecordRequest(const std::string& dir, const MachinesRequest& request) {
  MachineList list{.dir = AbsoluteFolderPath(dir).string(),
                   .is_secure = request.settings.is_secure};
  if (HasMachineList(dir)) {
    ASSIGN_OR_RETURN(list, LoadMachineList(dir));
    RETURN_IF_ERROR(CheckRequestFits(list, request));
  } else {
    ASSIGN_OR_RETURN(list.settings, NewSettings(request.settings));
    if (!list.is_secure) RETURN_IF_ERROR(CloseToOtherAccounts(list.dir));
  }
  if (request.settings.is_insecure) {
    const bool runs = !ProcessesOfMachines(list.dir).empty();
    RETURN_IF_ERROR(OpenToOtherAccounts(list.dir, list.is_secure, runs));
  }
  list.has_edges = request.settings.has_edge.value_or(list.has_edges);
  RETURN_IF_ERROR(AddMachines(request.count.value_or(kFewestLocalMachines), &list));
  RETURN_IF_ERROR(SaveMachineList(list));
  return list;
}

// A machine needs a token whenever its folder is new, or its certificate has expired.
absl::Status PrepareTls(const MachineList& list) {
  if (!list.is_secure) return rpc::UseTls({});
  file::RestrictToOwner(list.dir);
  RETURN_IF_ERROR(auth::MakeAuthority(list.tls_folder()));
  RETURN_IF_ERROR(WriteToken(list.tls_folder(), absl::Hours(24)));
  const std::string own = OperatorPath(list.dir);
  return rpc::UseTls({.cert = own, .key = own, .ca = AuthorityPath(list.dir)});
}

absl::Status WhatMachineLacks(const fleet::RemoteCluster& cluster, const std::string& name) {
  const fleet::MachineReport* const report = fleet::FindNamed(cluster.machines(), name);
  const fleet::MachineRecord* const record = fleet::FindMachine(cluster.catalog(), name);
  const bool has_catalog = cluster.catalog().stamp().version() > 0;
  if (report == nullptr || !fleet::IsLive(*report) ||
      (has_catalog && (record == nullptr || record->id() != report->id()))) {
    return absl::UnavailableError(Text("waiting for ", name, " to join"));
  }
  const bool has_main = fleet::FindDatabase(cluster.catalog(), kMainDatabase) != nullptr;
  for (const fleet::ServerReport& server : report->servers()) {
    if (server.state() == fleet::ServerReport::SERVING) continue;
    if (server.kind() == fleet::ServerReport::EDGE && !has_main) continue;
    return NotServingYet(Text(server.name(), " on ", name), server);
  }
  return absl::OkStatus();
}

// `cluster init` would begin with the first machines that suffice, and not wait for new ones.
absl::Status AwaitLocalMachines(const MachineList& list, const LocalMachines& machines,
                                run::Deadline deadline) {
  v1::KnownCluster known;
  for (const LocalMachine& machine : machines) known.add_join(machine.listen);
  fleet::RemoteCluster cluster(std::move(known), /*dir=*/"");
  // Another agent may still have the report from before a machine was killed.
  cluster.Refresh(fleet::RemoteCluster::Wait::kAll).IgnoreError();
  const auto check = [&]() -> absl::Status {
    const std::vector<MachineProcess> running = ProcessesOfMachines(list.dir);
    for (const LocalMachine& machine : machines) {
      if (FindProcess(running, machine.name, kAgentName).pid == 0) {
        return absl::AbortedError(Text("the agent of ", machine.name, " ended. ",
                                       EndOfLog(list.FolderOf(machine), kAgentName)));
      }
      RETURN_IF_ERROR(WhatMachineLacks(cluster, machine.name));
    }
    return absl::OkStatus();
  };
  return cluster.Await(deadline, check, ReportWaits());
}

NodeOutcomes StartAndAwait(const MachineList& list, const LocalMachines& machines,
                           const MachinesRequest& request) {
  RETURN_IF_ERROR(PrepareTls(list));
  ASSIGN_OR_RETURN(std::vector<NodeOutcome> outcomes,
                   StartAgents(list, machines, request.log_level, request.deadline));
  if (request.waits && std::ranges::all_of(outcomes, &NodeOutcome::is_ok)) {
    RETURN_IF_ERROR(AwaitLocalMachines(list, machines, request.deadline));
  }
  return outcomes;
}

absl::Status StartAndInit(const GlobalOptions& options, const MachineList& list,
                          const MachinesRequest& request) {
  ASSIGN_OR_RETURN(const std::vector<NodeOutcome> outcomes,
                   StartAndAwait(list, list.members(), request));
  for (const NodeOutcome& outcome : outcomes) {
    if (!outcome.is_ok) return absl::FailedPreconditionError(Text(outcome.node, " ", outcome.did));
  }
  const ClusterSettings& settings = list.settings;
  return InitCluster(
      options,
      {.join = AgentAddressesOf(list.members()),
       .folder = list.tls_folder(),
       .is_insecure = !list.is_secure,
       .main = {.name = kMainDatabase,
                .readers = settings.readers,
                .read_only_readers = settings.read_only_readers,
                .page_bytes = settings.page_bytes,
                .segment_bytes = settings.segment_bytes,
                .protection_groups = settings.protection_groups},
       .preset = request.preset,
       .engine = request.engine,
       .timeout_ms = static_cast<int>(absl::ToInt64Milliseconds(request.deadline - absl::Now()))});
}

absl::StatusOr<LocalMachines> ResolveForVerb(const GlobalOptions& options, const MachineList& list,
                                             const std::vector<std::string>& targets) {
  if (options.database.empty()) return ResolveMachines(list, targets);
  return absl::InvalidArgumentError(
      "--database does not work with machines, which run the nodes of all databases: "
      "leave it out, and unset SEXTANT_DATABASE");
}

}  // namespace

absl::Status UpMachines(GlobalOptions options, const MachinesRequest& request) {
  RETURN_IF_ERROR(PrepareMachinesFolder(options.dir, request.settings));
  ASSIGN_OR_RETURN(const FolderLock lock, FolderLock::Take(options.dir, absl::ZeroDuration()));
  const bool is_new = !HasMachineList(options.dir);
  ASSIGN_OR_RETURN(const MachineList list, RecordRequest(options.dir, request));
  if (const absl::Status started = StartAndInit(options, list, request); !started.ok()) {
    // One that was never up leaves no servers behind; one that only takes its time goes on.
    if (is_new && absl::Now() < request.deadline) StopAgents(list, absl::Seconds(10));
    return started;
  }
  if (!request.shards.has_value()) return absl::OkStatus();
  RETURN_IF_ERROR(FindRemoteCluster(&options));
  ASSIGN_OR_RETURN(const auto cluster, LockRemoteCluster(options, "cluster up"));
  RETURN_IF_ERROR(EnsureShards(cluster.get(), *request.shards, request.deadline));
  if (*request.shards > 1 && !options.json()) {
    std::cout << "the database has " << *request.shards
              << " shards: `sextant shard list` shows them\n";
  }
  return absl::OkStatus();
}

NodeOutcomes DownMachines(const std::string& dir, absl::Duration grace) {
  ASSIGN_OR_RETURN(const FolderLock lock, FolderLock::Take(dir, kMachinesLockPatience));
  ASSIGN_OR_RETURN(const MachineList list, LoadMachineList(dir));
  return StopAgents(list, grace);
}

NodeOutcomes StartMachines(const GlobalOptions& options, const std::vector<std::string>& targets,
                           const MachinesRequest& request) {
  ASSIGN_OR_RETURN(const FolderLock lock, FolderLock::Take(options.dir, kMachinesLockPatience));
  ASSIGN_OR_RETURN(const MachineList list, LoadMachineList(options.dir));
  ASSIGN_OR_RETURN(const LocalMachines machines, ResolveForVerb(options, list, targets));
  return StartAndAwait(list, machines, request);
}

NodeOutcomes SignalMachines(const GlobalOptions& options, const std::vector<std::string>& targets,
                            ProcessState wanted) {
  ASSIGN_OR_RETURN(const MachineList list, LoadMachineList(options.dir));
  ASSIGN_OR_RETURN(const LocalMachines machines, ResolveForVerb(options, list, targets));
  return BringMachinesTo(wanted, list, machines);
}

}  // namespace sextant::cli
