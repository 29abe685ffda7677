// How commands find a cluster of agents, ask it, restart its servers and wait for it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "agent/client/founding.h"
#include "agent/client/remote_cluster.h"
#include "cli/operations/cluster/cluster.h"
#include "common/run/deadline.h"

namespace sextant::cli {

// Sets options->remote if --dir names such a cluster and there are no --endpoints. The process then
// uses its TLS files. If no agent answers, the addresses that were saved last are used.
// UNAVAILABLE: the folder has local machines, and none of them runs.
absl::Status FindRemoteCluster(GlobalOptions* options);
// Sets options->endpoints to the compute nodes of --database.
absl::Status SelectRemoteDatabase(GlobalOptions* options);
absl::StatusOr<GlobalOptions> OptionsOfRemoteDatabase(GlobalOptions options, std::string name);
// FAILED_PRECONDITION: the command works only with agents. UNAVAILABLE: none answers.
absl::StatusOr<fleet::RemoteCluster*> NeedAgents(const GlobalOptions& options);
std::unique_ptr<Cluster> ClusterOfAgents(const GlobalOptions& options);

// The copies outlast a refresh.
std::vector<ClusterServer> CopiesOf(const std::vector<fleet::PlacedServer>& servers);
// Restarts the node at once, whatever its role, and waits until it serves again.
absl::Status RestartAtAgent(fleet::RemoteCluster* cluster, const ClusterServer& node,
                            const RestartOptions& options, bool discards_main = false);
absl::Status NotServingYet(const std::string& name, const fleet::ServerReport& server);

// Tells on standard error what a command is waiting for, at most every two seconds.
fleet::Progress ReportWaits();
// The same for reasons that have lasted two seconds. A start passes through states that read like
// errors, such as a writer that is fenced.
fleet::Progress ReportLastingWaits();
// Until the database has a writer, and as many compute nodes as it wants, which all serve.
absl::Status AwaitDatabase(fleet::RemoteCluster* cluster, const std::string& name,
                           run::Deadline deadline);
// What the controller has last seen. UNAVAILABLE: none is heard within a few seconds.
absl::StatusOr<v1::PlacementReport> AwaitPlacement(fleet::RemoteCluster* cluster);

// Volumes on the storage nodes that the catalog lacks. Nothing deletes them.
void WarnOfUnknownVolumes(const fleet::RemoteCluster& cluster);
// What a cluster without TLS needs once the database has users.
std::string HowToLogAgentsIn(const std::string& database);

}  // namespace sextant::cli
