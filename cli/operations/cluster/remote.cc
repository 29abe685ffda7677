// See remote.h.
#include "cli/operations/cluster/remote.h"

#include <unistd.h>

#include <algorithm>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/time/clock.h"
#include "agent/client/agent_calls.h"
#include "agent/core/archiving.h"
#include "agent/core/branches.h"
#include "agent/core/drain.h"
#include "agent/core/locations.h"
#include "agent/core/records.h"
#include "agent/core/targets.h"
#include "agent/local/machine_processes.h"
#include "agent/server/ports.h"
#include "agent/status/machines.h"
#include "agent/status/placement.h"
#include "cli/operations/backup/archive_record.h"
#include "cli/operations/cluster/rolling_restart.h"
#include "cli/operations/cluster/upgrade.h"
#include "cli/operations/regions/region_rejoin.h"
#include "client/admin/cluster_poll.h"
#include "client/admin/status_client.h"
#include "client/database_login.h"
#include "common/base/message_parts.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/database_address.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/tls.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

// The login of the command is that of one database. The others may have one in DIR/logins.
void UseLoginsOfDatabases(const GlobalOptions& options) {
  const fleet::RemoteCluster& cluster = *options.remote;
  const std::string selected = options.database_or_main();
  for (const client::DatabaseEntry& database :
       fleet::DatabaseListOf(cluster.state(), options.dir + "/logins",
                             [](const std::string& path) { return !file::Read(path).ok(); })) {
    const bool is_selected =
        shard::DatabaseOfClients(database.name) == shard::DatabaseOfClients(selected) ||
        database.login_file.ends_with("/" + selected);  // A branch has its parent's users.
    if (!is_selected || rpc::LoginInUse().empty()) client::UseLoginOf(database);
  }
  for (const std::string& node :
       cluster.EndpointsOf(kCatalogDatabase).value_or(std::vector<std::string>())) {
    rpc::UseLoginAt(node, "");
  }
}

// A client asks all of these machines at once, so a large cluster contributes a few of each zone.
std::vector<std::string> AddressesOfDatabase(const fleet::RemoteCluster& cluster,
                                             const std::string& name) {
  constexpr int kMachinesPerZone = 3;
  std::map<std::string, int> live_in_zone;
  std::vector<std::string> addresses;
  for (const fleet::MachineReport& machine : cluster.Members()) {
    const std::optional<HostPort> agent = ParseHostPort(machine.address());
    int& live = live_in_zone[machine.zone()];
    if (!agent.has_value() || live == kMachinesPerZone) continue;
    if (fleet::IsLive(machine)) ++live;
    addresses.push_back(
        rpc::AtDatabase(WithPort(machine.address(), agent->port + fleet::kNamePort), name));
  }
  return rpc::DatabaseAddressesIn(std::move(addresses));  // The catalog has no name for clients.
}

absl::Status WhatDatabaseLacks(const fleet::RemoteCluster& cluster, const std::string& name) {
  const fleet::DatabaseRecord* const database = fleet::FindDatabase(cluster.catalog(), name);
  if (database == nullptr) return fleet::NoSuchDatabase(name);
  if (database->state() == fleet::DatabaseRecord::REJOINING) {
    return absl::FailedPreconditionError("`sextant region rejoin` has not finished: repeat it");
  }
  if (!fleet::HasVolume(*database)) {
    std::string why;
    for (const fleet::MachineReport& machine : cluster.machines()) {
      if (!machine.troubles().empty()) why = Text("; ", machine.name(), ": ", machine.troubles(0));
    }
    return absl::UnavailableError(Text("the volume of ", name, " is being created", why));
  }
  const std::vector<fleet::PlacedServer> nodes =
      fleet::ComputeNodesOf(*database, cluster.machines());
  for (const fleet::PlacedServer& node : nodes) {
    if (node.is_serving()) continue;
    return NotServingYet(Text(node.server->name(), " on ", node.machine->name()), *node.server);
  }
  const uint32_t wanted = 1 + database->readers() + database->read_only_readers();
  if (nodes.size() != wanted) {
    return absl::UnavailableError(
        Text(name, " has ", nodes.size(), " compute nodes instead of ", wanted));
  }
  if (std::ranges::any_of(nodes, &fleet::PlacedServer::is_open)) return absl::OkStatus();
  return absl::UnavailableError(Text(name, " has no writer yet"));
}

