// The continuous archive in `sextant backup list`, and the warnings of `sextant backup restore`.
#pragma once

#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "backup/archive/restore_point.h"
#include "backup/restore/inventory.h"
#include "backup/store/archive.h"

namespace sextant::cli {

void PrintArchive(const backup::Archive& archive, const backup::Inventory& inventory);
nlohmann::ordered_json ArchiveToJson(const backup::Archive& archive,
                                     const backup::Inventory& inventory);

// A database with shards, and the times for which the archives of all its shards have a state.
struct ShardedArchive {
  VolumeId first = {};
  size_t shards = 1;
  std::vector<backup::Window> windows;
};
// `inventories` are those of `archives`.
std::vector<ShardedArchive> FindShardedArchives(
    const std::vector<std::unique_ptr<backup::Archive>>& archives,
    const std::vector<backup::Inventory>& inventories);
void PrintShardedArchive(const ShardedArchive& archive);
nlohmann::ordered_json ShardedArchiveToJson(const ShardedArchive& archive);

// The newest catalog of each cluster in the target.
absl::StatusOr<nlohmann::ordered_json> ArchivedClustersJson(
    const std::shared_ptr<backup::ObjectStore>& store, const std::string& key_file);
void PrintArchivedClusters(const nlohmann::ordered_json& clusters);

// On standard error: what keeps the newest state from being restored, or from being trusted.
void WarnOfArchive(const backup::Inventory& inventory);
// On standard error: the point that was asked for, and gave `restored`, may lie on a branch.
void WarnOfBranch(const backup::Archive& archive, const backup::RestorePoint& moment, Lsn restored);

}  // namespace sextant::cli
