// See branches.h.
#include "cli/operations/databases/branches.h"

#include <algorithm>
#include <iostream>
#include <set>

#include "absl/time/clock.h"
#include "cli/operations/backup/archive_setting.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/databases/named_databases.h"
#include "client/admin/branches.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/thread.h"
#include "sql/request/database_settings.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kHoldReleaseTimeout = absl::Seconds(5);

absl::StatusOr<std::set<std::string>> HoldsInUse(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const auto databases,
                   ClusterOf(OfWholeCluster(options))->Databases(/*with_main=*/false));
  std::set<std::string> used;
  for (const auto& [database, running] : databases) {
    if (!database.branch.has_value() || database.state == "dropping") continue;
    used.insert(database.branch->origin.HoldOf(database.name));
  }
  return used;
}

}  // namespace

GlobalOptions OfWholeCluster(GlobalOptions options) {
  options.dir = WholeCluster(options.dir);
  return options;
}

// In a database without the table of settings they are all off, so setting one only creates it.
absl::Status WriteConsumer(const GlobalOptions& options, const char* sql,
                           std::vector<client::Value> parameters, absl::Duration timeout) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  const auto session = client::Client(endpoints).NewSession();
  ASSIGN_OR_RETURN(const client::Reply tables, session->Execute(sql::kHasSettingsTable));
  client::Request request;
  request.timeout = timeout;
  if (tables.rows()[0][0] == client::Value(int64_t{0})) {
    request.statements = {{sql::AlterDatabaseSql({{"foreign_keys", false}}), {}}};
    RETURN_IF_ERROR(session->Execute(request).status());
  }
  request.statements = {{sql, std::move(parameters)}};
  request.manages_users = true;
  return session->Execute(std::move(request)).status();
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
  bool has_served = false;
  for (const auto& [database, running] : databases) {
    if (database.name == name) {
      own = database.branch;
      has_served = database.state != "creating" && database.state != "restoring" &&
                   database.state != "dropping";
    }
    if (!database.branch.has_value() || database.branch->origin.parent != name ||
        database.state == "dropping" || admin::IsBranchCopied(database.endpoints)) {
      continue;
    }
    return absl::FailedPreconditionError(
        Text("the branch ", database.name, " may still need ", name,
             ": drop it first, or wait until `sextant branch list` shows it as copied"));
  }
  if (has_served) FinishArchive(cluster->OptionsOf(name), name);
  absl::Status dropped = cluster->Drop(name, is_forced);
  // A drop that waits for a storage node needs the parent no more either.
  if (own.has_value()) ReleaseHold(options, own->origin, name);
  return dropped;
}

// The hold is named, and not looked up, because the parent's status may need another login.
void ReleaseHold(const GlobalOptions& options, const volume::BranchOrigin& origin,
                 const std::string& branch) {
  const std::string hold = origin.HoldOf(branch);
  if (const auto used = HoldsInUse(options); !used.ok() || used->contains(hold)) return;
  const auto databases = ClusterOf(OfWholeCluster(options))->Databases(/*with_main=*/true);
  for (const auto& [parent, running] : databases.value_or(std::vector<ListedDatabase>())) {
    if (parent.name != origin.parent) continue;
    if (admin::ReleaseParent(parent.endpoints, hold, kHoldReleaseTimeout).ok()) return;
    std::cerr << "warning: " << parent.name << " does not answer, and may keep its log for "
              << branch
              << (ClusterOf(options)->HasController() ? " until it does\n"
                                                      : " until the next `sextant branch list`\n");
  }
}

absl::Status ReleaseUnusedHolds(const GlobalOptions& options, const std::string& writer,
                                const v1::NamedConsumers& consumers) {
  ASSIGN_OR_RETURN(const std::set<std::string> used, HoldsInUse(options));
  for (const std::string& hold : admin::UnusedHolds(consumers, used)) {
    RETURN_IF_ERROR(admin::ReleaseParent({writer}, hold, kHoldReleaseTimeout));
  }
  return absl::OkStatus();
}

void SweepHolds(const GlobalOptions& options, const std::vector<DatabaseView>& databases) {
  if (ClusterOf(options)->HasController()) return;
  const auto used = HoldsInUse(options);
  for (const DatabaseView& parent : databases) {
    if (!used.ok() || admin::UnusedHolds(parent.consumers, *used).empty()) continue;
    const auto lock = LockCluster(options, "branch list", absl::ZeroDuration());
    if (!lock.ok()) return;
    const absl::Status released =
        ReleaseUnusedHolds(options, parent.writer.listen, parent.consumers);
    if (released.ok()) continue;
    std::cerr << "warning: " << parent.name
              << " keeps its log for a branch that is gone: " << released.message() << "\n";
  }
}

void DropExpiredBranches(const GlobalOptions& options) {
  if (ClusterOf(options)->HasController()) return;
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
