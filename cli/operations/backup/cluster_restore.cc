// See cluster_restore.h.
#include "cli/operations/backup/cluster_restore.h"

#include <algorithm>
#include <iostream>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "agent/client/catalog_archive.h"
#include "agent/core/access.h"
#include "agent/core/archiving.h"
#include "agent/core/records.h"
#include "backup/files/page_loader.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/backup/archive_setting.h"
#include "cli/operations/backup/copy_steps.h"
#include "cli/operations/backup/restore.h"
#include "cli/operations/cluster/remote.h"
#include "common/base/database.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

absl::StatusOr<uint64_t> ChooseArchivedCluster(const std::shared_ptr<backup::ObjectStore>& store,
                                               const ClusterRestoreFlags& flags) {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> clusters, fleet::ListArchivedClusters(store.get()));
  std::vector<std::string> ids;
  for (const uint64_t cluster : clusters) {
    ids.push_back(fleet::FormatClusterId(cluster));
    if (flags.cluster.empty() ? clusters.size() == 1 : flags.cluster == ids.back()) return cluster;
  }
  if (ids.empty()) {
    return absl::NotFoundError(
        Text(flags.from,
             " has no archive of a whole cluster. `sextant backup list` shows what it has, and "
             "`sextant backup restore --into` restores single databases"));
  }
  return absl::InvalidArgumentError(Text("choose one of the clusters in ", flags.from,
                                         " with --cluster: ", absl::StrJoin(ids, " "),
                                         ". `sextant backup list` describes them"));
}

// Only the restore itself finds out which further shards it needs.
absl::Status CheckCovers(const backup::ArchivedShards& shards, const backup::RestorePoint& moment) {
  if (shards.first == nullptr) return absl::NotFoundError("the target has no archive of it");
  RETURN_IF_ERROR(shards.first->CheckCurrent());
  return backup::RoutesTo(shards.first->catalog(), moment).status();
}

std::string StartCommandOf(const v1::ArchiveRecord& archive) {
  return Text("sextant backup start --to ", archive.to(), " --keep ",
              absl::FormatDuration(absl::Seconds(archive.keep_seconds())),
              archive.key_file().empty() ? "" : " --key-file ", archive.key_file());
}

bool IsSameRestore(const v1::RestoreRecord& one, const v1::RestoreRecord& other) {
  return one.cluster() == other.cluster() && one.time_us() == other.time_us();
}

bool IsRecordedAsFinished(const fleet::Catalog& catalog, const fleet::DatabaseRecord& database) {
  return std::ranges::count(catalog.restore().finished_volumes(), database.volume()) > 0;
}

absl::Status RecordAsFinished(fleet::RemoteCluster* cluster, const std::string& name) {
  RETURN_IF_ERROR(cluster->Update([&name](fleet::Catalog* catalog) {
    const fleet::DatabaseRecord* const database = fleet::FindDatabase(catalog, name);
    if (database == nullptr) return fleet::NoSuchDatabase(name);
    if (catalog->has_restore() && !IsRecordedAsFinished(*catalog, *database)) {
      catalog->mutable_restore()->add_finished_volumes(database->volume());
    }
    return absl::OkStatus();
  }));
  return copy_recorded.Hit();
}

// Clients can reach such a database, as they can main, so it must keep them from writing.
absl::Status ReserveForRestore(const GlobalOptions& options, const std::string& name) {
  ASSIGN_OR_RETURN(const GlobalOptions target, OptionsOfRemoteDatabase(options, name));
  ASSIGN_OR_RETURN(const bool is_empty, IsEmptyDatabase(target));
  if (!is_empty) {
    return absl::FailedPreconditionError(
        Text(name,
             " has data, but the restore has not recorded it as complete. To keep it as it is, "
             "repeat the command with --skip ",
             name, ". To restore it, ",
             name == kMainDatabase ? "begin again on empty machines" : "drop it first"));
  }
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(target));
  RETURN_IF_ERROR(backup::MarkIncomplete(writer.address));
  return copy_begun.Hit();
}

}  // namespace

absl::StatusOr<ClusterRestore> ClusterRestore::Prepare(const ClusterRestoreFlags& flags) {
  ClusterRestore restore(flags);
  RETURN_IF_ERROR(restore.ReadCatalog());
  RETURN_IF_ERROR(restore.FindArchives());
  restore.FindEnds();
  return restore;
}

