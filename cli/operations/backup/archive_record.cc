// See archive_record.h.
#include "cli/operations/backup/archive_record.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/time/clock.h"
#include "agent/client/catalog_archive.h"
#include "agent/client/remote_cluster.h"
#include "agent/client/shared_folder.h"
#include "agent/core/archiving.h"
#include "backup/archive/terms.h"
#include "backup/store/s3_target.h"
#include "cli/operations/backup/archive_setting.h"
#include "cli/operations/regions/remote_regions.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/file/file.h"
#include "common/json/json_text.h"

namespace sextant::cli {
namespace {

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

class RecordInCatalog final : public ArchiveRecord {
 public:
  explicit RecordInCatalog(fleet::RemoteCluster* cluster) : cluster_(*cluster) {}

  bool HasArchivingController() override {
    const std::string why = WhyAgentsCannotArchive(&cluster_);
    if (why.empty()) return true;
    std::cerr << "warning: the catalog and later databases are not archived, because " << why
              << "\n";
    return false;
  }
  bool IsBeingRestored() const override { return cluster_.catalog().has_restore(); }
  absl::Status CheckTarget(const std::string& to) override {
    return backup::IsS3(to) ? absl::OkStatus() : CheckFolderOnMachines(&cluster_, to);
  }
  std::optional<backup::ArchiveSetting> Read() const override {
    if (!cluster_.catalog().has_archive()) return std::nullopt;
    return fleet::SettingOf(cluster_.catalog().archive());
  }
  absl::Status Write(const backup::ArchiveSetting& setting,
                     const std::vector<std::string>& databases) override {
    // A name may pass to another volume during the update.
    std::vector<VolumeId> volumes;
    for (const std::string& name : databases) {
      const fleet::DatabaseRecord* const database = fleet::FindDatabase(cluster_.catalog(), name);
      if (database != nullptr && name != kMainDatabase) volumes.emplace_back(database->volume());
    }
    return cluster_.Update([&](fleet::Catalog* catalog) {
      v1::ArchiveRecord& archive = *catalog->mutable_archive();
      archive.set_to(setting.to);
      archive.set_keep_seconds(absl::ToInt64Seconds(setting.keep));
      archive.set_key_file(setting.key_file);
      archive.set_request(setting.request);
      for (const VolumeId volume : volumes) {
        fleet::DatabaseRecord* const database = fleet::FindVolume(catalog, volume);
        if (database != nullptr) database->set_archive_request(setting.request);
      }
      return absl::OkStatus();
    });
  }
  absl::Status Clear() override {
    return cluster_.Update([](fleet::Catalog* catalog) {
      catalog->clear_archive();
      return absl::OkStatus();
    });
  }
  absl::Status AwaitCatalog(absl::Duration timeout) override {
    return AwaitArchivedCatalog(&cluster_, timeout);
  }
  absl::StatusOr<bool> Include(const GlobalOptions& /*database*/,
                               const backup::ArchiveSetting& /*setting*/) override {
    if (fleet::FindAdmitted(cluster_.state()) == nullptr) return false;
    RETURN_IF_ERROR(AwaitCatalog(kArchivedCatalogTimeout));
    return true;
  }

 private:
  fleet::RemoteCluster& cluster_;
};

// The file names its folder, so that a copy of the cluster adds nothing to the original's archive.
class RecordInFolder final : public ArchiveRecord {
 public:
  explicit RecordInFolder(const std::string& dir) : path_(dir + "/archive.json") {
    std::error_code missing;
    folder_ = std::filesystem::canonical(dir, missing);
  }

  bool HasArchivingController() override { return false; }
  bool IsBeingRestored() const override { return false; }
  absl::Status CheckTarget(const std::string& /*to*/) override { return absl::OkStatus(); }
  std::optional<backup::ArchiveSetting> Read() const override {
    try {
      const nlohmann::json json = ParseJson(file::Read(path_).value_or("{}"));
      if (json.value("folder", "") != folder_) return std::nullopt;
      return backup::ArchiveSetting{.to = json.at("to").get<std::string>(),
                                    .keep = absl::Seconds(json.at("keep_seconds").get<int64_t>()),
                                    .key_file = json.at("key_file").get<std::string>(),
                                    .request = json.at("request").get<uint64_t>()};
    } catch (const nlohmann::json::exception&) {
      return std::nullopt;
    }
  }
  absl::Status Write(const backup::ArchiveSetting& setting,
                     const std::vector<std::string>& /*databases*/) override {
    const nlohmann::ordered_json json = {{"folder", folder_},
                                         {"to", setting.to},
                                         {"keep_seconds", absl::ToInt64Seconds(setting.keep)},
                                         {"key_file", setting.key_file},
                                         {"request", setting.request}};
    return file::WriteAtomically(path_, JsonText(json, 2) + "\n");
  }
  absl::Status Clear() override {
    std::error_code error;
    std::filesystem::remove(path_, error);
    return error ? file::Error("delete", path_, error.value()) : absl::OkStatus();
  }
  absl::Status AwaitCatalog(absl::Duration /*timeout*/) override { return absl::OkStatus(); }
  absl::StatusOr<bool> Include(const GlobalOptions& database,
                               const backup::ArchiveSetting& setting) override {
    ASSIGN_OR_RETURN(const auto terms, StoredArchiveTerms(database));
    RETURN_IF_ERROR(
        SetArchive(database, backup::NotWeakerThan(terms, setting), /*takes_over=*/false).status());
    return true;
  }

 private:
  const std::string path_;
  std::string folder_;
};

}  // namespace

std::unique_ptr<ArchiveRecord> ArchiveRecordInFolder(const std::string& dir) {
  return std::make_unique<RecordInFolder>(dir);
}

std::unique_ptr<ArchiveRecord> ArchiveRecordInCatalog(fleet::RemoteCluster* cluster) {
  return std::make_unique<RecordInCatalog>(cluster);
}

}  // namespace sextant::cli
