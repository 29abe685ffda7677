// See cluster_archive.h.
#include "cli/operations/backup/cluster_archive.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "agent/client/catalog_archive.h"
#include "agent/client/shared_folder.h"
#include "agent/core/archiving.h"
#include "backup/store/s3_target.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/regions/remote_regions.h"
#include "client/admin/status_client.h"
#include "common/base/database.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kControllerTimeout = absl::Seconds(20);

bool IsAboutCluster(const GlobalOptions& options) {
  return options.remote != nullptr && options.database.empty();
}

std::vector<fleet::DatabaseRecord> DatabasesBesideMain(const fleet::Catalog& catalog) {
  std::vector<fleet::DatabaseRecord> databases;
  for (const fleet::DatabaseRecord& database : catalog.databases()) {
    if (fleet::IsClientDatabase(database) && database.name() != kMainDatabase) {
      databases.push_back(database);
    }
  }
  return databases;
}

// Empty: they can.
std::string WhyAgentsCannotArchive(fleet::RemoteCluster* cluster) {
  // A report may be older than the writer, but one that withholds its status never tells.
  const auto is_told = [cluster] {
    const auto* const main = fleet::FindDatabase(cluster->catalog(), kMainDatabase);
    return main != nullptr && fleet::ArchiveOf(*main, cluster->machines()) != nullptr
               ? absl::OkStatus()
               : absl::UnavailableError(
                     "the agents cannot read the status of its writer; without TLS, they need an "
                     "admin's login in logins/main");
  };
  const bool has_login = std::ranges::all_of(cluster->Members(), &fleet::MachineReport::has_login);
  if (!cluster->known().tls_ca().empty() || has_login) return "";
  return std::string(cluster->Await(absl::Now() + absl::Seconds(5), is_told).message());
}

// Any machine with compute nodes may come to write the archive. Another region does so only after
// an operator has promoted it, so its faults are warnings.
absl::Status CheckFolderOnMachines(fleet::RemoteCluster* cluster, const std::string& folder) {
  const ReachedRegions regions = ReachAllRegions(cluster);
  std::vector<fleet::MachineReport> machines;
  size_t own = 0;
  for (const fleet::RemoteCluster* region : regions.all) {
    std::ranges::copy_if(region->Members(), std::back_inserter(machines),
                         &fleet::MachineReport::takes_compute_nodes);
    if (region == cluster) own = machines.size();
  }
  const std::vector<absl::Status> outcomes = fleet::CheckSharedFolder(machines, folder);
  for (size_t i = 0; i < machines.size(); ++i) {
    const absl::Status& outcome = outcomes[i];
    if (outcome.ok()) continue;
    if (i < own && (absl::IsNotFound(outcome) || absl::IsPermissionDenied(outcome))) {
      return absl::FailedPreconditionError(
          Text(machines[i].name(), " cannot archive to ", folder, ": ", outcome.message(),
               ". Mount one shared folder on all machines, or use S3"));
    }
    std::cerr << "warning: check that " << machines[i].name() << " has " << folder << ": "
              << outcome.message() << "\n";
  }
  return absl::OkStatus();
}

// As it is known now.
absl::Status AwaitArchivedCatalog(fleet::RemoteCluster* cluster, absl::Duration timeout) {
  const uint64_t version = cluster->catalog().stamp().version();
  return cluster->Await(absl::Now() + timeout, [&] {
    if (fleet::ArchivedVersion(cluster->machines()) >= version) return absl::OkStatus();
    std::string why;
    for (const fleet::MachineReport& machine : cluster->machines()) {
      for (const std::string& trouble : machine.troubles()) {
        why += Text("; ", machine.name(), ": ", trouble);
      }
    }
    return absl::UnavailableError(Text("the catalog is not in the archive yet", why));
  });
}

// One run of `backup start`. A database that fails does not keep the others from being archived.
class ClusterArchiveStart {
 public:
  ClusterArchiveStart(const GlobalOptions& options, backup::ArchiveSetting setting, bool takes_over)
      : options_(options),
        cluster_(*options.remote),
        setting_(std::move(setting)),
        takes_over_(takes_over) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(shards_[kMainDatabase], SetArchive(options_, setting_, takes_over_));
    for (const fleet::DatabaseRecord& database : DatabasesBesideMain(cluster_.catalog())) {
      if (!fleet::IsTemporary(database)) Note(database.name(), Set(database));
    }
    RETURN_IF_ERROR(ErrorAbout("the databases are being archived, but not the catalog",
                               cluster_.Update([this](auto* catalog) { return Record(catalog); })));
    // The others would fail for the same reason.
    ASSIGN_OR_RETURN(bool is_restorable, AwaitRestorable(shards_[kMainDatabase], setting_));
    std::vector<std::string> names;
    for (const auto& [name, shards] : shards_) {
      names.push_back(name);
      if (name == kMainDatabase || !is_restorable || !failure_.ok()) continue;
      const absl::StatusOr<bool> reached = AwaitRestorable(shards, setting_);
      Note(name, reached.status());
      is_restorable = reached.value_or(false);
    }
    RETURN_IF_ERROR(failure_);
    RETURN_IF_ERROR(AwaitArchivedCatalog(&cluster_, kControllerTimeout));
    return PrintResult(
        options_, {{"archive", setting_.to}, {"restorable", is_restorable}, {"databases", names}},
        Text("the cluster is archived to ", setting_.to, ": its catalog, ",
             absl::StrJoin(names, ", "), ", and later databases\n",
             is_restorable ? "" : kSnapshotIsIncomplete));
  }

 private:
  absl::Status Set(const fleet::DatabaseRecord& database) {
    const v1::ArchiveReport* const before = fleet::ArchiveOf(database, cluster_.machines());
    ASSIGN_OR_RETURN(const GlobalOptions options,
                     OptionsOfRemoteDatabase(options_, database.name()));
    ASSIGN_OR_RETURN(auto shards, SetArchive(options, setting_, takes_over_));
    shards_[database.name()] = std::move(shards);
    volumes_.emplace_back(database.volume());
    if (before != nullptr && !before->to().empty() && before->to() != setting_.to) {
      std::cerr << database.name() << " is no longer archived to " << before->to() << "\n";
    }
    return absl::OkStatus();
  }

  // The agents may have a login that this command lacks.
  void Note(const std::string& database, const absl::Status& outcome) {
    if (outcome.ok()) return;
    if (!admin::IsLoginRejected(outcome)) return failure_.Update(ErrorAbout(database, outcome));
    std::cerr << "warning: " << database << " is left to the controller, so check `sextant cluster "
              << "status`: " << View(outcome.message()) << "\n";
  }

  absl::Status Record(fleet::Catalog* catalog) const {
    v1::ArchiveRecord& archive = *catalog->mutable_archive();
    archive.set_to(setting_.to);
    archive.set_keep_seconds(absl::ToInt64Seconds(setting_.keep));
    archive.set_key_file(setting_.key_file);
    archive.set_request(setting_.request);
    for (const VolumeId volume : volumes_) {
      fleet::DatabaseRecord* const database = fleet::FindVolume(catalog, volume);
      if (database != nullptr) database->set_archive_request(setting_.request);
    }
    return absl::OkStatus();
  }

  const GlobalOptions& options_;
  fleet::RemoteCluster& cluster_;
  const backup::ArchiveSetting setting_;
  const bool takes_over_;
  std::map<std::string, std::vector<GlobalOptions>> shards_;  // of those that have the setting
  std::vector<VolumeId> volumes_;                             // likewise, without main
  absl::Status failure_;
};

}  // namespace

