// See node_drain.h.
#include "cli/command/node_drain.h"

#include <functional>
#include <vector>

#include "cli/command/remote.h"
#include "cli/fleet/client/survey.h"
#include "cli/fleet/core/records.h"
#include "cli/status/placement.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

// Each round asks every storage node and writer.
constexpr absl::Duration kDrainPoll = absl::Seconds(1);

// The controller's view: the time left, or else what holds the nodes up.
std::string DrainOutlook(const fleet::RemoteCluster& cluster, const fleet::DrainNames& names) {
  const v1::PlacementReport* const report = fleet::PlacementOf(cluster.state());
  if (report == nullptr) return "; no controller is heard";
  if (report->moves_under_way() > 0 || report->has_seconds_left()) {
    return "; in the cluster, " + MovesLeftText(*report);
  }
  if (!report->troubles().empty()) return "; " + Printable(report->troubles(0));
  for (const std::string& name :
       fleet::StorageNodesNamed(cluster.catalog(), names).value_or(std::vector<std::string>())) {
    const auto* const node = fleet::FindNamed(report->nodes(), name);
    if (node == nullptr || node->reasons().empty()) continue;
    const bool is_leaving = node->state() == node->DRAINING || node->state() == node->LOST;
    if (is_leaving) return Text("; ", name, ": ", Printable(node->reasons(0)));
  }
  return "";
}

// Until `check` returns anything but UNAVAILABLE for the observations of one round.
absl::Status AwaitObserved(fleet::RemoteCluster* cluster, const fleet::DrainNames& names,
                           run::Deadline deadline,
                           const std::function<absl::Status(const fleet::Observations&)>& check) {
  fleet::Survey survey;
  const fleet::Progress progress = ReportWaits();
  std::string left;
  for (run::Poll poll(deadline, kDrainPoll); poll.Next();) {
    absl::Status status = cluster->Refresh();
    if (status.ok()) {
      survey.AskAll(cluster->state());
      status = check(survey.observations());
    }
    if (!absl::IsUnavailable(status)) return status;
    left = Text(status.message(), DrainOutlook(*cluster, names));
    progress(left);
  }
  return absl::UnavailableError(Text("the drain is not finished, and goes on: ", left));
}

}  // namespace

absl::Status StartDrain(fleet::RemoteCluster* cluster, const fleet::DrainNames& names) {
  fleet::Survey survey;
  survey.AskAll(cluster->state());
  return cluster->Update([&](fleet::Catalog* catalog) {
    return fleet::BeginDrain(names, cluster->machines(), survey.observations(), catalog);
  });
}

absl::Status AwaitDrain(fleet::RemoteCluster* cluster, const fleet::DrainNames& names,
                        run::Deadline deadline) {
  return AwaitObserved(cluster, names, deadline, [&](const fleet::Observations& seen) {
    return fleet::CheckDrained(names, cluster->catalog(), cluster->machines(), seen);
  });
}

absl::Status RemoveMachine(fleet::RemoteCluster* cluster, const std::string& machine,
                           run::Deadline deadline) {
  fleet::Catalog without = cluster->catalog();
  RETURN_IF_ERROR(fleet::RemoveMachine(machine, &without));
  RETURN_IF_ERROR(StartDrain(cluster, {machine}));
  return AwaitObserved(cluster, {machine}, deadline, [&](const fleet::Observations& seen) {
    return cluster->Update([&](fleet::Catalog* catalog) {
      // After an unknown outcome the change may find its own effect.
      if (fleet::FindMachine(*catalog, machine) == nullptr) return absl::OkStatus();
      RETURN_IF_ERROR(fleet::CheckDrained({machine}, *catalog, cluster->machines(), seen));
      return fleet::RemoveMachine(machine, catalog);
    });
  });
}

}  // namespace sextant::cli
