// The file that says where the compute nodes of each database are (docs/guides/databases.md).
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"

namespace sextant::client {

struct DatabaseEntry {
  std::string name;
  VolumeId volume;                 // none: the file does not say
  std::vector<std::string> nodes;  // HOST:PORT
  std::string login_file;          // with the login of an admin of this database; empty: none
  bool operator==(const DatabaseEntry&) const = default;
};

// Of the databases that `volume` selects (common/base/database.h).
std::vector<std::string> NodesOfVolume(const std::vector<DatabaseEntry>& databases,
                                       VolumeId volume);

std::string DatabaseListText(const std::vector<DatabaseEntry>& databases);
// INVALID_ARGUMENT: what is wrong with the text, or why the file cannot be read.
absl::StatusOr<std::vector<DatabaseEntry>> ParseDatabaseList(const std::string& text);
absl::StatusOr<std::vector<DatabaseEntry>> ReadDatabaseList(const std::string& path);
// Only main and its shards, in the order of their numbers.
absl::StatusOr<std::vector<DatabaseEntry>> ReadShardList(const std::string& path);
// UNAVAILABLE: the file cannot be read, or does not have that volume.
absl::StatusOr<std::vector<std::string>> ReadNodesOfShard(const std::string& path, VolumeId volume);

}  // namespace sextant::client
