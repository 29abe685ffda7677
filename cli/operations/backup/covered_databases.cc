// See covered_databases.h.
#include "cli/operations/backup/covered_databases.h"

#include "client/admin/status_client.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {

absl::StatusOr<CoveredDatabases> FindCoveredDatabases(const GlobalOptions& options,
                                                      const Cluster& cluster, bool with_temporary) {
  if (!options.database.empty() || options.has_given_endpoints()) return CoveredDatabases();
  ASSIGN_OR_RETURN(const std::vector<ListedDatabase> all, cluster.Databases(/*with_main=*/true));
  // --dir may be the folder of one database.
  if (all.empty() || all.front().view.name != kMainDatabase) return CoveredDatabases();
  CoveredDatabases covered{.is_whole_cluster = true};
  for (const ListedDatabase& listed : all) {
    const DatabaseView& view = listed.view;
    if (view.name == kMainDatabase || shard::IsShardName(view.name)) continue;
    if (view.state == "creating" || view.state == "restoring" || view.state == "dropping") continue;
    if (!with_temporary && view.branch.has_value() && view.branch->expires != 0) continue;
    covered.others.push_back(view.name);
  }
  return covered;
}

void AddFailure(const std::string& database, const absl::Status& error, absl::Status* all) {
  if (error.ok()) return;
  *all = absl::Status(all->ok() ? error.code() : all->code(),
                      Text(all->message(), all->ok() ? "" : "\n", database, ": ", error.message()));
}

absl::Status ExplainLoginOf(const std::string& database, const absl::Status& error) {
  if (!admin::IsLoginRejected(error)) return error;
  return absl::Status(error.code(),
                      Text(error.message(), ". Run the command with --database ", database,
                           " and its admin's login, or store that login as \"Without TLS\" in "
                           "docs/guides/security.md says"));
}

}  // namespace sextant::cli
