// See prune.h.
#include "compute-node/archiver/prune.h"

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/archive/maintenance.h"
#include "common/base/status.h"
#include "compute-node/archiver/target_watch.h"

namespace sextant::backup {
namespace {

// nullopt: not all indexes can be read, for they are damaged or encrypted with another key.
absl::StatusOr<std::optional<std::set<std::string>>> PagesThatAreNamed(
    const Archive& archive, const std::vector<const Snapshot*>& snapshots) {
  std::set<std::string> names;
  for (const Snapshot* snapshot : snapshots) {
    const absl::StatusOr<PageIndex> index = archive.GetIndex(snapshot->id);
    if (absl::IsDataLoss(index.status()) || absl::IsFailedPrecondition(index.status())) {
      return std::nullopt;
    }
    RETURN_IF_ERROR(index.status());
    for (const PageChunk& chunk : index->chunks) names.insert(chunk.name);
  }
  return names;
}

}  // namespace

absl::Status Prune(compute::WriterVolume* volume, Archive* archive, int64_t horizon_us,
                   const Pace& pace) {
  RETURN_IF_ERROR(ConfirmWriter(volume));
  const ArchiveCatalog catalog = archive->catalog();
  ASSIGN_OR_RETURN(const std::optional<std::set<std::string>> named,
                   PagesThatAreNamed(*archive, Kept(catalog, horizon_us)));
  std::vector<std::string> names = Needless(catalog, horizon_us, volume->epoch(), named);
  if (const std::optional<History> history = archive->history()) {
    const std::vector<std::string> branches =
        ExpiredBranches(archive->all(), *history, horizon_us - UnwitnessedUs(catalog, Lsn()));
    names.insert(names.end(), branches.begin(), branches.end());
  }
  for (const std::string& name : names) {
    RETURN_IF_ERROR(archive->Delete(name));
    RETURN_IF_ERROR(pace(0));
  }
  return absl::OkStatus();
}

}  // namespace sextant::backup
