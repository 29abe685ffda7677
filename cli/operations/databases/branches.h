// What other commands do about branches.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/cluster/locked_cluster.h"
#include "cli/operations/databases/database_views.h"
#include "client/types.h"

namespace sextant::cli {

// Returns once the database needs no parent, and tells of the wait meanwhile.
// `purpose` is what waits, such as "an archive". FAILED_PRECONDITION: the parent is lost.
absl::Status AwaitOwnPages(const GlobalOptions& options, const char* purpose);

// Drops any database, unless a branch still needs it. It finishes the archive first, and a branch
// lets go of its parent.
absl::Status DropUnlessNeeded(const GlobalOptions& options, LockedCluster* cluster,
                              const std::string& name, bool is_forced);

// A local cluster has no controller, so its commands do this. A failure is only a warning.
void DropExpiredBranches(const GlobalOptions& options);

// Releases the holds of a parent for which the cluster lists no branch. The caller has the lock.
absl::Status ReleaseUnusedHolds(const GlobalOptions& options, const std::string& writer,
                                const v1::NamedConsumers& consumers);
// The same for all `databases` of a local cluster, unless another command has the lock.
void SweepHolds(const GlobalOptions& options, const std::vector<DatabaseView>& databases);
// Releases the hold of `branch`, unless that still uses it. A failure is only a warning.
void ReleaseHold(const GlobalOptions& options, const volume::BranchOrigin& origin,
                 const std::string& branch);

// `options` with the folder of the whole cluster, in place of that of one database.
GlobalOptions OfWholeCluster(GlobalOptions options);

// Runs a statement of sql/request/named_consumer.h. Without a timeout, it waits for as long
// as the holder of the write lock makes progress.
absl::Status WriteConsumer(const GlobalOptions& options, const char* sql,
                           std::vector<client::Value> parameters,
                           absl::Duration timeout = absl::ZeroDuration());

}  // namespace sextant::cli
