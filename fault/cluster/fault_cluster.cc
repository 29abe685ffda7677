// See fault_cluster.h.
#include "fault/cluster/fault_cluster.h"

#include <signal.h>

#include <algorithm>
#include <filesystem>
#include <optional>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "client/admin/compute_client.h"
#include "client/admin/status_client.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "fault/cluster/digests.h"
#include "fault/cluster/inflict.h"
#include "local-cluster/addresses.h"
#include "local-cluster/launch_command.h"
#include "local-cluster/local_cluster.h"
#include "local-cluster/regions.h"

namespace sextant::fault {
namespace {

namespace fs = std::filesystem;

constexpr absl::Duration kStartTimeout = absl::Seconds(60);
constexpr absl::Duration kStopTimeout = absl::Seconds(60);
// A watchdog must not end a server that was stuck for a shorter time.
constexpr absl::Duration kWatchdogMayEnd = absl::Seconds(15);
constexpr char kStandbyName[] = "standby";

}  // namespace

absl::StatusOr<std::unique_ptr<FaultCluster>> FaultCluster::Make(FaultClusterOptions options) {
  RETURN_IF_ERROR(cli::FindBinaries().status());
  std::unique_ptr<FaultCluster> cluster(new FaultCluster(std::move(options)));
  RETURN_IF_ERROR(cluster->MakeFolder());
  if (cluster->options_.has_disks) RETURN_IF_ERROR(cluster->MakeDisks());
  if (cluster->options_.has_links) RETURN_IF_ERROR(cluster->MakeLinks(/*by_host=*/false));
  if (cluster->options_.has_preload) {
    ASSIGN_OR_RETURN(cluster->preloaded_,
                     PreloadedFaults::Make(cluster->options_.directory + "/preload"));
  }
  return cluster;
}

absl::Status FaultCluster::MakeFolder() {
  std::error_code error;
  options_.directory = fs::absolute(options_.directory, error).lexically_normal().string();
  for (const char* folder : {"/logs", "/run"}) {
    fs::create_directories(options_.directory + folder, error);
    if (error) {
      return absl::UnavailableError(
          Text("cannot make ", options_.directory, folder, ": ", error.message()));
    }
  }
  cli::ClusterSettings settings;
  settings.segment_bytes = options_.segment_bytes;
  settings.readers = static_cast<uint32_t>(options_.readers);
  if (options_.replicas > 0) {
    settings.mode = "binlog";
    settings.replicas = static_cast<uint32_t>(options_.replicas);
    settings.semi_sync_acks = static_cast<uint32_t>(options_.semi_sync_acks);
  }
  state_ = cli::NewClusterState(settings);
  state_.region = options_.region;
  state_.is_volume_created = !options_.makes_volume;
  leader_ = state_.writer().name;
  if (options_.has_standby) {
    cli::NodeState standby = state_.writer();
    standby.name = kStandbyName;
    state_.nodes.push_back(std::move(standby));
  }
  RETURN_IF_ERROR(cli::GiveAddresses(&state_));
  return cli::SaveState(options_.directory, &state_);
}

absl::Status FaultCluster::MakeDisks() {
  disks_ = std::make_unique<Disks>(options_.directory + "/disks");
  if (options_.has_caches) RETURN_IF_ERROR(disks_->UseCaches());
  for (const cli::NodeState& node : state_.nodes) {
    if (node.is_compute() && !is_binlog()) continue;
    RETURN_IF_ERROR(
        disks_->Add(node.name, cli::DataPath(options_.directory, node.name), options_.disk_bytes));
  }
  return absl::OkStatus();
}

std::vector<Harness::Server> FaultCluster::Servers() const {
  std::vector<Server> servers;
  for (const cli::NodeState& node : state_.nodes) {
    servers.push_back({node.name, node.listen, options_.directory, node.name, node.process,
                       /*must_run=*/node.process.pid != 0});
  }
  return servers;
}

absl::Status FaultCluster::WithLog(const std::string& node, const absl::Status& status) const {
  if (status.ok()) return status;
  return {status.code(), Text(status.message(), ":\n", cli::LogTail(options_.directory, node))};
}

Topology FaultCluster::topology() const {
  Topology topology;
  for (const cli::NodeState& node : state_.nodes) {
    if (node.is_compute()) {
      const bool may_lead = options_.readers + options_.replicas > 0 && node.name != leader_;
      if (may_lead) topology.readers.push_back(node.name);
      continue;
    }
    if (topology.zones.empty() || topology.zones.back().name != node.zone) {
      topology.zones.push_back({node.zone, {}});
    }
    topology.zones.back().nodes.push_back(node.name);
  }
  topology.writer = leader_;
  return topology;
}

std::string FaultCluster::LeaderEndpoint() const {
  for (const cli::NodeState& node : state_.nodes) {
    if (node.name == leader_) return node.listen;
  }
  return "";
}

cli::NodeState* FaultCluster::Find(const std::string& name) {
  for (cli::NodeState& node : state_.nodes) {
    if (node.name == name) return &node;
  }
  SEXTANT_CHECK(false) << "no node " << name;
  return nullptr;
}

absl::Status FaultCluster::LaunchNode(cli::NodeState* node, const Names& flags) {
  ASSIGN_OR_RETURN(const cli::Binaries binaries, cli::FindBinaries());
  std::error_code ignored;
  fs::remove(cli::ReadyPath(options_.directory, node->name), ignored);
  cli::LaunchChanges changes;
  ASSIGN_OR_RETURN(changes.flags, cli::RegionFlags(options_.directory, state_, *node));
  changes.flags.insert(changes.flags.end(), flags.begin(), flags.end());
  const Names& more = node->is_compute() ? options_.compute_flags : options_.storage_flags;
  changes.flags.insert(changes.flags.end(), more.begin(), more.end());
  if (preloaded_ != nullptr) changes.environment = preloaded_->environment();
  absl::Status linked;
  changes.route = [&](const cli::NodeState& from, const cli::NodeState& to) {
    const absl::StatusOr<int> port = links_ == nullptr ? 0 : links_->PortOf(from.listen, to.listen);
    linked.Update(port.status());
    return port.value_or(0) == 0 ? to.listen : Text("127.0.0.1:", *port);
  };
  const cli::LaunchOptions launch =
      cli::NodeLaunch(binaries, options_.directory, state_, *node, /*log_level=*/"", changes);
  RETURN_IF_ERROR(linked);
  RETURN_IF_ERROR(Launch(node->name, launch, &node->process));
  return cli::SaveState(options_.directory, &state_);
}

absl::Status FaultCluster::StartAll(absl::Duration patience) {
  const Topology topology = this->topology();
  Names nodes = topology.StorageNodes();
  nodes.push_back(leader_);
  RETURN_IF_ERROR(Start(nodes));
  RETURN_IF_ERROR(AwaitServing(patience));
  return Start(topology.readers);  // once there is a volume
}

absl::Status FaultCluster::Start(const Names& names, const Names& flags) {
  const absl::Time deadline = absl::Now() + kStartTimeout;
  Names started;
  for (const std::string& name : names) {
    cli::NodeState* node = Find(name);
    if (cli::StateOf(node->process) != cli::ProcessState::kStopped) continue;
    RETURN_IF_ERROR(LaunchNode(node, flags));
    started.push_back(name);
  }
  for (const std::string& name : started) {
    const cli::NodeState& node = *Find(name);
    const absl::Status ready = cli::AwaitReady(options_.directory, node, deadline);
    if (cli::StateOf(node.process) == cli::ProcessState::kStopped) ExpectEnd(name);
    RETURN_IF_ERROR(ready);
  }
  return absl::OkStatus();
}

absl::Status FaultCluster::Stop(const std::string& name) {
  RETURN_IF_ERROR(cli::Signal(Find(name)->process, SIGTERM));
  return AwaitExit(name, kStopTimeout);
}

absl::Status FaultCluster::AwaitExit(const std::string& name, absl::Duration timeout) {
  ExpectEnd(name);
  if (cli::WaitForExit(Find(name)->process, timeout)) return absl::OkStatus();
  return WithLog(name, absl::DeadlineExceededError(Text(name, " has not ended")));
}

absl::Status FaultCluster::TakeOver() {
  for (const cli::NodeState& node : state_.nodes) {
    if (!node.is_writer() || node.name == leader_) continue;
    RETURN_IF_ERROR(Start({node.name}));
    leader_ = node.name;
    return AwaitServing(kStartTimeout);
  }
  return absl::FailedPreconditionError("there is no other compute node");
}

absl::Status FaultCluster::Promote(const Names& names) {
  Names endpoints;
  for (const std::string& name : names) endpoints.push_back(Find(name)->listen);
  const absl::Time deadline = absl::Now() + kStartTimeout;
  const bool is_forced = options_.replicas > 0 && options_.semi_sync_acks == 0;
  absl::Status leads;
  RETURN_IF_ERROR(Await(kStartTimeout, absl::Milliseconds(50), [&]() -> absl::Status {
    // The best may be between two streams, and know nobody to ask; or another one is it by now.
    const std::optional<size_t> best = admin::MostAdvanced(admin::AskComputeNodes(endpoints));
    if (!best.has_value()) return absl::UnavailableError("no candidate for leader answers");
    ASSIGN_OR_RETURN(const auto answer,
                     admin::Promote(endpoints[*best], is_forced, absl::Seconds(10)));
    leader_ = names[*best];
    leads = admin::WaitUntilLeads(endpoints[*best], answer.role(), deadline);
    return absl::OkStatus();
  }));
  return leads;
}

absl::Status FaultCluster::AwaitSuccessor(const Names& names) {
  Names endpoints;
  for (const std::string& name : names) endpoints.push_back(Find(name)->listen);
  const auto check = [&] {
    if (FollowTheLead(endpoints, &poller_)) return absl::OkStatus();
    return absl::UnavailableError(Text("no node took over from ", leader_));
  };
  return WithLog(names[0], Await(kStartTimeout, absl::Milliseconds(50), check));
}

absl::Status FaultCluster::FillAnew(absl::Duration patience) {
  Names all;
  for (const cli::NodeState& node : state_.nodes) all.push_back(node.name);
  RETURN_IF_ERROR(Kill(all));
  for (const std::string& node : topology().StorageNodes()) {
    RETURN_IF_ERROR(file::RemoveDirectory(DataFolder(node)));
  }
  return StartAll(patience);
}

absl::Status FaultCluster::RetireOldLeader() {
  for (const cli::NodeState& node : state_.nodes) {
    if (!options_.has_standby || !node.is_writer() || node.name == leader_) continue;
    RETURN_IF_ERROR(Kill({node.name}));
  }
  return absl::OkStatus();
}

absl::Status FaultCluster::Inflict(const Step& step) { return fault::Inflict(step, this); }
absl::Status FaultCluster::Mend(const Step& step) { return fault::Mend(step, this); }
absl::StatusOr<Names> FaultCluster::CompareCopies() const { return CompareMembers({this}); }

std::vector<cli::ProcessId> FaultCluster::ProcessesOf(const Names& names) {
  std::vector<cli::ProcessId> processes;
  for (const std::string& name : names) processes.push_back(Find(name)->process);
  return processes;
}

absl::Status FaultCluster::InflictInside(const Step& step) {
  for (const std::string& name : MakesStuck(step.fault) ? step.targets : Names()) {
    stuck_since_[name] = run::Now();
    ExpectEnd(name);
  }
  return preloaded_->Inflict(step, ProcessesOf(step.targets));
}

absl::Status FaultCluster::MendInside(const Step& step) {
  RETURN_IF_ERROR(preloaded_->Mend(step, ProcessesOf(step.targets)));
  if (!MakesStuck(step.fault)) return absl::OkStatus();
  if (run::Now() - stuck_since_[step.targets.front()] < kWatchdogMayEnd) {
    for (const std::string& name : step.targets) ExpectRunning(name);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(Kill(step.targets));
  return Start(step.targets);
}

}  // namespace sextant::fault