ListedDatabase ListRemote(const fleet::DatabaseRecord& database, const fleet::Reports& reports) {
  const std::vector<fleet::PlacedServer> nodes = fleet::ComputeNodesOf(database, reports);
  ListedDatabase listed{{.name = database.name(),
                         .state = database.state() == fleet::DatabaseRecord::DROPPING ? "dropping"
                                  : database.state() == fleet::DatabaseRecord::REJOINING
                                      ? "rejoining"
                                  : !fleet::HasVolume(database) ? "creating"
                                  : database.is_hidden()        ? "restoring"
                                                                : "no-writer",
                         .volume = VolumeId(database.volume()),
                         .endpoints = fleet::AddressesOf(nodes)}};
  listed.view.branch = fleet::BranchOf(database);
  if (database.is_hidden()) return listed;
  for (const fleet::PlacedServer& node : nodes) {
    listed.running.push_back({.name = node.server->name(),
                              .listen = node.server->listen(),
                              .http = node.server->http(),
                              .mysql = node.server->mysql()});
  }
  return listed;
}

class ClusterWithAgents final : public Cluster {
 public:
  explicit ClusterWithAgents(GlobalOptions options)
      : options_(std::move(options)), cluster_(*options_.remote) {}

  // The nodes are asked even if no agent answers, for they outlive their agents.
  absl::StatusOr<admin::ClusterStatus> GatherStatus() const override {
    cluster_.Refresh().IgnoreError();
    const std::string name = options_.database_or_main();
    RETURN_IF_ERROR(cluster_.EndpointsOf(name).status());
    const fleet::FleetState& state = cluster_.state();
    const fleet::DatabaseRecord& database = *fleet::FindDatabase(state.catalog(), name);
    admin::KnownNodes known{.has_agents = true};
    for (const fleet::PlacedServer& node :
         fleet::StorageNodesOf(state.catalog(), state.machines())) {
      known.storage.push_back({{.name = node.server->name(), .address = node.server->listen()},
                               node.machine->zone(),
                               {}});
    }
    const std::vector<fleet::PlacedServer> compute =
        fleet::ComputeNodesOf(database, state.machines());
    for (const fleet::PlacedServer& node : compute) {
      known.compute.push_back({.name = node.server->name(), .address = node.server->listen()});
    }
    constexpr absl::Duration kTimeout = absl::Seconds(3);
    const auto ask_storage = [&](const std::vector<std::string>& addresses) {
      return admin::AskStorageNodesOf(VolumeId(database.volume()), addresses, kTimeout);
    };
    const auto ask_compute = [&] {
      return admin::AskEach(fleet::AddressesOf(compute),
                            {.method = rpc::kComputeStatusMethod, .timeout = kTimeout});
    };
    const auto holders = fleet::HoldersOf(database, state.catalog(), state.machines());
    return admin::PollCluster(std::move(known), {holders.begin(), holders.end()},
                              {ask_storage, ask_compute});
  }

  void AddMachinesTo(nlohmann::ordered_json* status) const override {
    const v1::PlacementReport* const report = fleet::PlacementOf(cluster_.state());
    (*status)["fleet"] = report != nullptr ? PlacementJson(*report) : nlohmann::ordered_json();
    (*status)["machines"] = MachinesJson(cluster_.state());
    (*status)["archive_warnings"] = fleet::ArchiveWarnings(cluster_.state());
  }

  std::string MachinesText() const override {
    const v1::PlacementReport* const report = fleet::PlacementOf(cluster_.state());
    std::string warnings;
    for (const std::string& warning : fleet::ArchiveWarnings(cluster_.state())) {
      warnings += Text("warning: ", Printable(warning), "\n");
    }
    return Text("\n",
                report != nullptr ? DrawPlacementSummary(*report)
                                  : "fleet    unknown: no controller is heard\n",
                "\n", DrawMachines(cluster_.state()), warnings);
  }