absl::Status StartClusterArchive(const GlobalOptions& options, const ArchiveFlags& flags) {
  ASSIGN_OR_RETURN(backup::ArchiveSetting setting, NewArchiveSetting(flags));
  if (options.remote != nullptr && !backup::IsS3(setting.to)) {
    RETURN_IF_ERROR(CheckFolderOnMachines(options.remote.get(), setting.to));
  }
  if (!IsAboutCluster(options)) return StartArchive(options, flags);
  if (const std::string why = WhyAgentsCannotArchive(options.remote.get()); !why.empty()) {
    RETURN_IF_ERROR(StartArchive(options, flags));
    std::cerr << "warning: only main is archived, because " << why << "\n";
    return absl::OkStatus();
  }
  return ClusterArchiveStart(options, std::move(setting), flags.take_over).Run();
}

// The catalog comes last, so that a repeated command still knows which archives to stop.
absl::Status StopClusterArchive(const GlobalOptions& options) {
  if (!IsAboutCluster(options) || !options.remote->catalog().has_archive()) {
    return StopArchive(options);
  }
  fleet::RemoteCluster& cluster = *options.remote;
  const std::string to = cluster.catalog().archive().to();
  if (const absl::Status stored = AwaitArchivedCatalog(&cluster, absl::Seconds(5)); !stored.ok()) {
    std::cerr << "warning: " << View(stored.message()) << "\n";
  }
  absl::Status failure;
  bool is_complete = true;
  for (const fleet::DatabaseRecord& database : DatabasesBesideMain(cluster.catalog())) {
    const absl::StatusOr<GlobalOptions> named = OptionsOfRemoteDatabase(options, database.name());
    const absl::StatusOr<StoppedArchive> stopped =
        named.ok() ? UnsetArchive(*named, "the archive of " + database.name(), to) : named.status();
    const std::string lack =
        admin::IsLoginRejected(stopped.status())
            ? Text(" until ", options.dir, "/logins/", database.name(), " has an admin's login")
            : "";
    failure.Update(ErrorAbout(Text(database.name(), " stays archived", lack), stopped.status()));
    if (stopped.ok() && !stopped->to.empty()) is_complete &= stopped->is_complete;
  }
  ASSIGN_OR_RETURN(const StoppedArchive main, UnsetArchive(options, "the archive of main"));
  RETURN_IF_ERROR(failure);
  RETURN_IF_ERROR(cluster.Update([](fleet::Catalog* catalog) {
    catalog->clear_archive();
    return absl::OkStatus();
  }));
  return PrintResult(
      options, {{"stopped", to}, {"lsn", main.lsn}, {"complete", is_complete && main.is_complete}},
      Text("the cluster is no longer archived; the data in ", to, " is kept\n"));
}

void AwaitArchiveOfNew(const GlobalOptions& options, const std::string& database) {
  if (options.remote == nullptr || !options.remote->catalog().has_archive()) return;
  fleet::RemoteCluster& cluster = *options.remote;
  const backup::ArchiveSetting setting = fleet::SettingOf(cluster.catalog().archive());
  const auto await = [&]() -> absl::StatusOr<bool> {
    ASSIGN_OR_RETURN(const GlobalOptions named, OptionsOfRemoteDatabase(options, database));
    if (fleet::FindAdmitted(cluster.state()) == nullptr) return false;
    RETURN_IF_ERROR(AwaitArchivedCatalog(&cluster, kControllerTimeout));
    return AwaitRestorable({named}, setting);
  };
  const absl::StatusOr<bool> is_restorable = await();
  if (is_restorable.value_or(false)) return;
  std::cerr << "warning: " << database << " cannot be restored from " << setting.to << " yet: "
            << (is_restorable.ok() ? "`sextant cluster status` shows the state of the archive"
                                   : View(is_restorable.status().message()))
            << "\n";
}

}  // namespace sextant::cli
