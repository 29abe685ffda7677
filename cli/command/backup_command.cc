// `sextant backup start|stop|run|list|verify|restore`: backups of a volume, and its archive.
#include <filesystem>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_join.h"
#include "backup/files/sqlite_check.h"
#include "backup/full/backup.h"
#include "backup/shards/merge.h"
#include "backup/store/name_mark.h"
#include "backup/store/scratch_file.h"
#include "backup/store/secure_mark.h"
#include "backup/store/target.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/command/shell_word.h"
#include "cli/command/time_options.h"
#include "cli/operations/backup/archive_list.h"
#include "cli/operations/backup/archive_setting.h"
#include "cli/operations/backup/cluster_archive.h"
#include "cli/operations/backup/restore.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/databases/shard_access.h"
#include "common/base/format.h"
#include "common/base/ids.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

using backup::Backup;
using Json = nlohmann::ordered_json;

struct BackupFlags {
  ArchiveFlags archive;  // its target holds the full backups, too
  std::string name;
  std::optional<backup::RestorePoint> as_of;
  std::string file;
  std::string new_cluster;  // or with `into`, the folder of a running one
  std::string into;
  std::optional<bool> is_secure;  // of the new cluster; unset: as the original
  bool overwrite = false;
  int timeout_ms = 60'000;
};

std::string StateOf(const Backup& backup) {
  if (absl::IsNotFound(backup.manifest.status())) return "UNFINISHED: cut off, or being made";
  if (!backup.is_whole()) return Text("DAMAGED: ", View(backup.manifest.status().message()));
  if (!backup.proof) return "NOT PROVED: `sextant backup verify` tries it";
  if (!backup.proof->fault.empty()) return "DAMAGED: " + backup.proof->fault;
  const std::string& warning = backup.proof->warning;
  return "proved " +
         absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", backup.proof->at, absl::UTCTimeZone()) +
         (warning.empty() ? "" : ", " + backup::IntegrityWarning(warning));
}

Json BackupJson(const Backup& backup) {
  Json json = {{"name", backup.name},
               {"path", backup.path},
               {"proved", backup.is_verified()},
               {"state", StateOf(backup)}};
  if (!backup.is_whole()) return json;
  if (backup.proof && !backup.proof->warning.empty()) json["warning"] = backup.proof->warning;
  json["volume"] = backup.manifest->volume;
  json["lsn"] = backup.manifest->database.lsn.value();
  json["bytes"] = backup.manifest->database.bytes();
  json["stored_bytes"] = backup.manifest->StoredBytes();
  return json;
}

Json BackupsJson(const std::vector<Backup>& backups) {
  Json list = Json::array();
  for (const Backup& backup : backups) list.push_back(BackupJson(backup));
  return list;
}

void PrintBackups(const GlobalOptions& options, const std::vector<Backup>& backups) {
  if (options.json()) return PrintJson(Json({{"backups", BackupsJson(backups)}}));
  for (const Backup& backup : backups) {
    std::cout << backup.name;
    if (backup.is_whole()) {
      std::cout << "  LSN " << backup.manifest->database.lsn << "  "
                << SizeText(backup.manifest->database.bytes()) << " in "
                << SizeText(backup.manifest->StoredBytes());
    }
    std::cout << "  " << StateOf(backup) << "\n";
  }
}

// DATA_LOSS: the backup cannot be restored.
absl::Status VerifyAndPrint(const GlobalOptions& options, Backup backup) {
  {
    ProgressMeter meter(0);
    RETURN_IF_ERROR(backup::VerifyBackup(&backup, meter.ForBytes()));
  }
  PrintBackups(options, {backup});
  return backup.is_verified()
             ? absl::OkStatus()
             : absl::DataLossError(Text("the backup cannot be restored: ", backup.proof->fault));
}

// A restore takes the newest backup of its target, which must not be that of another database.
absl::Status CheckOwnTarget(const std::shared_ptr<backup::ObjectStore>& store, VolumeId own) {
  // Taking the backup reports a target that cannot be used.
  for (const Backup& backup : backup::ListBackups(store).value_or(std::vector<Backup>())) {
    if (!backup.is_whole()) continue;
    if (SelectsVolume(own, ParseVolumeId(backup.manifest->volume).value_or(VolumeId()))) continue;
    return absl::FailedPreconditionError(
        Text(store->PathOf(""), " has backups of another database (volume ",
             backup.manifest->volume, "): give each database a folder or prefix of its own"));
  }
  return absl::OkStatus();
}

