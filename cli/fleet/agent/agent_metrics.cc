// See agent_metrics.h.
#include "cli/fleet/agent/agent_metrics.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/ascii.h"
#include "cli/fleet/core/records.h"
#include "cli/fleet/core/reports.h"
#include "common/base/host_port.h"
#include "common/json/json_text.h"
#include "common/rpc/metric_values.h"

namespace sextant::fleet {
namespace {

class AgentCollectable final : public prometheus::Collectable {
 public:
  explicit AgentCollectable(const Exchanger* exchanger) : exchanger_(*exchanger) {}

  std::vector<prometheus::MetricFamily> Collect() const override {
    const FleetState state = exchanger_.State();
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
    return {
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
  }

 private:
  const Exchanger& exchanger_;
};

}  // namespace

std::shared_ptr<prometheus::Collectable> AgentMetrics(const Exchanger* exchanger) {
  return std::make_shared<AgentCollectable>(exchanger);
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