  absl::StatusOr<std::vector<ListedDatabase>> Databases(bool with_main) const override {
    std::vector<ListedDatabase> list;
    for (const fleet::DatabaseRecord& database : cluster_.catalog().databases()) {
      const bool is_main = database.name() == kMainDatabase;
      if (is_main ? !with_main : !CheckDatabaseName(database.name()).ok()) continue;
      list.insert(is_main ? list.begin() : list.end(), ListRemote(database, cluster_.machines()));
    }
    return list;
  }

  absl::StatusOr<std::vector<client::DatabaseEntry>> VolumesOfMain() const override {
    const bool is_named = shard::DatabaseOfClients(options_.database_or_main()) != kMainDatabase;
    if (is_named) return std::vector<client::DatabaseEntry>();
    return fleet::DatabaseListOf(cluster_.state(), /*logins=*/"");
  }

  std::string RegionName() const override {
    return cluster_.catalog().other_regions().empty() ? "" : cluster_.catalog().region();
  }

  absl::StatusOr<std::vector<std::string>> NodeNames(const NodeKinds& only) const override {
    std::vector<std::string> names;
    for (const fleet::MachineReport& machine : cluster_.machines()) {
      if (!only.compute && !only.storage) names.push_back(machine.name());
      for (const fleet::ServerReport& server : machine.servers()) {
        if (only.compute && server.kind() != fleet::ServerReport::COMPUTE) continue;
        if (only.storage && server.kind() != fleet::ServerReport::STORAGE) continue;
        names.push_back(server.name());
      }
    }
    return names;
  }

  absl::Status Refresh() override { return cluster_.Refresh(); }
  bool HasController() const override { return true; }
  void WarnOfUnlistedVolumes() const override { WarnOfUnknownVolumes(cluster_); }

  absl::StatusOr<GlobalOptions> OptionsOfSelected() const override {
    return OptionsOfRemoteDatabase(options_, options_.database);
  }

  std::string FlagsOfSelected() const override {
    return Text(" --dir ", options_.dir,
                options_.database.empty() ? "" : " --database " + options_.database);
  }

  absl::StatusOr<GlobalOptions> OptionsOfCatalog() const override {
    return OptionsOfRemoteDatabase(options_, kCatalogDatabase);
  }

  std::string HowToStartComputeNodes() const override {
    return "`sextant node list` shows them; new ones start once `--database _catalog` is repaired";
  }

  // Lets a drain of the new node wait for the request (agent/core/drain.h). Segments must be
  // replaceable while the catalog is down, so then only its last copy is checked.
  absl::Status RecordMoveRequest(uint64_t id, const std::string& to) override {
    const auto record = std::bind_front(fleet::RecordMoveRequest, id, to);
    cluster_.Refresh().IgnoreError();
    if (fleet::HasCatalogWriter(cluster_.state())) {
      absl::Status recorded = cluster_.Update(record);
      if (!absl::IsUnavailable(recorded)) return recorded;
    }
    fleet::Catalog copy = cluster_.catalog();
    return record(&copy);
  }

  // A record that stays only delays a drain.
  void EraseMoveRequest(uint64_t id) override {
    if (!std::ranges::contains(cluster_.catalog().move_requests(), id, &v1::MoveRequest::id))
      return;
    const auto erase = [id](fleet::Catalog* catalog) {
      fleet::EraseMoveRequest(id, catalog);
      return absl::OkStatus();
    };
    cluster_.Update(erase).IgnoreError();
  }

  absl::Status RecordMove(uint32_t pg, const std::string& from, const std::string& to) override {
    return cluster_.Update([&](fleet::Catalog* catalog) {
      return fleet::RecordMove(options_.database_or_main(), pg, from, to, catalog);
    });
  }

  absl::StatusOr<std::unique_ptr<RejoiningRegion>> LockRegion(const RejoinFlags& flags) override {
    return LockRegionOfAgents(&cluster_, flags);
  }

