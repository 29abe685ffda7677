// `sextant cluster events`: what has happened to the machines, nodes and databases of agents.
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/time/clock.h"
#include "agent/core/events.h"
#include "agent/status/overview.h"
#include "cli/operations/cluster/remote.h"
#include "common/base/format.h"
#include "common/base/status.h"

namespace sextant::cli {
namespace {

absl::StatusOr<std::vector<fleet::FleetEvent>> EventsSince(const fleet::RemoteCluster& cluster,
                                                           absl::Time since) {
  std::vector<fleet::FleetEvent> reported = fleet::ReportedEvents(cluster.machines());
  if (reported.empty() || fleet::HasCatalogWriter(cluster.state())) {
    ASSIGN_OR_RETURN(const std::unique_ptr<fleet::CatalogStore> store, cluster.OpenStore());
    return store->ReadEvents(since, fleet::kKeptEvents);
  }
  std::cerr << "warning: the catalog has no writer, so these are only the last events that its "
               "controller has reported\n";
  std::erase_if(reported, [since](const fleet::FleetEvent& event) {
    return absl::FromUnixMillis(event.at_ms()) < since;
  });
  return reported;
}

absl::Status ShowEvents(const GlobalOptions& options, const std::string& since) {
  ASSIGN_OR_RETURN(const absl::Time start,
                   ParsePointInTime(since, absl::Now(), "a duration such as 7d, or a time",
                                    BarePeriod::kBeforeNow));
  ASSIGN_OR_RETURN(const fleet::RemoteCluster* const cluster, NeedAgents(options));
  ASSIGN_OR_RETURN(const std::vector<fleet::FleetEvent> events, EventsSince(*cluster, start));
  return PrintResult(options, {{"events", EventsJson(events)}}, DrawEvents(events));
}

}  // namespace

void AddEventsVerb(args::Command* noun, Cli* cli) {
  const auto since = std::make_shared<std::string>("24h");
  AddVerb(noun, cli, "events", "Lists what has happened to machines, nodes and databases.",
          Target::kClusterInDir, ShowEvents, since)
      ->add_option("--since", *since, "How far back the list reaches, such as 90m or 7d [24h].")
      ->type_name("PERIOD");
}

}  // namespace sextant::cli
