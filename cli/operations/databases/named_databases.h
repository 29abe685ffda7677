// Creates, starts, stops and drops the named databases of a local cluster.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/run/deadline.h"
#include "local-cluster/databases.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {

// `dir`, or the folder of its cluster if it is that of a named database.
std::string WholeCluster(const std::string& dir);

// That cluster, if it runs and may have named databases or shards.
absl::StatusOr<LocalCluster> LockRunningCluster(const std::string& dir, absl::Duration timeout);

using NodeOutcomes = absl::StatusOr<std::vector<NodeOutcome>>;
// Appends the outcomes as DATABASE/NODE. An error does not keep the other databases from their
// turn.
absl::Status ForEachDatabase(const std::string& dir, std::vector<NodeOutcome>* outcomes,
                             const std::function<NodeOutcomes(const DatabaseFolder&)>& act);
NodeOutcomes StopDatabase(const DatabaseFolder& database, absl::Duration grace);
// Starts the compute nodes that do not run. The storage nodes must run.
absl::Status StartDatabases(const std::string& dir, const std::string& log_level, bool no_wait,
                            run::Deadline deadline, std::vector<NodeOutcome>* outcomes);

// Returns when its nodes serve it. After a failure it can be repeated.
// ALREADY_EXISTS: the cluster has that database. FAILED_PRECONDITION: it can have only main.
absl::Status CreateDatabase(const LocalCluster& cluster, const std::string& name,
                            const ClusterSettings& settings,
                            const std::optional<volume::Branch>& branch, run::Deadline deadline);
absl::Status AwaitEdgeServing(const ClusterState& cluster, const std::string& name,
                              run::Deadline deadline);

// Why the edge with this metrics address does not serve the database; empty: it does.
// FAILED_PRECONDITION: it never will. UNAVAILABLE: it does not answer.
absl::StatusOr<std::string> WhyEdgeLacks(const std::string& metrics, const std::string& database);

// UNAVAILABLE: a storage node does not answer, and the call must be repeated, unless `is_forced`.
absl::Status DropDatabase(const LocalCluster& cluster, const std::string& name, bool is_forced);
// The part of that which the storage nodes do.
absl::Status DeleteFromStorage(VolumeId volume, const std::vector<std::string>& names,
                               const std::vector<std::string>& addresses, bool is_forced);

}  // namespace sextant::cli
