// ArchiveRecord: where a cluster notes that it is archived as a whole, so that later databases
// join.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/archive/setting.h"
#include "cli/command/context.h"

namespace sextant::cli {

class ArchiveRecord {
 public:
  virtual ~ArchiveRecord() = default;

  // Whether a controller can archive the catalog, and the databases that the command cannot reach.
  virtual bool HasArchivingController() = 0;
  // Whether a `cluster restore` has not finished.
  virtual bool IsBeingRestored() const = 0;
  // FAILED_PRECONDITION: a machine that may come to write the archive does not reach it.
  virtual absl::Status CheckTarget(const std::string& to) = 0;

  virtual std::optional<backup::ArchiveSetting> Read() const = 0;
  // `databases` have the setting already.
  virtual absl::Status Write(const backup::ArchiveSetting& setting,
                             const std::vector<std::string>& databases) = 0;
  virtual absl::Status Clear() = 0;
  // Until the archive has the catalog as it is known now, if there is one.
  virtual absl::Status AwaitCatalog(absl::Duration timeout) = 0;
  // Sees to it that a new database gets the setting. False: that is not possible yet.
  virtual absl::StatusOr<bool> Include(const GlobalOptions& database,
                                       const backup::ArchiveSetting& setting) = 0;
};

std::unique_ptr<ArchiveRecord> ArchiveRecordInFolder(const std::string& dir);
// `cluster` outlives the result.
std::unique_ptr<ArchiveRecord> ArchiveRecordInCatalog(fleet::RemoteCluster* cluster);

inline constexpr absl::Duration kArchivedCatalogTimeout = absl::Seconds(20);

}  // namespace sextant::cli
