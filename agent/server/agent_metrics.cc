// See agent_metrics.h.
#include "agent/server/agent_metrics.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/ascii.h"
#include "agent/core/records.h"
#include "agent/core/reports.h"
#include "agent/status/placement.h"
#include "common/base/host_port.h"
#include "common/json/json_text.h"
#include "common/quorum/quorum.h"
#include "common/rpc/metric_values.h"

namespace sextant::fleet {
namespace {

void AddFleetMetrics(const v1::PlacementReport& report,
                     std::vector<prometheus::MetricFamily>* families) {
  constexpr auto kGauge = prometheus::MetricType::Gauge;
  prometheus::MetricFamily groups{
      "sextant_fleet_groups", "Protection groups by the number of copies that answer", kGauge, {}};
  for (int copies = 0; copies <= quorum::kMembers; ++copies) {
    const uint32_t count =
        copies < report.groups_by_copies_size() ? report.groups_by_copies(copies) : 0;
    groups.metric.push_back(rpc::MetricValue(kGauge, count, {{"copies", std::to_string(copies)}}));
  }
  prometheus::MetricFamily stored{
      "sextant_fleet_node_stored_bytes", "Size of a storage node's segments", kGauge, {}};
  prometheus::MetricFamily capacity{
      "sextant_fleet_node_capacity_bytes", "A storage node's part of its disk", kGauge, {}};
  for (const v1::PlacementReport::Node& node : report.nodes()) {
    const auto sample = [&node](uint64_t bytes) {
      return rpc::MetricValue(kGauge, static_cast<double>(bytes),
                              {{"node", node.name()}, {"node_zone", node.zone()}});
    };
    if (cli::IsUseKnown(node)) stored.metric.push_back(sample(node.stored_bytes()));
    capacity.metric.push_back(sample(node.capacity_bytes()));
  }
  families->insert(families->end(),
                   {groups, stored, capacity,
                    rpc::Gauge("sextant_fleet_unobserved_databases",
                               "Databases whose groups are not counted, because no writer answers",
                               static_cast<uint64_t>(report.unobserved_size())),
                    rpc::Gauge("sextant_fleet_moves_under_way", "Segments that are being moved",
                               report.moves_under_way()),
                    rpc::Gauge("sextant_fleet_moves_left", "Moves that wait or are under way",
                               report.moves_left()),
                    rpc::Gauge("sextant_fleet_move_bytes_left",
                               "Bytes that these moves have yet to copy", report.bytes_left())});
}

std::vector<prometheus::MetricFamily> MetricsOfAgent(const FleetState& state) {
  const MachineReport& own = *FindNamed(state.machines(), state.sender());
  uint64_t silent = 0, down = 0, crashes = 0;
  for (const MachineRecord& record : state.catalog().machines()) {
    const MachineReport* const machine = FindNamed(state.machines(), record.name());
    if (machine == nullptr || !IsLive(*machine)) ++silent;
  }
  for (const ServerReport& server : own.servers()) {
    if (server.state() != ServerReport::SERVING) ++down;
    crashes += server.crashes();
  }
  std::vector<prometheus::MetricFamily> families = {
      rpc::Gauge("sextant_agent_silent_machines",
                 "Machines of the catalog that this agent has not heard of for ten seconds",
                 silent),
      rpc::Gauge("sextant_agent_servers_down", "Servers of this machine that do not serve", down),
      rpc::Gauge("sextant_agent_troubles", "Troubles that `sextant node list` shows for it",
                 static_cast<uint64_t>(own.troubles_size())),
      rpc::Gauge("sextant_agent_server_crashes",
                 "Crashes of this machine's present servers since the agent started", crashes),
      rpc::Gauge("sextant_agent_catalog_version", "Version of this agent's copy of the catalog",
                 state.stamp().version())};
  // Every agent has the report, but each would repeat the series of all nodes.
  if (PlacementOf(state) == &own.placement()) AddFleetMetrics(own.placement(), &families);
  return families;
}

}  // namespace

std::shared_ptr<prometheus::Collectable> AgentMetrics(const Exchanger* exchanger) {
  return rpc::LiveMetrics([exchanger] { return MetricsOfAgent(exchanger->State()); });
}

std::string ScrapeTargets(const FleetState& state) {
  nlohmann::json groups = nlohmann::json::array();
  for (const MachineReport& machine : state.machines()) {
    if (state.stamp().version() > 0 && FindMachine(state.catalog(), machine.name()) == nullptr)
      continue;
    const auto add = [&](const std::string& kind, const std::string& name,
                         const std::string& database, const std::string& address) {
      if (address.empty()) return;
      groups.push_back({{"targets", nlohmann::json::array({address})},
                        {"labels",
                         {{"__meta_sextant_kind", kind},
                          {"__meta_sextant_name", name},
                          {"__meta_sextant_database", database},
                          {"__meta_sextant_machine", machine.name()},
                          {"__meta_sextant_zone", machine.zone()}}}});
    };
    const HostPort agent = ParseHostPort(machine.address()).value_or(HostPort());
    add("agent", machine.name(), "", WithPort(machine.address(), agent.port + 1));
    for (const ServerReport& server : machine.servers()) {
      add(absl::AsciiStrToLower(ServerReport::Kind_Name(server.kind())), server.name(),
          server.database(), server.metrics());
    }
  }
  return JsonText(groups);
}

}  // namespace sextant::fleet
