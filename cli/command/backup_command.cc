// `sextant backup start|stop|run|list|verify|restore`: backups of a volume, and its archive.
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_join.h"
#include "backup/files/sqlite_check.h"
#include "backup/store/target.h"
#include "cli/command/context.h"
#include "cli/command/time_options.h"
#include "cli/operations/backup/archive_list.h"
#include "cli/operations/backup/cluster_archive.h"
#include "cli/operations/backup/full_backups.h"
#include "cli/operations/backup/restore_source.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

using backup::Backup;
using Json = nlohmann::ordered_json;

using BackupFlags = RestoreFlags;  // They include those of the other verbs.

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

Json BackupJson(const PlacedBackup& placed) {
  const Backup& backup = placed.backup;
  Json json = {{"name", placed.name()},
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

Json BackupsJson(const std::vector<PlacedBackup>& backups) {
  Json list = Json::array();
  for (const PlacedBackup& backup : backups) list.push_back(BackupJson(backup));
  return list;
}

void PrintBackups(const GlobalOptions& options, const std::vector<PlacedBackup>& backups) {
  if (options.json()) return PrintJson(Json({{"backups", BackupsJson(backups)}}));
  for (const PlacedBackup& placed : backups) {
    const Backup& backup = placed.backup;
    std::cout << placed.name();
    if (backup.is_whole()) {
      if (!placed.subfolder.empty()) std::cout << "  volume " << backup.manifest->volume;
      std::cout << "  LSN " << backup.manifest->database.lsn << "  "
                << SizeText(backup.manifest->database.bytes()) << " in "
                << SizeText(backup.manifest->StoredBytes());
    }
    std::cout << "  " << StateOf(backup) << "\n";
  }
}

absl::Status PrintVerified(const GlobalOptions& options,
                           const absl::StatusOr<VerifiedBackups>& done) {
  RETURN_IF_ERROR(done.status());
  if (!done->backups.empty()) PrintBackups(options, done->backups);
  return done->failure;
}

absl::Status RunBackup(const GlobalOptions& options, const BackupFlags& flags) {
  const absl::Status done = PrintVerified(options, BackUpDatabases(options, flags.archive.target));
  return WithHint(done,
                  absl::IsUnavailable(done)
                      ? Text(kSeeClusterStatus, ". Only `sextant volume export` has --accept-loss")
                      : "");
}

absl::Status StartBackup(const GlobalOptions& options, const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const StartedArchive started, StartClusterArchive(options, flags.archive));
  const backup::ArchiveSetting& setting = started.setting;
  Json json = {{"archive", setting.to},
               {"restorable", started.is_restorable},
               {"keep_seconds", absl::ToInt64Seconds(setting.keep)},
               {"encrypted", !setting.key_file.empty()}};
  if (!started.databases.empty()) json["databases"] = started.databases;
  const std::string text =
      started.has_catalog || started.databases.size() > 1
          ? Text("the cluster is archived to ", setting.to, ": ",
                 started.has_catalog ? "its catalog, " : "", absl::StrJoin(started.databases, ", "),
                 ", and later databases\n")
          : Text(
                started.shards == 1 ? "the volume is" : Text("all ", started.shards, " shards are"),
                " archived to ", setting.to, "\n");
  return PrintResult(options, json, Text(text, started.is_restorable ? "" : kSnapshotIsIncomplete));
}

absl::Status StopBackup(const GlobalOptions& options, const BackupFlags& /*flags*/) {
  ASSIGN_OR_RETURN(const StoppedArchive stopped, StopClusterArchive(options));
  const char* const what = stopped.is_of_cluster ? "the cluster"
                           : stopped.shards == 1 ? "the volume"
                                                 : "the database";
  return PrintResult(
      options, {{"stopped", stopped.to}, {"lsn", stopped.lsn}, {"complete", stopped.is_complete}},
      stopped.to.empty()
          ? Text(what, " was not archived\n")
          : Text(what, " is no longer archived; the data in ", stopped.to, " is kept\n"));
}

// The operator may have named the parent of the folder that holds the archive.
absl::Status ExplainEmptyTarget(const std::string& target, backup::ObjectStore* store) {
  std::vector<std::string> below;
  for (const std::string& folder : store->ListFolders().value_or(std::set<std::string>())) {
    const std::string path = SubfolderOf(target, folder);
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
  ASSIGN_OR_RETURN(const std::vector<PlacedBackup> backups,
                   ListPlacedBackups(flags.archive.target));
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
  for (size_t i = 0; i < backups.size(); ++i) {
    if (!IsNewestOfFolder(backups, i) || backups[i].backup.is_verified()) continue;
    std::cerr << "warning: the newest backup is not verified: do not rely on " << backups[i].name()
              << "\n";
  }
  return absl::OkStatus();
}

absl::Status VerifyOne(const GlobalOptions& options, const BackupFlags& flags) {
  return PrintVerified(options, VerifyBackups(flags.archive.target, flags.name));
}

absl::Status Restore(const GlobalOptions& options, const BackupFlags& flags) {
  if (flags.file.empty() && flags.new_cluster.empty() && flags.into.empty()) {
    return absl::InvalidArgumentError(
        "specify a destination: --to FILE.db, --into DATABASE, or --dir DIR for a new cluster");
  }
  ASSIGN_OR_RETURN(const RestoredSource source, RestoreFromTarget(options, flags));
  const WrittenDatabase& written = source.written;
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

  args::Command* start =
      add("start", "Archives every commit from now on, of all databases unless one is named.",
          "--to", StartBackup);
  AddGlobalOptions(start, &cli->options, Target::kDatabase);
  start
      ->add_option("--keep", flags->archive.keep,
                   "Retention period of the archive: 7d, 36h, 90m [as before; at first 7d].")
      ->type_name("TIME");
  start->add_flag("--yes", flags->archive.may_shorten,
                  "Confirms a --keep that is shorter than before, and so deletes restore points.");
  add_key(start,
          "Encrypts the archive with this key file, which must exist at this path on every compute "
          "node [as before].");
  start->add_flag("--no-key", flags->archive.has_no_key, "Ends the encryption of the archive.")
      ->excludes(start->get_option("--key-file"));
  start->add_flag("--take-over", flags->archive.take_over,
                  "Continues the archive of the cluster that this one was copied from. That "
                  "cluster must never run again.");
  args::Command* stop =
      add("stop", "Archives the last commits and stops archiving; the archived data is kept.", "",
          StopBackup);
  AddGlobalOptions(stop, &cli->options, Target::kDatabase);

  args::Command* run = add(
      "run",
      "Backs up all databases unless one is named, and verifies each backup with a test restore.",
      "--to", RunBackup);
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
    add_name(verify, "Backup to verify [the newest of each database].");
    AddOutputOption(verify, &cli->options);
  }
  args::Command* restore =
      add("restore", "Restores an archive or a backup to a file, a database or a new cluster.",
          "--from", Restore);
  add_name(restore, "A backup, as `list` names it [the newest state in the target].");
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
  AddLoginOption(restore, &cli->options);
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
