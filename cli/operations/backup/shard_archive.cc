// See shard_archive.h.
#include "cli/operations/backup/shard_archive.h"

#include <iostream>
#include <string>

#include "backup/files/write_setting.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/backup/archive_setting.h"
#include "cli/operations/cluster/locked_cluster.h"
#include "cli/operations/databases/shard_access.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

// Of shard 0, for the shard with that number. nullopt: it is not archived.
absl::StatusOr<std::optional<backup::ArchiveSetting>> InheritedSetting(const GlobalOptions& first,
                                                                       uint32_t number) {
  ASSIGN_OR_RETURN(const WriterAnswer writer, AwaitOpenWriter(first));
  const VolumeId volume(writer.status.volume());
  ASSIGN_OR_RETURN(std::optional<backup::ArchiveSetting> setting,
                   backup::ReadSetting(writer.address, volume, writer.status.page_bytes()));
  if (!setting.has_value()) return setting;
  setting->take_over_in = VolumeEpoch();
  setting->shard = {.number = number, .first = volume};
  return setting;
}

absl::Status WriteSettingAt(const GlobalOptions& shard, backup::ArchiveSetting setting,
                            bool takes_over = false) {
  ASSIGN_OR_RETURN(const WriterAnswer writer, AwaitOpenWriter(shard));
  if (takes_over) setting.take_over_in = VolumeEpoch(writer.status.epoch());
  return backup::WriteSetting(writer.address, VolumeId(writer.status.volume()),
                              writer.status.page_bytes(), setting);
}

absl::StatusOr<std::vector<GlobalOptions>> OptionsOfEach(const ShardedDatabase& database) {
  std::vector<GlobalOptions> shards;
  for (const shard::ShardNumber number : database.map().numbers()) {
    ASSIGN_OR_RETURN(shards.emplace_back().endpoints, database.NodesOf(number));
  }
  return shards;
}

}  // namespace

absl::StatusOr<std::vector<GlobalOptions>> OptionsOfShards(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ShardedDatabase> database, OpenIfSharded(options));
  if (database != nullptr) return OptionsOfEach(*database);
  if (!options.has_given_endpoints()) return std::vector{options};
  const absl::StatusOr<WriterAnswer> writer = AskWriter(options);
  if (!writer.ok() || !writer->status.is_shard()) return std::vector{options};
  return absl::FailedPreconditionError(
      "the database has shards: --endpoints must name a compute node of each");
}

absl::Status PrepareShardsForArchive(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ShardedDatabase> database, OpenIfSharded(options));
  if (database == nullptr) return absl::OkStatus();
  // Storing the map levels the counts of commits.
  RETURN_IF_ERROR(database->LockAll());
  return database->CommitMap(database->map());
}

absl::Status ExtendArchive(const std::vector<GlobalOptions>& shards, bool takes_over) {
  for (uint32_t number = 1; number < shards.size(); ++number) {
    ASSIGN_OR_RETURN(std::optional<backup::ArchiveSetting> setting,
                     InheritedSetting(shards[0], number));
    if (!setting.has_value()) break;
    const absl::Status written = WriteSettingAt(shards[number], *std::move(setting), takes_over);
    RETURN_IF_ERROR(ErrorAbout(
        Text("shard ", number, " is not archived until `sextant backup start` succeeds"), written));
  }
  return absl::OkStatus();
}

absl::Status NewShardArchive::Prepare() {
  ASSIGN_OR_RETURN(const auto inherited, InheritedSetting(first_, number_));
  if (!inherited.has_value()) return absl::OkStatus();
  // A setting without a target starts nothing. The volume grows for it now, and not in the pause.
  return WriteSettingAt(added_, backup::ArchiveSetting());
}

absl::Status NewShardArchive::Begin() {
  ASSIGN_OR_RETURN(setting_, InheritedSetting(first_, number_));
  if (!setting_.has_value()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, ComputeEndpoints(added_));
  volume_ = std::make_unique<client::Volume>(nodes);
  ASSIGN_OR_RETURN(split_after_, volume_->Hold());
  setting_->shard->split_after = Lsn(split_after_->lsn());
  return WriteSettingAt(added_, *setting_);
}

void NewShardArchive::Await() {
  if (split_after_ == nullptr || setting_->is_suspended) return;
  std::cerr << "archiving the new shard\n";
  const absl::StatusOr<bool> is_restorable = AwaitRestorable({added_}, *setting_);
  split_after_ = nullptr;
  if (is_restorable.value_or(false)) return;
  std::cerr << "warning: no time after this split can be restored until shard " << number_
            << " has a snapshot: "
            << (is_restorable.ok() ? "`sextant cluster status` shows its progress"
                                   : View(is_restorable.status().message()))
            << "\n";
}

}  // namespace sextant::cli