absl::StatusOr<Backup> BackUpShards(ShardedDatabase* database,
                                    const std::shared_ptr<backup::ObjectStore>& store) {
  const VolumeId volume = database->map().shards[0].volume;
  RETURN_IF_ERROR(CheckOwnTarget(store, volume));
  const std::string name = FormatVolumeId(volume);
  const std::filesystem::path path = store->ScratchPath(name + ".merged.db");
  RETURN_IF_ERROR(file::MakePrivateDirectory(path.parent_path()));
  ASSIGN_OR_RETURN(const file::AtomicFile scratch, backup::CreateScratchFile(path));
  ProgressMeter meter(0);
  ASSIGN_OR_RETURN(const backup::CopiedDatabase merged,
                   database->Export(scratch, meter.ForBytes()));
  return backup::TakeBackupOf(backup::PagesOfMerged(scratch, merged), name, store,
                              meter.ForBytes());
}

absl::Status RunBackup(const GlobalOptions& options, const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(flags.archive.target));
  ASSIGN_OR_RETURN(const std::unique_ptr<ShardedDatabase> sharded, OpenIfSharded(options));
  if (sharded != nullptr) {
    ASSIGN_OR_RETURN(Backup merged, BackUpShards(sharded.get(), store));
    return VerifyAndPrint(options, std::move(merged));
  }
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(options));
  RETURN_IF_ERROR(CheckOwnTarget(store, VolumeId(writer.status.volume())));
  const std::string volume = FormatVolumeId(VolumeId(writer.status.volume()));
  absl::StatusOr<Backup> taken = [&] {
    ProgressMeter meter(0);
    return backup::TakeBackup(writer.address, volume, store, meter.ForBytes());
  }();
  RETURN_IF_ERROR(taken.status());
  return VerifyAndPrint(options, *std::move(taken));
}

// The operator may have named the parent of the folder that holds the archive.
absl::Status ExplainEmptyTarget(const std::string& target, backup::ObjectStore* store) {
  std::vector<std::string> below;
  for (const std::string& folder : store->ListFolders().value_or(std::set<std::string>())) {
    const std::string path = Text(target, target.ends_with('/') ? "" : "/", folder);
    const auto inner = backup::OpenTarget(path);
    if (!inner.ok()) continue;
    if (!backup::ListVolumes(inner->get()).value_or(std::vector<VolumeId>()).empty() ||
        !backup::ListBackups(*inner).value_or(std::vector<Backup>()).empty()) {
      below.push_back(path);
    }
  }
  const std::string none = Text("there is no archive and no backup in ", target);
  if (!below.empty()) {
    return absl::NotFoundError(
        Text(none, " itself: give --from as one of ", absl::StrJoin(below, ", ")));
  }
  std::cerr << none << "\n";
  return absl::OkStatus();
}

absl::Status ListAll(const GlobalOptions& options, const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const auto archives, OpenArchives(flags.archive));
  std::vector<backup::Inventory> inventories;
  for (const auto& archive : archives) {
    ASSIGN_OR_RETURN(inventories.emplace_back(), backup::TakeInventory(*archive));
  }
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(flags.archive.target));
  ASSIGN_OR_RETURN(const std::vector<Backup> backups, backup::ListBackups(store));
  ASSIGN_OR_RETURN(const Json clusters, ArchivedClustersJson(store, flags.archive.key_file));
  if (archives.empty() && backups.empty() && clusters.empty() && flags.archive.volume.empty()) {
    RETURN_IF_ERROR(ExplainEmptyTarget(flags.archive.target, store.get()));
  }
  const std::vector<ShardedArchive> sharded = FindShardedArchives(archives, inventories);
  if (options.json()) {
    Json json = {{"backups", BackupsJson(backups)}, {"archives", Json::array()}};
    if (!clusters.empty()) json["clusters"] = clusters;
    for (const ShardedArchive& one : sharded) json["sharded"].push_back(ShardedArchiveToJson(one));
    for (size_t i = 0; i < archives.size(); ++i) {
      json["archives"].push_back(ArchiveToJson(*archives[i], inventories[i]));
    }
    PrintJson(json);
  } else {
    for (size_t i = 0; i < archives.size(); ++i) PrintArchive(*archives[i], inventories[i]);
    for (const ShardedArchive& one : sharded) PrintShardedArchive(one);
    PrintArchivedClusters(clusters);
    PrintBackups(options, backups);
  }
  for (const backup::Inventory& inventory : inventories) WarnOfArchive(inventory);
  if (backups.empty() || backups.back().is_verified()) return absl::OkStatus();
  std::cerr << "warning: the newest backup is not verified: do not rely on it\n";
  return absl::OkStatus();
}

