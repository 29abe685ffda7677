// See server_plan.h.
#include "agent/server/server_plan.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "agent/client/agent_calls.h"
#include "agent/core/branches.h"
#include "agent/core/records.h"
#include "agent/core/scheduler.h"
#include "agent/server/own_address.h"
#include "agent/server/ports.h"
#include "common/base/database.h"
#include "common/base/text.h"
#include "local-cluster/databases.h"
#include "sql/shard/shard_name.h"

namespace sextant::fleet {
namespace {

using Words = std::vector<std::string>;

std::string KeyOf(const AdoptedServer& adopted) {
  return "adopted." + std::filesystem::path(adopted.config).stem().string();
}

class ServerPlanner {
 public:
  ServerPlanner(const MachineSetup& setup, const MachineNow& now, v1::MachineState* state)
      : setup_(setup), flags_(setup.flags), now_(now), state_(*state) {}

  ServerPlan Plan() && {
    for (int i = 0; i < flags_.storage_nodes.value_or(0); ++i) AddStorageNode(i);
    for (const AdoptedServer& adopted : setup_.adopted) AddAdopted(adopted);
    for (const DatabaseRecord& database : now_.catalog.databases()) {
      if (!now_.owns_name || !MayRun(database, now_.has_catalog_volume)) continue;
      for (const Assignment& node : database.compute_nodes()) {
        if (node.machine() == state_.name()) AddComputeNode(database, node);
      }
    }
    if (!flags_.has_no_edge && flags_.adopt.empty()) AddEdge();
    EraseIf(state_.mutable_ports(), [this](const v1::MachineState::Ports& ports) {
      return std::ranges::count(plan_.servers, ports.server(), &ServerSpec::key) == 0 &&
             std::ranges::count(now_.running, ports.server()) == 0;
    });
    return std::move(plan_);
  }

 private:
  std::string Bound(int port) const {
    return JoinHostPort(flags_.bound.host, flags_.bound.port + port);
  }
  std::string Announced(const std::string& bound) const {
    const std::optional<HostPort> at = ParseHostPort(bound);
    const bool is_own = at.has_value() && (IsWildcard(at->host) || at->host == flags_.bound.host);
    return is_own ? JoinHostPort(now_.host, at->port) : bound;
  }

  // `server` has its addresses as they are bound.
  void Add(const std::string& key, ServerReport server, Words flags) {
    const ServerReport::Kind kind = server.kind();
    flags.insert(flags.begin(), {kind == ServerReport::STORAGE   ? now_.programs.storage_node
                                 : kind == ServerReport::COMPUTE ? now_.programs.compute_node
                                                                 : now_.programs.edge_node(),
                                 "--ready-file", cli::ReadyPath(setup_.dir, key)});
    const bool is_of_other_database = !server.database().empty() &&
                                      server.database() != kMainDatabase &&
                                      !server.name().starts_with(server.database());
    const std::string log =
        is_of_other_database ? Text(server.database(), "-", server.name()) : server.name();
    cli::LaunchOptions launch{.command = std::move(flags),
                              .log_file = cli::LogPath(setup_.dir, log),
                              .drop_environment = setup_.own_variables,
                              .directory = setup_.dir};
    // An adopted node has its first zone in its settings, which the environment overrides.
    if (kind == ServerReport::STORAGE && !state_.former_zones().empty()) {
      launch.add_environment = {"SEXTANT_ZONE=" + state_.zone(),
                                "SEXTANT_FORMER_ZONE=" + absl::StrJoin(state_.former_zones(), ",")};
    }
    server.set_listen(Announced(server.listen()));
    server.set_metrics(Announced(server.metrics()));
    server.set_http(Announced(server.http()));
    server.set_mysql(Announced(server.mysql()));
    plan_.servers.push_back({key, std::move(server), std::move(launch)});
  }

