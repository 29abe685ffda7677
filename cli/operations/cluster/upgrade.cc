// See upgrade.h.
#include "cli/operations/cluster/upgrade.h"

#include <filesystem>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {

std::string UpgradeFlags::folder() const {
  return to.empty() ? to : std::filesystem::absolute(to).string();
}

absl::StatusOr<Upgraded> UpgradeCluster(Cluster& cluster, const UpgradeFlags& flags) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ProgramChange> change, cluster.LockForUpgrade(flags));
  ASSIGN_OR_RETURN(const std::vector<ProgramComparison> parts, change->Compare());
  for (const ProgramComparison& part : parts)
    RETURN_IF_ERROR(CheckDowngrade(part, flags.is_forced));
  RETURN_IF_ERROR(change->AwaitReady());
  if (!flags.only_checks) return change->Apply();
  return Upgraded{.summary = Text("the cluster can change to ", change->NameOfTarget(), "\n")};
}

}  // namespace sextant::cli