absl::Status VerifyOne(const GlobalOptions& options, const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(flags.archive.target));
  std::string name = flags.name;
  if (name.empty()) {
    ASSIGN_OR_RETURN(const std::vector<Backup> backups, backup::ListBackups(store));
    if (backups.empty())
      return absl::NotFoundError(Text("there is no backup in ", flags.archive.target));
    name = backups.back().name;
  }
  ASSIGN_OR_RETURN(Backup backup, backup::FindBackup(store, name));
  RETURN_IF_ERROR(backup.manifest.status());
  return VerifyAndPrint(options, std::move(backup));
}

// A database that is to be restored, and what it is called.
struct Source {
  std::string name;
  WriteDatabase write;
  std::optional<bool> was_secure;  // its cluster; unset: not recorded
  std::string database = {};       // A full backup does not record it.
  int64_t time_us = 0;             // as TimeReached
};

Source SourceOf(const Backup& backup) {
  return {backup.name,
          [backup](file::AtomicFile* file) -> absl::StatusOr<WrittenDatabase> {
            ProgressMeter meter(0);
            RETURN_IF_ERROR(
                backup::ReadBackup(backup, meter.ForBytes(),
                                   [file](std::string_view pages) { return file->Append(pages); }));
            if (backup.proof) WarnOfDatabase(backup.proof->warning);
            return WrittenDatabase{.first = backup.manifest->database};
          },
          backup.manifest->is_secure};
}

Source SourceOf(const backup::ArchivedShards& archives, const backup::RestorePoint& moment) {
  const std::string volume = "volume " + FormatVolumeId(archives.first->volume());
  std::string database = backup::DatabaseNameOf(*archives.first);
  if (database.empty()) database = volume;
  const ArchiveEnd end = moment.is_now() ? EndOfArchive(archives) : ArchiveEnd();
  WarnOfEarlyEnd(database, end);
  return {"the archive of " + volume,
          [archives, moment](file::AtomicFile* file) {
            return WriteFromArchive(archives, moment, *file);
          },
          backup::WasSecure(*archives.first), database, TimeReached(end, moment)};
}

// An archive that was stopped can be older than a backup beside it.
void WarnOfNewerBackup(const std::shared_ptr<backup::ObjectStore>& store,
                       const backup::Archive& archive) {
  const absl::StatusOr<Backup> newest = backup::FindBackup(store, "");
  const std::vector<backup::Window> windows = backup::Windows(archive.catalog());
  if (!newest.ok() || !newest->is_whole() || windows.empty()) return;
  if (newest->manifest->volume != FormatVolumeId(archive.volume())) return;
  if (newest->manifest->database.lsn <= windows.back().last) return;
  std::cerr << "warning: a backup in the folder goes further than the archive: `--backup "
            << newest->name << "` restores it\n";
}

// An archive in the target comes first: it has every moment.
absl::StatusOr<Source> ChooseSource(const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(flags.archive.target));
  if (flags.name.empty()) {
    ASSIGN_OR_RETURN(const backup::ArchivedShards archives, OpenDatabaseArchive(flags.archive));
    if (archives.first != nullptr) {
      if (!flags.as_of) WarnOfNewerBackup(store, *archives.first);
      return SourceOf(archives, flags.as_of.value_or(backup::RestorePoint()));
    }
  }
  if (flags.as_of || !flags.archive.timeline.empty()) {
    return absl::NotFoundError(Text("there is no archive in ", flags.archive.target,
                                    flags.archive.volume.empty() ? "" : " of that volume",
                                    ": run `sextant backup start` to create one"));
  }
  const absl::StatusOr<Backup> found = backup::FindBackup(store, flags.name);
  if (absl::IsNotFound(found.status()) && flags.name.empty() && !flags.archive.volume.empty()) {
    return absl::NotFoundError(Text("there is no archive of the volume ", flags.archive.volume,
                                    ": `sextant backup list --from ",
                                    ShellWord(flags.archive.target),
                                    "` shows the id of each database"));
  }
  RETURN_IF_ERROR(found.status());
  const Backup& backup = *found;
  RETURN_IF_ERROR(backup.manifest.status());
  if (!flags.archive.volume.empty() && flags.archive.volume != backup.manifest->volume) {
    return absl::NotFoundError(Text("the backup ", backup.name, " is of volume ",
                                    backup.manifest->volume, ": correct --volume or --from"));
  }
  return SourceOf(backup);
}

