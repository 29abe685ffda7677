// See branches.h.
#include "cli/command/branches.h"

#include <algorithm>
#include <iostream>

#include "absl/time/clock.h"
#include "cli/command/cluster.h"
#include "cli/command/named_databases.h"
#include "client/admin/branches.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/thread.h"

namespace sextant::cli {

GlobalOptions OfWholeCluster(GlobalOptions options) {
  options.dir = WholeCluster(options.dir);
  return options;
}

absl::Status AwaitOwnPages(const GlobalOptions& options, const char* purpose) {
  // It looks five times a second, and reports every two seconds.
  for (int look = 0;; ++look, run::Pause(absl::Milliseconds(200))) {
    ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(options));
    const v1::BranchProgress& branch = writer.status.branch();
    if (!writer.status.has_branch() || branch.state() == v1::BranchProgress::COPIED) return {};
    if (branch.state() == v1::BranchProgress::LOST) {
      return absl::FailedPreconditionError(branch.trouble());
    }
    if (look % 10 != 0) continue;
    std::cerr << purpose << " waits until the copy of the branch " << writer.status.database()
              << " has ended (" << admin::BranchProgressText(branch) << ")\n";
  }
}

absl::Status DropUnlessNeeded(const GlobalOptions& options, LockedCluster* cluster,
                              const std::string& name, bool is_forced) {
  ASSIGN_OR_RETURN(const std::vector<ListedDatabase> databases,
                   ClusterOf(OfWholeCluster(options))->Databases(/*with_main=*/true));
  std::optional<volume::Branch> own;
  for (const auto& [database, running] : databases) {
    if (database.name == name) own = database.branch;
    if (!database.branch.has_value() || database.branch->origin.parent != name ||
        database.state == "dropping" || admin::IsBranchCopied(database.endpoints)) {
      continue;
    }
    return absl::FailedPreconditionError(
        Text("the branch ", database.name, " may still need ", name,
             ": drop it first, or wait until `sextant branch list` shows it as copied"));
  }
  RETURN_IF_ERROR(cluster->Drop(name, is_forced));
  for (const auto& [parent, running] : databases) {
    if (!own.has_value() || parent.name != own->origin.parent) continue;
    if (admin::ReleaseParent(parent.endpoints, own->origin.HoldOf(name), absl::Seconds(5)).ok())
      break;
    std::cerr << "warning: " << parent.name << " does not answer, and may keep its log for " << name
              << " until the next `sextant branch create` there\n";
  }
  return absl::OkStatus();
}

void DropExpiredBranches(const GlobalOptions& options) {
  if (options.remote != nullptr) return;
  const auto databases = ClusterOf(OfWholeCluster(options))->Databases(/*with_main=*/false);
  for (const auto& [database, running] : databases.value_or(std::vector<ListedDatabase>())) {
    if (!database.branch.has_value() || !database.branch->IsExpiredAt(absl::Now())) continue;
    const auto cluster = LockCluster(options, "database drop");
    // Another command may have given the name to a new database meanwhile.
    if (cluster.ok() && (*cluster)->VolumeOf(database.name) != database.volume) continue;
    const absl::Status dropped =
        cluster.ok() ? DropUnlessNeeded(options, cluster->get(), database.name, /*is_forced=*/false)
                     : cluster.status();
    std::cerr << "the branch " << database.name << " has expired, "
              << (dropped.ok() ? "and was dropped" : Text("but stays for now: ", dropped.message()))
              << "\n";
  }
}

}  // namespace sextant::cli
