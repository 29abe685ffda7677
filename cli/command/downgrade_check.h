// Checks, before any node is touched, what a cluster would lose under other server programs.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "client/admin/feature_use.h"
#include "local-cluster/cluster_state.h"
#include "local-cluster/launch_command.h"
#include "local-cluster/programs.h"

namespace sextant::cli {

// The features and settings of a local cluster or region that `target` lacks.
absl::StatusOr<std::vector<admin::FeatureLoss>> LossesOf(const std::string& dir,
                                                         const ClusterState& state,
                                                         const Binaries& target);

// The same for programs with the features `has`, under agents or at --endpoints. The present
// programs cannot be run here, so they are assumed to have the features of this release.
absl::StatusOr<std::vector<admin::FeatureLoss>> LossesAt(const GlobalOptions& options,
                                                         const FeatureSet& has);

// Prints the losses that do not prevent the change as warnings, after `prefix`. FAILED_PRECONDITION
// lists the others.
absl::Status RefuseLosses(const std::vector<admin::FeatureLoss>& losses, const Binaries& target,
                          bool is_forced, const std::string& prefix = "");

// Releases before 0.4.0 open a storage directory only if its node has emptied the journal.
bool KnowsJournal(const std::string& version);
// Whether the log of such a release says that it has met a journal.
bool RefusesJournal(std::string_view log);

// The number of users of the database, read at one compute node. UNAUTHENTICATED or
// PERMISSION_DENIED: this process is not logged in as an admin.
absl::StatusOr<int64_t> CountUsers(const std::string& address);
// Returns when the writer and `nodes` enforce the users of a database that was just imported. A
// node that refuses the request enforces them already, and a volume of another engine has none.
void AwaitImportedUsers(const std::string& writer, const std::vector<std::string>& nodes = {});

}  // namespace sextant::cli