  // What every server gets that follows the cluster.
  Words FleetFlags(const ServerReport& server, const std::string& config) const {
    Words flags = {"--node-name", server.name(), "--fleet-file", FleetFilePath(setup_.dir)};
    const auto add = [&flags](const char* flag, const std::string& value) {
      if (!value.empty()) flags.insert(flags.end(), {flag, value});
    };
    add("--config", config);
    add("--listen", server.listen());
    add("--metrics-listen", server.metrics());
    add("--http-listen", server.http());
    add("--mysql-listen", server.mysql());
    add("--tls-cert", setup_.tls.cert);
    add("--tls-ca", setup_.tls.ca);
    add("--database", server.database());
    if (flags_.log.level != rpc::LogOptions().level) add("--log-level", flags_.log.level);
    if (flags_.log.format != rpc::LogOptions().format) add("--log-format", flags_.log.format);
    if (server.kind() == ServerReport::COMPUTE) add("--role", "reader");
    const bool is_edge = server.kind() == ServerReport::EDGE;
    const bool is_of_main = shard::DatabaseOfClients(server.database()) == kMainDatabase;
    // The report names all databases, so the users of the others do not get it.
    if (is_of_main) add("--placement-file", PlacementFilePath(setup_.dir));
    const bool routes = is_of_main && now_.catalog.other_regions().empty();
    if (is_edge || routes) add("--databases", cli::DatabaseListPath(setup_.dir));
    if (is_edge && now_.has_edge_login) {
      add("--login-file", Text(LoginsPath(setup_.dir), "/", kMainDatabase));
    }
    return flags;
  }

  ServerReport NewServer(ServerReport::Kind kind, const std::string& name, int port) const {
    ServerReport server;
    server.set_kind(kind);
    server.set_name(name);
    server.set_listen(Bound(port));
    server.set_metrics(Bound(port + 1));
    return server;
  }

  void AddStorageNode(int index) {
    const std::string name = StorageNodeName(state_.name(), index);
    const ServerReport server = NewServer(ServerReport::STORAGE, name, StoragePort(index));
    Words flags = FleetFlags(server, flags_.storage_config);
    flags.insert(flags.end(),
                 {"--zone", state_.zone(), "--data-dir", cli::DataPath(setup_.dir, name)});
    Add(name, server, std::move(flags));
  }

  void AddEdge() {
    ServerReport server = NewServer(ServerReport::EDGE, state_.name() + "-edge", kEdgePort);
    server.set_http(flags_.http_listen);
    server.set_mysql(flags_.mysql_listen);
    Add(server.name(), server, FleetFlags(server, flags_.edge_config));
  }

  void AddComputeNode(const DatabaseRecord& database, const v1::Assignment& node) {
    const std::string& name = node.node();
    if (IsAdopted(database.name(), name)) return;
    const std::string key = Text(name, ".", FormatVolumeId(VolumeId(database.volume())));
    const std::optional<int> slot = SlotOf(key, database.name() == kMainDatabase);
    if (!slot.has_value()) {
      plan_.trouble = absl::ResourceExhaustedError(Text("no ports are left for ", name,
                                                        ": a machine runs up to ", kComputeSlots,
                                                        " compute nodes"));
      return;
    }
    ServerReport server = NewServer(ServerReport::COMPUTE, name, ComputePort(*slot));
    server.set_database(database.name());
    server.set_volume(database.volume());
    const bool is_catalog = database.name() == kCatalogDatabase;
    if (!is_catalog) {
      server.set_http(Bound(ComputePort(*slot) + 2));
      server.set_mysql(Bound(ComputePort(*slot) + 3));
    }
    Words flags = FleetFlags(server, flags_.compute_config);
    if (node.is_read_only()) flags.emplace_back("--read-only");
    if (const std::optional<volume::Branch> branch = BranchOf(database)) {
      flags.insert(flags.end(), {"--branch-of", branch->origin.ToText(), "--databases",
                                 cli::DatabaseListPath(setup_.dir)});
    }
    if (is_catalog) {
      flags.insert(flags.end(), {"--page-cache", "16MiB", "--page-file", "0", "--sql-threads", "2",
                                 "--no-failover=false", "--require-login=false"});
    }
    Add(key, std::move(server), std::move(flags));
  }