  absl::StatusOr<std::unique_ptr<ProgramChange>> LockForUpgrade(
      const UpgradeFlags& flags) override {
    return LockUpgradeOfAgents(options_, flags);
  }

  std::vector<std::string> DatabasesToRestart() const override {
    std::vector<std::string> names;
    for (const fleet::DatabaseRecord& database : cluster_.catalog().databases()) {
      if (fleet::HasVolume(database)) names.push_back(database.name());
    }
    return names;
  }

  std::vector<ClusterServer> Servers(fleet::ServerReport::Kind kind,
                                     const std::string& database) const override {
    const fleet::Catalog& catalog = cluster_.catalog();
    const fleet::Reports& reports = cluster_.machines();
    if (kind == fleet::ServerReport::STORAGE) {
      return CopiesOf(fleet::StorageNodesOf(catalog, reports));
    }
    if (kind == fleet::ServerReport::EDGE) return CopiesOf(fleet::EdgesOf(catalog, reports));
    return CopiesOf(fleet::ComputeNodesOf(*fleet::FindDatabase(catalog, database), reports));
  }

  absl::StatusOr<std::vector<std::string>> EndpointsOf(const std::string& database) const override {
    return cluster_.EndpointsOf(database);
  }

  // The readers of a mirror take over automatically.
  absl::Status Restart(const ClusterServer& server, bool /*is_mirror*/,
                       const RestartOptions& options) override {
    return RestartAtAgent(&cluster_, server, options);
  }

  absl::Status AwaitAllHealthy(absl::Duration timeout) override {
    const auto all_live = [this]() -> absl::Status {
      for (const fleet::MachineReport& machine : cluster_.Members()) {
        const auto held = std::ranges::find_if(machine.servers(), &fleet::ServerReport::is_held);
        if (held != machine.servers().end()) {
          return absl::FailedPreconditionError(Text(held->name(), ": ", held->trouble()));
        }
        if (fleet::IsLive(machine)) continue;
        return absl::UnavailableError(
            Text(machine.name(), " does not answer: start it, or run `sextant node remove`"));
      }
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(cluster_.Await(absl::Now() + timeout, all_live, ReportWaits()));
    for (const std::string& name : DatabasesToRestart()) {
      RETURN_IF_ERROR(AwaitDatabase(&cluster_, name, absl::Now() + timeout));
      ASSIGN_OR_RETURN(const std::vector<std::string> nodes, cluster_.EndpointsOf(name));
      const absl::Status refusal = admin::FirstRefusal(admin::AskEach(nodes));
      if (admin::IsLoginRejected(refusal)) {
        return absl::PermissionDeniedError(
            Text("this needs an admin's login for ", name, ", in logins/", name,
                 " of the folder that --dir names: ", refusal.message()));
      }
      RETURN_IF_ERROR(ErrorAbout(name, AwaitHealthy(nodes, timeout).status()));
    }
    return absl::OkStatus();
  }

  std::vector<v1::ComputeStatus> LeadersUnderController() override {
    std::vector<v1::ComputeStatus> leaders;
    for (const std::string& name : DatabasesToRestart()) {
      absl::StatusOr<WriterAnswer> leader = AwaitLeaderOf(name, absl::ZeroDuration());
      if (!leader.ok()) return {};
      leaders.push_back(std::move(leader->status));
    }
    return leaders;
  }

  absl::StatusOr<std::vector<ComputeNodeAnswer>> AskComputeNodes() const override {
    return AskAllComputeNodes(options_, rpc::IsOpen);
  }

  absl::StatusOr<StoredVolume> Storage() const override {
    const fleet::DatabaseRecord* const database =
        fleet::FindDatabase(cluster_.catalog(), options_.database_or_main());
    if (database == nullptr) return fleet::NoSuchDatabase(options_.database_or_main());
    return StoredVolume{
        fleet::AddressesOf(fleet::StorageNodesOf(cluster_.catalog(), cluster_.machines())),
        VolumeId(database->volume()), database->has_branch()};
  }

  absl::StatusOr<GlobalOptions> OptionsOf(const std::string& database) const override {
    return OptionsOfRemoteDatabase(options_, database);
  }

  std::unique_ptr<ArchiveRecord> Archive() const override {
    return ArchiveRecordInCatalog(&cluster_);
  }

 private:
  const GlobalOptions options_;
  fleet::RemoteCluster& cluster_;
};

}  // namespace