absl::Status ClusterRestore::ReadCatalog() {
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(flags_.from));
  ASSIGN_OR_RETURN(const backup::Sealer sealer, backup::Sealer::Make(flags_.key_file));
  ASSIGN_OR_RETURN(const uint64_t cluster, ChooseArchivedCluster(store, flags_));
  const fleet::CatalogArchive catalogs(store, sealer, cluster);
  ASSIGN_OR_RETURN(const fleet::CatalogArchive::Found found, catalogs.Find(flags_.as_of.time_us));
  archived_ = found.catalog;
  if (fleet::FindDatabase(archived_, kMainDatabase) == nullptr) {
    return absl::DataLossError("the archived catalog lacks the database main");
  }
  // Going back in time must not make a revoked certificate valid again.
  if (const auto newest = catalogs.Find(0); newest.ok()) {
    *archived_.mutable_revoked() = newest->catalog.revoked();
  } else {
    std::cerr << "warning: certificates that were revoked after that time will be valid: "
              << View(newest.status().message()) << "\n";
  }
  return absl::OkStatus();
}

absl::Status ClusterRestore::FindArchives() {
  for (const std::string& name : flags_.skip) {
    const fleet::DatabaseRecord* const database = fleet::FindDatabase(&archived_, name);
    if (database != nullptr && fleet::IsClientDatabase(*database)) continue;
    return absl::InvalidArgumentError(Text("--skip: the archived cluster has no database ", name));
  }
  ASSIGN_OR_RETURN(auto found,
                   OpenDatabaseArchives({.target = flags_.from, .key_file = flags_.key_file}));
  std::string gaps;
  for (const fleet::DatabaseRecord& database : archived_.databases()) {
    const std::string& name = database.name();
    if (!fleet::IsClientDatabase(database) || std::ranges::count(flags_.skip, name) > 0) continue;
    archives_[name] = found[VolumeId(database.volume())];
    const absl::Status covered = CheckCovers(archives_[name], flags_.as_of);
    if (!covered.ok()) gaps += Text("  ", name, ": ", covered.message(), "\n");
  }
  if (gaps.empty()) return absl::OkStatus();
  return absl::OutOfRangeError(
      Text("not all databases can be restored:\n", gaps,
           "Nothing was changed. Choose another time with --as-of, or leave them out with --skip"));
}

void ClusterRestore::FindEnds() {
  int64_t newest_us = 0;
  for (const auto& [name, shards] : archives_) {
    ends_[name] = flags_.as_of.is_now() ? EndOfArchive(shards) : ArchiveEnd();
    newest_us = std::max(newest_us, ends_[name].newest_us);
  }
  if (newest_us == 0) return;
  std::cerr << "the archive ends at " << UtcText(absl::FromUnixMicros(newest_us), 6) << "\n";
  for (const auto& [name, end] : ends_) WarnOfEarlyEnd(name, {end.whole_us, newest_us});
}

fleet::NewDatabase ClusterRestore::main() const {
  const fleet::DatabaseRecord& main = *fleet::FindDatabase(archived_, kMainDatabase);
  return {.name = kMainDatabase,
          .readers = main.readers(),
          .page_bytes = main.page_bytes(),
          .segment_bytes = main.segment_bytes()};
}

absl::Status ClusterRestore::Begin(const GlobalOptions& options) const {
  ASSIGN_OR_RETURN(const bool is_empty, IsEmptyDatabase(options));
  v1::RestoreRecord own;
  own.set_cluster(archived_.stamp().cluster());
  own.set_time_us(flags_.as_of.time_us);
  RETURN_IF_ERROR(options.remote->Update([&](fleet::Catalog* catalog) {
    const bool is_new =
        is_empty && std::ranges::count_if(catalog->databases(), fleet::IsClientDatabase) == 1;
    if (is_new && !IsSameRestore(catalog->restore(), own)) *catalog->mutable_restore() = own;
    if (!catalog->has_restore()) {
      return absl::FailedPreconditionError(
          "these machines already have a cluster with data. Name new machines with --join, or "
          "restore single databases with `sextant backup restore --into`");
    }
    const v1::RestoreRecord& begun = catalog->restore();
    if (IsSameRestore(begun, own)) {
      fleet::RestoreRevocations(archived_.revoked(), options.remote->state(), catalog);
      return absl::OkStatus();
    }
    return absl::FailedPreconditionError(Text(
        "another restore has begun on these machines: finish it with --cluster ",
        fleet::FormatClusterId(begun.cluster()),
        begun.time_us() == 0 ? " and without --as-of"
                             : " --as-of " + UtcText(absl::FromUnixMicros(begun.time_us()), 6)));
  }));
  if (!is_empty || archives_.contains(kMainDatabase)) return absl::OkStatus();
  // An earlier attempt may have reserved the main that is now skipped.
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(options));
  return backup::FinishEmpty(writer.address);
}

