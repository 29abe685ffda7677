// See agent_metrics.h.
#include "cli/fleet/agent/agent_metrics.h"

#include <vector>

#include "cli/fleet/core/records.h"
#include "cli/fleet/core/reports.h"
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

}  // namespace sextant::fleet