std::unique_ptr<Cluster> ClusterOfAgents(const GlobalOptions& options) {
  return std::make_unique<ClusterWithAgents>(options);
}

std::vector<ClusterServer> CopiesOf(const std::vector<fleet::PlacedServer>& servers) {
  std::vector<ClusterServer> copies;
  copies.reserve(servers.size());
  for (const auto& [machine, server] : servers) copies.push_back({machine->name(), *server});
  return copies;
}

absl::Status RestartAtAgent(fleet::RemoteCluster* cluster, const ClusterServer& node,
                            const RestartOptions& options, bool discards_main) {
  const std::string& machine = node.machine;
  const fleet::ServerReport& server = node.report;
  std::cerr << "restarting " << server.name() << " on " << machine << "\n";
  v1::RestartRequest request;
  request.set_server(server.name());
  request.set_volume(server.volume());
  request.set_pid(server.pid());
  request.set_discards_main(discards_main);
  request.set_grace_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(options.grace)));
  const fleet::MachineReport* const agent = fleet::FindNamed(cluster->machines(), machine);
  if (agent == nullptr) return absl::AbortedError(Text(machine, " was removed meanwhile"));
  RETURN_IF_ERROR(fleet::Restart(agent->address(), request));
  const auto serves_again = [&]() -> absl::Status {
    const fleet::MachineReport* const now = fleet::FindNamed(cluster->machines(), machine);
    if (now == nullptr) return absl::AbortedError(Text(machine, " was removed meanwhile"));
    for (const fleet::ServerReport& each : now->servers()) {
      if (each.name() != server.name() || each.database() != server.database()) continue;
      if (each.pid() != server.pid() && fleet::PlacedServer{now, &each}.is_serving()) break;
      return NotServingYet(server.name(), each);
    }
    return absl::OkStatus();
  };
  return cluster->Await(absl::Now() + options.grace + options.timeout, serves_again, ReportWaits());
}

absl::Status NotServingYet(const std::string& name, const fleet::ServerReport& server) {
  return absl::UnavailableError(
      Text(name, " does not serve yet", server.trouble().empty() ? "" : ": ", server.trouble()));
}

absl::Status FindRemoteCluster(GlobalOptions* options) {
  if (!options->endpoints.empty() || access(StatePath(options->dir).c_str(), F_OK) == 0) {
    return absl::OkStatus();
  }
  // Whatever answers at the addresses of stopped machines belongs to another folder.
  if (HasMachineList(options->dir) && ProcessesOfMachines(options->dir).empty()) {
    return absl::UnavailableError(Text("the cluster in ", options->dir,
                                       " is stopped: start it with `sextant cluster up --dir ",
                                       options->dir, "`"));
  }
  absl::StatusOr<v1::KnownCluster> known = fleet::ReadKnownCluster(options->dir);
  if (absl::IsInvalidArgument(known.status())) return known.status();
  if (!known.ok()) return absl::OkStatus();  // the verb reports a folder that it cannot use
  const std::string& cert = options->tls_cert.empty() ? known->tls_cert() : options->tls_cert;
  RETURN_IF_ERROR(rpc::UseTls({.cert = cert,
                               .key = cert,
                               .ca = options->tls_ca.empty() ? known->tls_ca() : options->tls_ca}));
  const fleet::CatalogStamp saved = known->state().stamp();
  // An agent keeps the file in its folder itself.
  const bool is_of_agent = !known->state().sender().empty();
  options->remote =
      std::make_shared<fleet::RemoteCluster>(*std::move(known), is_of_agent ? "" : options->dir);
  const absl::Status refreshed = options->remote->Refresh();
  if (absl::IsFailedPrecondition(refreshed)) return refreshed;
  if (fleet::IsNewer(options->remote->catalog().stamp(), saved)) {
    options->remote->Save().IgnoreError();  // it may be another user's folder
  }
  UseLoginsOfDatabases(*options);
  return absl::OkStatus();
}