absl::StatusOr<WrittenDatabase> RestoreFile(const Source& source, const BackupFlags& flags) {
  ASSIGN_OR_RETURN(file::AtomicFile file,
                   file::AtomicFile::Create(flags.file, flags.overwrite ? file::Existing::kReplace
                                                                        : file::Existing::kKeep));
  ASSIGN_OR_RETURN(WrittenDatabase database, source.write(&file));
  RETURN_IF_ERROR(MergeWrittenShards(file, &database));
  RETURN_IF_ERROR(file.Commit());
  return database;
}

absl::StatusOr<WrittenDatabase> RestoreSource(const Source& source, GlobalOptions options,
                                              const BackupFlags& flags) {
  if (!flags.file.empty()) return RestoreFile(source, flags);
  const absl::Duration timeout = absl::Milliseconds(flags.timeout_ms);
  if (flags.into.empty()) {
    const auto is_secure = flags.is_secure.has_value() ? flags.is_secure : source.was_secure;
    return RestoreCluster({flags.new_cluster, is_secure, timeout}, source.write);
  }
  // Without --into this flag names a new folder, so it has no variable.
  const char* const usual = std::getenv("SEXTANT_DIR");
  if (usual != nullptr && *usual != '\0') options.dir = usual;
  if (!flags.new_cluster.empty()) options.dir = flags.new_cluster;
  RETURN_IF_ERROR(FindRemoteCluster(&options));
  ASSIGN_OR_RETURN(WrittenDatabase written,
                   RestoreInto(options, flags.into, timeout, source.write));
  AwaitArchiveOfNew(options, flags.into);
  return written;
}

absl::Status Restore(const GlobalOptions& options, const BackupFlags& flags) {
  if (flags.file.empty() && flags.new_cluster.empty() && flags.into.empty()) {
    return absl::InvalidArgumentError(
        "specify a destination: --to FILE.db, --into DATABASE, or --dir DIR for a new cluster");
  }
  ASSIGN_OR_RETURN(const Source source, ChooseSource(flags));
  ASSIGN_OR_RETURN(const WrittenDatabase written, RestoreSource(source, options, flags));
  const auto [kind, to] = !flags.file.empty()  ? std::pair("", flags.file)
                          : flags.into.empty() ? std::pair("the new cluster in ", flags.new_cluster)
                                               : std::pair("the database ", flags.into);
  const Lsn lsn = written.first.lsn;
  const size_t shards = 1 + written.others.size() + written.merged;
  const std::string state = shards == 1 ? Text("the database as of LSN ", lsn)
                                        : Text("one cut of its ", shards, " shards",
                                               written.merged > 0 ? ", merged" : "");
  return PrintResult(
      options,
      {{"restored",
        {{"name", source.name},
         {"database", source.database.empty() ? Json() : Json(source.database)},
         {"time_us", source.time_us == 0 ? Json() : Json(source.time_us)},
         {"lsn", lsn.value()},
         {"bytes", written.bytes()},
         {"shards", shards}}},
       {"to", to}},
      Text("restored ", source.name, ", ", state, ", to ", kind, to, "\n",
           source.database.empty() ? "" : ReachedText(source.database, source.time_us)));
}

}  // namespace