  // Slot 0 is kept for main, so that its ports are known, and a node of main takes it at its
  // next start. The others are used in turn: a client
  // with an old address should find nobody there, not another database.
  std::optional<int> SlotOf(const std::string& key, bool is_main) {
    std::set<int> taken;
    for (const v1::MachineState::Ports& ports : state_.ports()) {
      taken.insert(static_cast<int>(ports.slot()));
    }
    for (v1::MachineState::Ports& ports : *state_.mutable_ports()) {
      if (ports.server() != key) continue;
      const bool may_move = is_main && std::ranges::count(now_.running, key) == 0;
      if (may_move && !taken.contains(0) && !IsUsedByAdopted(0)) ports.set_slot(0);
      return static_cast<int>(ports.slot());
    }
    for (int turn = is_main ? 0 : 1; turn < kComputeSlots; ++turn) {
      const int slot =
          turn == 0 ? 0
                    : (static_cast<int>(state_.last_slot()) + turn - 1) % (kComputeSlots - 1) + 1;
      if (taken.contains(slot) || IsUsedByAdopted(slot)) continue;
      v1::MachineState::Ports& ports = *state_.add_ports();
      ports.set_server(key);
      ports.set_slot(static_cast<uint32_t>(slot));
      if (slot != 0) state_.set_last_slot(ports.slot());
      return slot;
    }
    return std::nullopt;
  }

  bool IsUsedByAdopted(int slot) const {
    const int first = flags_.bound.port + ComputePort(slot);
    return std::ranges::any_of(setup_.adopted, [first](const AdoptedServer& adopted) {
      const ServerReport& server = adopted.server;
      return std::ranges::any_of(
          Words{server.listen(), server.metrics(), server.http(), server.mysql()},
          [first](const std::string& address) {
            const int port = ParseHostPort(address).value_or(HostPort()).port;
            return port >= first && port < first + ComputePort(1) - ComputePort(0);
          });
    });
  }

  bool IsAdopted(const std::string& database, const std::string& name) const {
    return std::ranges::any_of(setup_.adopted, [&](const AdoptedServer& adopted) {
      return adopted.server.database() == database && adopted.server.name() == name;
    });
  }

  // It keeps its lists until the catalog has its database. From then on the catalog decides.
  void AddAdopted(const AdoptedServer& adopted) {
    ServerReport server = adopted.server;
    const bool is_compute = server.kind() == ServerReport::COMPUTE;
    const std::string name = is_compute ? server.database() : kMainDatabase;
    const DatabaseRecord* const database = FindDatabase(now_.catalog, name);
    if (std::ranges::count(state_.recorded_databases(), name) == 0) {
      if (database == nullptr) {
        server.set_is_static(true);
        return Add(KeyOf(adopted), std::move(server), {"--config", adopted.config});
      }
      state_.add_recorded_databases(name);
    }
    if (is_compute) {
      const auto is_this = [&](const Assignment& node) {
        return node.node() == server.name() && node.machine() == state_.name();
      };
      if (database == nullptr || !HasVolume(*database) ||
          std::ranges::none_of(database->compute_nodes(), is_this)) {
        return;
      }
      server.set_volume(database->volume());
    }
    Add(KeyOf(adopted), server, FleetFlags(server, SettingsPath(setup_.dir, adopted)));
  }

  const MachineSetup& setup_;
  const AgentFlags& flags_;
  const MachineNow& now_;
  v1::MachineState& state_;
  ServerPlan plan_;
};

}  // namespace

ServerPlan PlanServers(const MachineSetup& setup, const MachineNow& now, v1::MachineState* state) {
  return ServerPlanner(setup, now, state).Plan();
}

std::string StorageNodeName(const std::string& machine, int index) {
  return Text(machine, "-", std::string(1, static_cast<char>('a' + index)));
}
std::string FleetFilePath(const std::string& dir) { return dir + "/fleet.json"; }
std::string PlacementFilePath(const std::string& dir) { return dir + "/run/placement.json"; }
std::string LoginsPath(const std::string& dir) { return dir + "/logins"; }
std::string SettingsPath(const std::string& dir, const AdoptedServer& adopted) {
  return Text(dir, "/run/", KeyOf(adopted), ".yaml");
}

}  // namespace sextant::fleet
