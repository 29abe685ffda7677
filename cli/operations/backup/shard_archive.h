// How the archive of a database reaches all its shards. Each has a setting of its own, which is
// that of shard 0 with a mark.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/setting.h"
#include "cli/command/context.h"
#include "client/volume.h"

namespace sextant::cli {

// With which commands reach each shard of the database. Without shards that is `options`.
absl::StatusOr<std::vector<GlobalOptions>> OptionsOfShards(const GlobalOptions& options);

// Precedes the start of an archive.
absl::Status PrepareShardsForArchive(const GlobalOptions& options);

// Gives the other shards the setting of shard 0, if that has one. With `takes_over`, their writers
// may take their archives over.
absl::Status ExtendArchive(const std::vector<GlobalOptions>& shards, bool takes_over);

// Lets the archive of a split's new shard begin before its first commit as a shard. It does nothing
// for a database that is not archived.
class NewShardArchive {
 public:
  NewShardArchive(GlobalOptions first, GlobalOptions added, uint32_t number)
      : first_(std::move(first)), added_(std::move(added)), number_(number) {}

  // Before the copy.
  absl::Status Prepare();
  // As Split::before_commit.
  absl::Status Begin();
  // After the split. Says on standard error if the shard cannot be restored yet.
  void Await();

 private:
  const GlobalOptions first_, added_;
  const uint32_t number_;
  std::optional<backup::ArchiveSetting> setting_;
  std::unique_ptr<client::Volume> volume_;
  std::unique_ptr<client::ReadPoint> split_after_;  // held until the writer archives from there
};

}  // namespace sextant::cli