void AddBackupCommands(args::Command* app, Cli* cli) {
  args::Command* noun = AddNoun(app, "backup", "Backs up, archives and restores a volume.");
  noun->footer("docs/guides/backup.md is the manual.");
  const auto flags = std::make_shared<BackupFlags>();
  const auto add = [&](const char* name, const char* help, const char* target_flag, auto work) {
    args::Command* const verb = AddVerb(noun, cli, name, help, Target::kNone, work, flags);
    if (*target_flag != '\0') {
      verb->add_option(target_flag, flags->archive.target, "A folder, or s3://BUCKET/PREFIX.")
          ->required()
          ->type_name("TARGET");
    }
    return verb;
  };
  const auto add_name = [&](args::Command* verb, const char* help) {
    verb->add_option("--backup", flags->name, help)->type_name("NAME");
  };
  const auto add_key = [&](args::Command* verb, const char* help) {
    verb->add_option("--key-file", flags->archive.key_file, help)->type_name("FILE");
  };
  const auto add_volume = [&](args::Command* verb) {
    verb->add_option(
            "--volume", flags->archive.volume,
            "Volume to use, with shards that of shard 0 [the only one in the target, or main].")
        ->type_name("ID");
  };

  args::Command* start = add("start",
                             "Archives every commit from now on. Under agents and without "
                             "--database, it covers the whole cluster.",
                             "--to", [](const auto& options, const auto& given) {
                               return StartClusterArchive(options, given.archive);
                             });
  AddGlobalOptions(start, &cli->options, Target::kDatabase);
  start->add_option("--keep", flags->archive.keep, "Retention period of the archive: 7d, 36h, 90m.")
      ->type_name("TIME")
      ->capture_default_str();
  add_key(start,
          "Encrypts the archive with this key file, which must exist at this path on every compute "
          "node.");
  start->add_flag("--take-over", flags->archive.take_over,
                  "Continues the archive of the cluster that this one was copied from. That "
                  "cluster must never run again.");
  args::Command* stop =
      add("stop", "Archives the last commits and stops archiving; the archived data is kept.", "",
          [](const auto& options, const auto&) { return StopClusterArchive(options); });
  AddGlobalOptions(stop, &cli->options, Target::kDatabase);

  args::Command* run =
      add("run", "Backs up the current state, and verifies the backup with a test restore.", "--to",
          RunBackup);
  AddGlobalOptions(run, &cli->options, Target::kDatabase);
  args::Command* list =
      add("list", "Lists archives and backups, and whether they are verified.", "--from", ListAll);
  AddOutputOption(list, &cli->options);
  add_key(list, "Key of an encrypted archive.");
  add_volume(list);
  for (const auto& [name, help] :
       {std::pair("verify", "Verifies a backup with a test restore, and records the result."),
        std::pair("prove", "The earlier name of `verify`.")}) {
    args::Command* const verify = add(name, help, "--from", VerifyOne);
    add_name(verify, "Backup to verify [the newest].");
    AddOutputOption(verify, &cli->options);
  }
  args::Command* restore =
      add("restore", "Restores an archive or a backup to a file, a database or a new cluster.",
          "--from", Restore);
  add_name(restore, "A backup, as `list` names it [the archive; else the newest verified backup].");
  AddAsOf(restore, "Restores the database as of a point in time.",
          [flags](const backup::RestorePoint& moment) { flags->as_of = moment; });
  add_key(restore, "Key of an encrypted archive.");
  add_volume(restore);
  restore
      ->add_option("--timeline", flags->archive.timeline,
                   "Restores a branch that `list` shows [the current timeline].")
      ->type_name("ID");
  AddOutputOption(restore, &cli->options);
  args::Option* file = restore->add_option(
      "--to", flags->file, "SQLite file to create, or sparse file for a raw volume.");
  file->type_name("FILE.db");
  restore->add_flag("--overwrite", flags->overwrite, "Replaces the file if there is one.")
      ->needs(file);
  args::Option* dir = restore->add_option(
      "--dir", flags->new_cluster,
      "Folder of a new local cluster, which is created and started. With --into, that of the "
      "running cluster.");
  dir->type_name("DIR")->excludes(file);
  args::Option* into = restore->add_option(
      "--into", flags->into, "Database of the running cluster, which is new or empty.");
  into->type_name("DATABASE")->excludes(file);
  restore->preparse_callback([cli](size_t /*arguments*/) { cli->finds_cluster = false; });
  restore
      ->add_flag_function(
          "--secure", [flags](int64_t count) { flags->is_secure = count > 0; },
          "Makes the new cluster secure; --secure=false does not [as the original].")
      ->needs(dir)
      ->excludes(into);
  restore->add_option("--timeout-ms", flags->timeout_ms, "Time limit for the cluster to serve.")
      ->capture_default_str();
}

}  // namespace sextant::cli
