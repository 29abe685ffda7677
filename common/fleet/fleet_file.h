// The fleet file: where the nodes of a cluster are now. An agent writes it, and the servers of its
// machine reload it (--fleet-file). docs/design/formats.md has the format.
//
// The file only says where to look. It may be stale or wrong, so no server takes its word for
// anything that a quorum decides.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/auth/revocation.h"
#include "common/base/ids.h"
#include "common/fleet/memory_shares.h"

namespace sextant::fleet {

struct NodeLocation {
  std::string name;
  std::string zone;
  std::string address;  // HOST:PORT
  bool operator==(const NodeLocation&) const = default;
};

struct DatabaseLocation {
  std::string name;
  VolumeId volume;
  // The storage nodes that the volume was made on. They may have been replaced since.
  std::vector<std::string> founders;
  std::vector<NodeLocation> compute_nodes;
  // The storage nodes that were last seen to have a segment of it, or are to get one. Empty: it is
  // not known, and any may.
  std::vector<std::string> holders;
  bool operator==(const DatabaseLocation&) const = default;
};

// Another region. Regions have only the database main.
struct RegionLocation {
  std::string name;
  std::vector<NodeLocation> storage_nodes;
  std::vector<NodeLocation> compute_nodes;
  bool operator==(const RegionLocation&) const = default;
};

struct FleetFile {
  std::vector<NodeLocation> storage_nodes;
  std::vector<DatabaseLocation> databases;
  std::string region;  // of this cluster; empty: there is only one
  std::vector<RegionLocation> other_regions;
  auth::Revocations revoked;
  std::optional<MemoryShares> memory;  // A stored file may lack it.
  bool operator==(const FleetFile&) const = default;

  // Null if there is none.
  const DatabaseLocation* FindDatabase(std::string_view name) const;
};

std::string FleetFileText(const FleetFile& file);
// INVALID_ARGUMENT: what is wrong with the text, or why the file cannot be read.
absl::StatusOr<FleetFile> ParseFleetFile(const std::string& text);
absl::StatusOr<FleetFile> ReadFleetFile(const std::string& path);

}  // namespace sextant::fleet
