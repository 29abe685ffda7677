// See simulated_fleet.h.
#include "agent/status/simulated_fleet.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_format.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/text.h"
#include "status/table.h"

namespace sextant::cli {
namespace {

using placement::Cause;

constexpr Cause kSimulatedCauses[] = {Cause::kRepair, Cause::kHost, Cause::kBalance};

std::string ChanceText(double part) { return absl::StrFormat("%.3g%%", 100 * part); }
std::string PointsText(double part) { return absl::StrFormat("%.1f", 100 * part); }

std::string RepairsText(const std::vector<absl::Duration>& times) {
  if (times.empty()) return "none";
  return Text(times.size(), ", in ", WholeSeconds(times[times.size() / 2]),
              " (median) and at most ", WholeSeconds(times.back()), " from the failure");
}

nlohmann::ordered_json RiskJson(const placement::Risk& risk) {
  return {{"write_quorum_by_3_nodes", risk.write_by_three},
          {"read_quorum_by_4_nodes", risk.read_by_four},
          {"read_quorum_by_zone_and_2_nodes", risk.read_by_zone_and_two}};
}

}  // namespace

std::string DrawSimulatedFleet(const placement::Scenario& scenario,
                               const placement::Outcome& outcome) {
  std::string moved;
  for (const Cause cause : kSimulatedCauses) {
    moved += Text(moved.empty() ? "" : ", ", SizeText(outcome.moved[static_cast<int>(cause)]),
                  " for ", NameOf(cause));
  }
  const placement::Risk &risk = outcome.risk, &random = outcome.risk_at_random;
  return Text(
      "simulated: ", scenario.nodes, " storage nodes, ",
      Counted(scenario.volumes, "volume", "volumes"), ", ", Counted(scenario.days, "day", "days"),
      ", seed ", scenario.seed, "\n\n",
      AlignedRows({{"groups", Text(outcome.groups, " in ", outcome.copysets, " copysets, ",
                                   SizeText(outcome.stored), " in all copies")},
                   {"use of a node",
                    Text(PointsText(outcome.least_use), "% to ", PointsText(outcome.most_use),
                         "% at the end; on no day more than ", PointsText(outcome.worst_spread),
                         " points apart")},
                   {"failures", Text(outcome.disk_failures, " of disks, ", outcome.reboots,
                                     " of machines, ", outcome.zone_outages, " of zones")},
                   {"moved", moved},
                   {"repairs of failed disks", RepairsText(outcome.repair_times)},
                   {"nodes that repair at once", Text("up to ", outcome.most_repairing)},
                   {"a group without write quorum", WholeSeconds(outcome.without_write_quorum)},
                   {"a group without read quorum", WholeSeconds(outcome.without_read_quorum)}}),
      "\n",
      AlignedRows(
          {{"if at once there fail", "some group loses its", "probability", "with random groups"},
           {"3 nodes", "write quorum", ChanceText(risk.write_by_three),
            ChanceText(random.write_by_three)},
           {"4 nodes", "read quorum", ChanceText(risk.read_by_four),
            ChanceText(random.read_by_four)},
           {"a zone and 2 nodes", "read quorum", ChanceText(risk.read_by_zone_and_two),
            ChanceText(random.read_by_zone_and_two)}}));
}

nlohmann::ordered_json SimulatedFleetJson(const placement::Scenario& scenario,
                                          const placement::Outcome& outcome) {
  nlohmann::ordered_json moved, repairs = nlohmann::ordered_json::array();
  for (const Cause cause : kSimulatedCauses) {
    moved[NameOf(cause)] = outcome.moved[static_cast<int>(cause)];
  }
  for (const absl::Duration time : outcome.repair_times) {
    repairs.push_back(absl::ToInt64Seconds(time));
  }
  return {{"simulated", true},
          {"nodes", scenario.nodes},
          {"volumes", scenario.volumes},
          {"days", scenario.days},
          {"seed", scenario.seed},
          {"stored_bytes_per_second", scenario.stored_bytes_per_second()},
          {"groups", outcome.groups},
          {"copysets", outcome.copysets},
          {"stored_bytes", outcome.stored},
          {"least_use", outcome.least_use},
          {"most_use", outcome.most_use},
          {"worst_spread", outcome.worst_spread},
          {"disk_failures", outcome.disk_failures},
          {"reboots", outcome.reboots},
          {"zone_outages", outcome.zone_outages},
          {"moved_bytes", std::move(moved)},
          {"repair_seconds", std::move(repairs)},
          {"most_repairing", outcome.most_repairing},
          {"seconds_without_write_quorum", absl::ToInt64Seconds(outcome.without_write_quorum)},
          {"seconds_without_read_quorum", absl::ToInt64Seconds(outcome.without_read_quorum)},
          {"risk", RiskJson(outcome.risk)},
          {"risk_at_random", RiskJson(outcome.risk_at_random)}};
}

}  // namespace sextant::cli