absl::Status ClusterRestore::RestoreOne(const GlobalOptions& options,
                                        const fleet::DatabaseRecord& database,
                                        absl::Duration timeout) const {
  const std::string& name = database.name();
  fleet::RemoteCluster& cluster = *options.remote;
  RETURN_IF_ERROR(cluster.Refresh());
  const fleet::DatabaseRecord* const made = fleet::FindDatabase(cluster.catalog(), name);
  if (made != nullptr && !made->is_hidden()) {
    // The archive may have grown since, so its end is no longer the time of that data.
    if (IsRecordedAsFinished(cluster.catalog(), *made)) {
      std::cerr << name << " has its data already\n";
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(ReserveForRestore(options, name));
  }
  std::cerr << "restoring " << name << "\n";
  const auto write = [&](file::AtomicFile* file) {
    return WriteFromArchive(archives_.at(name), flags_.as_of, *file);
  };
  const auto record = [&] {
    std::cerr << ReachedText(name, TimeReached(ends_.at(name), flags_.as_of));
    return RecordAsFinished(&cluster, name);
  };
  const auto restored = RestoreInto(options, name, timeout, write, database.readers(), record);
  return ErrorAbout(
      Text("cannot restore ", name, " (repeat the command to continue, perhaps with --skip)"),
      restored.status());
}

absl::Status ClusterRestore::ApplySettings(fleet::RemoteCluster* cluster,
                                           absl::Duration timeout) const {
  RETURN_IF_ERROR(cluster->Update([this](fleet::Catalog* catalog) {
    for (const fleet::DatabaseRecord& wanted : archived_.databases()) {
      fleet::DatabaseRecord* const database = fleet::FindDatabase(catalog, wanted.name());
      if (database == nullptr) continue;
      database->set_readers(wanted.readers());
      database->set_read_only_readers(wanted.read_only_readers());
    }
    *catalog->mutable_placement() = archived_.placement();
    return absl::OkStatus();
  }));
  for (const fleet::DatabaseRecord& wanted : archived_.databases()) {
    const fleet::DatabaseRecord* const made =
        fleet::FindDatabase(cluster->catalog(), wanted.name());
    if (made == nullptr || made->is_hidden()) continue;
    RETURN_IF_ERROR(AwaitDatabase(cluster, wanted.name(), absl::Now() + timeout));
  }
  return cluster->Update([](fleet::Catalog* catalog) {
    catalog->clear_restore();
    return absl::OkStatus();
  });
}

absl::Status ClusterRestore::Run(const GlobalOptions& options, absl::Duration timeout) const {
  fleet::RemoteCluster& cluster = *options.remote;
  RETURN_IF_ERROR(Begin(options));
  std::vector<fleet::DatabaseRecord> databases(archived_.databases().begin(),
                                               archived_.databases().end());
  std::ranges::stable_sort(databases, {},
                           [](const auto& each) { return each.name() != kMainDatabase; });
  for (const fleet::DatabaseRecord& database : databases) {
    if (!archives_.contains(database.name())) continue;
    RETURN_IF_ERROR(RestoreOne(options, database, timeout));
  }
  RETURN_IF_ERROR(ApplySettings(&cluster, timeout));
  // The new cluster may be a trial beside the original, so it does not take the target by itself.
  std::cerr << "the new cluster has no archive yet. Give it a target of its own. The original's "
               "command was: "
            << StartCommandOf(archived_.archive()) << "\n";
  return absl::OkStatus();
}

}  // namespace sextant::cli
