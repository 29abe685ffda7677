// See remote.h.
#include "cli/command/remote.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <memory>
#include <set>
#include <utility>

#include "absl/time/clock.h"
#include "agent/core/locations.h"
#include "agent/local/machine_processes.h"
#include "client/admin/status_client.h"
#include "client/database_login.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/tls.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

// The login of the command is that of one database. The others may have one in DIR/logins.
void UseLoginsOfDatabases(const GlobalOptions& options) {
  const fleet::RemoteCluster& cluster = *options.remote;
  const std::string selected = options.database.empty() ? kMainDatabase : options.database;
  for (const client::DatabaseEntry& database :
       fleet::DatabaseListOf(cluster.state(), options.dir + "/logins")) {
    const bool is_selected =
        shard::DatabaseOfClients(database.name) == shard::DatabaseOfClients(selected);
    if (!is_selected || rpc::LoginInUse().empty()) client::UseLoginOf(database);
  }
  for (const std::string& node :
       cluster.EndpointsOf(kCatalogDatabase).value_or(std::vector<std::string>())) {
    rpc::UseLoginAt(node, "");
  }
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
    const std::string& trouble = node.server->trouble();
    return absl::UnavailableError(Text(node.server->name(), " on ", node.machine->name(),
                                       " does not serve yet", trouble.empty() ? "" : ": ",
                                       trouble));
  }
  const uint32_t wanted = 1 + database->readers() + database->read_only_readers();
  if (nodes.size() != wanted) {
    return absl::UnavailableError(
        Text(name, " has ", nodes.size(), " compute nodes instead of ", wanted));
  }
  if (std::ranges::any_of(nodes, &fleet::PlacedServer::is_open)) return absl::OkStatus();
  return absl::UnavailableError(Text(name, " has no writer yet"));
}

}  // namespace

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
  ASSIGN_OR_RETURN(
      options->endpoints,
      options->remote->EndpointsOf(options->database.empty() ? kMainDatabase : options->database));
  return absl::OkStatus();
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
