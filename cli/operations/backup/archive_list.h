// The continuous archive in `sextant backup list`, and the warnings of `sextant backup restore`.
#pragma once

#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "backup/archive/restore_point.h"
#include "backup/restore/inventory.h"
#include "backup/shards/archived_shards.h"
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

// Where the times end that `backup list` shows for a database. 0: it shows none.
struct ArchiveEnd {
  int64_t whole_us = 0;   // All its shards reach this time.
  int64_t newest_us = 0;  // One of them does.
};
ArchiveEnd EndOfArchive(const backup::ArchivedShards& archives);
// On standard error: the archive of a database or shard was stopped or failing before the others.
void WarnOfEarlyEnd(const std::string& database, const ArchiveEnd& end);
// The time of the state that a restore gives. 0: it is not known, as for an LSN.
int64_t TimeReached(const ArchiveEnd& end, const backup::RestorePoint& moment);
std::string ReachedText(const std::string& database, int64_t time_us);

// The newest catalog of each cluster in the target.
absl::StatusOr<nlohmann::ordered_json> ArchivedClustersJson(
    const std::shared_ptr<backup::ObjectStore>& store, const std::string& key_file);
void PrintArchivedClusters(const nlohmann::ordered_json& clusters);

// On standard error: what keeps the newest state from being restored, or from being trusted.
void WarnOfArchive(const backup::Inventory& inventory);
// On standard error: the point that was asked for, and gave `restored`, may lie on a branch.
void WarnOfBranch(const backup::Archive& archive, const backup::RestorePoint& moment, Lsn restored);

}  // namespace sextant::cli