absl::Status SelectRemoteDatabase(GlobalOptions* options) {
  ASSIGN_OR_RETURN(options->endpoints, options->remote->EndpointsOf(options->database_or_main()));
  options->database_addresses = AddressesOfDatabase(*options->remote, options->database_or_main());
  return absl::OkStatus();
}

absl::StatusOr<GlobalOptions> OptionsOfRemoteDatabase(GlobalOptions options, std::string name) {
  options.database = std::move(name);
  RETURN_IF_ERROR(SelectRemoteDatabase(&options));
  return options;
}

absl::StatusOr<fleet::RemoteCluster*> NeedAgents(const GlobalOptions& options) {
  if (options.remote == nullptr) {
    return absl::FailedPreconditionError(
        Text("this command needs a cluster of agents, and ", options.dir,
             " names none: `sextant cluster connect` finds one that is running"));
  }
  RETURN_IF_ERROR(options.remote->Refresh());
  return options.remote.get();
}

fleet::Progress ReportWaits() {
  return [next = run::Deadline(absl::Now() + absl::Seconds(2)),
          last = std::string()](const std::string& line) mutable {
    if (absl::Now() < next || line == last) return;
    std::cerr << line << "\n";
    last = line;
    next = absl::Now() + absl::Seconds(2);
  };
}

fleet::Progress ReportLastingWaits() {
  return [due = run::Deadline(absl::InfiniteFuture()),
          last = std::string()](const std::string& line) mutable {
    if (std::exchange(last, line) != line) due = absl::Now() + absl::Seconds(2);
    if (absl::Now() < due) return;
    std::cerr << line << "\n";
    due = absl::InfiniteFuture();
  };
}

absl::Status AwaitDatabase(fleet::RemoteCluster* cluster, const std::string& name,
                           run::Deadline deadline) {
  return cluster->Await(
      deadline, [&] { return WhatDatabaseLacks(*cluster, name); }, ReportLastingWaits());
}

absl::StatusOr<v1::PlacementReport> AwaitPlacement(fleet::RemoteCluster* cluster) {
  RETURN_IF_ERROR(cluster->Await(absl::Now() + absl::Seconds(5), [cluster] {
    if (fleet::PlacementOf(cluster->state()) != nullptr) return absl::OkStatus();
    return absl::UnavailableError(
        "no controller is heard, so the placement is not known: `sextant node list` shows whether "
        "the catalog has a writer");
  }));
  return *fleet::PlacementOf(cluster->state());
}

void WarnOfUnknownVolumes(const fleet::RemoteCluster& cluster) {
  std::vector<fleet::PlacedServer> nodes =
      fleet::StorageNodesOf(cluster.catalog(), cluster.machines());
  std::erase_if(nodes, [](const fleet::PlacedServer& node) { return !node.is_serving(); });
  std::set<uint64_t> unknown;
  // No volume has this id, so the answers list no segments.
  for (const auto& answer : admin::AskStorageNodesOf(NamedVolume(0), fleet::AddressesOf(nodes))) {
    if (answer.ok()) unknown.insert(answer->named_volumes().begin(), answer->named_volumes().end());
  }
  for (const fleet::DatabaseRecord& database : cluster.catalog().databases()) {
    unknown.erase(database.volume());
  }
  for (const uint64_t volume : unknown) {
    const std::string id = FormatVolumeId(VolumeId(volume));
    std::cerr << "warning: the storage nodes hold the volume " << id
              << ", which the catalog lacks. "
              << "`sextant cluster adopt --volume NAME=" << id << "` makes it a database\n";
  }
}

std::string HowToLogAgentsIn(const std::string& database) {
  return Text("without TLS, edges and shards need an admin's login: write USER:PASSWORD to logins/",
              shard::DatabaseOfClients(database),
              " in the folder of each agent, and restart the edges with `sextant node restart`");
}

}  // namespace sextant::cli
