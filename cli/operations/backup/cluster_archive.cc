// See cluster_archive.h.
#include "cli/operations/backup/cluster_archive.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "cli/operations/backup/archive_record.h"
#include "cli/operations/backup/covered_databases.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/databases/branches.h"
#include "client/admin/status_client.h"
#include "common/base/database.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

// These commands usually cover the cluster, and the variable is easily forgotten.
void WarnOfDatabaseVariable() {
  if (std::getenv("SEXTANT_DATABASE") == nullptr) return;
  std::cerr << "warning: this concerns one database only. For the whole cluster, unset "
               "SEXTANT_DATABASE\n";
}

// One run of `backup start`. The first database is main, or the named one. Another one that fails
// does not keep the rest from being archived.
class ArchiveStart {
 public:
  ArchiveStart(const GlobalOptions& options, const ArchiveFlags& flags)
      : options_(options),
        flags_(flags),
        cluster_(ClusterOf(options)),
        record_(cluster_->Archive()) {}

  absl::StatusOr<StartedArchive> Run() {
    ASSIGN_OR_RETURN(const backup::ArchiveSetting plain, NewArchiveSetting(flags_, {}));
    RETURN_IF_ERROR(record_->CheckTarget(plain.to));
    ASSIGN_OR_RETURN(const CoveredDatabases covered, FindCoveredDatabases(options_, *cluster_));
    started_.has_catalog = covered.is_whole_cluster && record_->HasArchivingController();
    RETURN_IF_ERROR(ChooseSetting(covered));
    ASSIGN_OR_RETURN(const auto shards, SetArchive(options_, started_.setting, flags_.take_over));
    started_.shards = shards.size();
    if (covered.is_whole_cluster) RETURN_IF_ERROR(ExtendToCluster());
    // The others would fail for the same reason.
    ASSIGN_OR_RETURN(started_.is_restorable, AwaitRestorable(shards, started_.setting));
    for (const auto& [name, other] : others_) {
      if (!started_.is_restorable || !failure_.ok()) break;
      const absl::StatusOr<bool> reached = AwaitRestorable({other}, started_.setting);
      Note(name, reached.status());
      started_.is_restorable = reached.value_or(false);
    }
    RETURN_IF_ERROR(failure_);
    if (started_.has_catalog) RETURN_IF_ERROR(record_->AwaitCatalog(kArchivedCatalogTimeout));
    return started_;
  }

 private:
  // All databases get one setting, because a restore of the cluster takes one key. A database
  // whose terms are unknown does not get it.
  absl::Status ChooseSetting(const CoveredDatabases& covered) {
    std::vector<backup::ArchiveSetting> stored;
    const auto add = [&stored](const std::optional<backup::ArchiveSetting>& terms) {
      if (terms.has_value()) stored.push_back(*terms);
    };
    ASSIGN_OR_RETURN(const auto first, StoredArchiveTerms(options_));
    add(first);
    if (covered.is_whole_cluster) add(record_->Read());
    for (const std::string& name : covered.others) {
      const auto read = [&] {
        ASSIGN_OR_RETURN(GlobalOptions other, cluster_->OptionsOf(name));
        ASSIGN_OR_RETURN(const auto terms, StoredArchiveTerms(other));
        add(terms);
        others_[name] = std::move(other);
        return absl::OkStatus();
      };
      Note(name, read());
    }
    ASSIGN_OR_RETURN(started_.setting, NewArchiveSetting(flags_, stored));
    return absl::OkStatus();
  }

  absl::Status ExtendToCluster() {
    started_.databases = {kMainDatabase};
    std::erase_if(others_, [this](const auto& other) {
      const absl::Status set = SetOther(other.first, other.second);
      Note(other.first, set);
      if (set.ok()) started_.databases.push_back(other.first);
      return !set.ok();
    });
    std::ranges::sort(started_.databases);
    return ErrorAbout("the present databases are being archived, but not the cluster",
                      record_->Write(started_.setting, started_.databases));
  }

  absl::Status SetOther(const std::string& name, const GlobalOptions& other) const {
    ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriter(other));
    RETURN_IF_ERROR(SetArchive(other, started_.setting, flags_.take_over).status());
    const std::string& before = writer.status.archive().to();
    if (!before.empty() && before != started_.setting.to) {
      std::cerr << name << " is no longer archived to " << before << "\n";
    }
    return absl::OkStatus();
  }

  // The agents may have a login that this command lacks.
  void Note(const std::string& database, const absl::Status& outcome) {
    if (!started_.has_catalog || !admin::IsLoginRejected(outcome)) {
      return AddFailure(database, ExplainLoginOf(database, outcome), &failure_);
    }
    std::cerr << "warning: " << database << " is left to the controller, so check `sextant cluster "
              << "status`: " << View(outcome.message()) << "\n";
  }

  const GlobalOptions& options_;
  const ArchiveFlags& flags_;
  const std::unique_ptr<Cluster> cluster_;
  const std::unique_ptr<ArchiveRecord> record_;
  std::map<std::string, GlobalOptions> others_;  // those that have not failed
  StartedArchive started_;
  absl::Status failure_;
};

}  // namespace

absl::StatusOr<StartedArchive> StartClusterArchive(const GlobalOptions& options,
                                                   const ArchiveFlags& flags) {
  WarnOfDatabaseVariable();
  return ArchiveStart(options, flags).Run();
}

// The record goes last, so that a repeated command still knows which archives to stop.
absl::StatusOr<StoppedArchive> StopClusterArchive(const GlobalOptions& options) {
  WarnOfDatabaseVariable();
  const std::unique_ptr<Cluster> cluster = ClusterOf(options);
  ASSIGN_OR_RETURN(const CoveredDatabases covered,
                   FindCoveredDatabases(options, *cluster, /*with_temporary=*/true));
  const std::unique_ptr<ArchiveRecord> record = cluster->Archive();
  const auto setting = covered.is_whole_cluster ? record->Read() : std::nullopt;
  if (!setting.has_value()) return UnsetArchive(options, "the archive");
  if (const absl::Status stored = record->AwaitCatalog(absl::Seconds(5)); !stored.ok()) {
    std::cerr << "warning: " << View(stored.message()) << "\n";
  }
  absl::Status failure;
  bool are_complete = true;
  for (const std::string& name : covered.others) {
    const absl::StatusOr<GlobalOptions> other = cluster->OptionsOf(name);
    const absl::StatusOr<StoppedArchive> stopped =
        other.ok() ? UnsetArchive(*other, "the archive of " + name, setting->to) : other.status();
    AddFailure(name + " stays archived", ExplainLoginOf(name, stopped.status()), &failure);
    if (stopped.ok() && !stopped->to.empty()) are_complete &= stopped->is_complete;
  }
  ASSIGN_OR_RETURN(StoppedArchive stopped, UnsetArchive(options, "the archive of main"));
  RETURN_IF_ERROR(failure);
  RETURN_IF_ERROR(record->Clear());
  stopped.to = setting->to;
  stopped.is_complete &= are_complete;
  stopped.is_of_cluster = true;
  return stopped;
}

void AwaitArchiveOfNew(const GlobalOptions& options, const std::string& database) {
  const std::unique_ptr<Cluster> cluster = ClusterOf(OfWholeCluster(options));
  const std::unique_ptr<ArchiveRecord> record = cluster->Archive();
  const std::optional<backup::ArchiveSetting> setting = record->Read();
  if (!setting.has_value()) return;
  const auto await = [&]() -> absl::StatusOr<bool> {
    ASSIGN_OR_RETURN(const GlobalOptions named, cluster->OptionsOf(database));
    ASSIGN_OR_RETURN(const bool is_included, record->Include(named, *setting));
    if (!is_included) return false;
    return AwaitRestorable({named}, *setting);
  };
  const absl::StatusOr<bool> is_restorable = await();
  if (is_restorable.value_or(false)) return;
  std::cerr << "warning: " << database << " cannot be restored from " << setting->to << " yet: "
            << (is_restorable.ok() ? "`sextant cluster status` shows the state of the archive"
                                   : View(is_restorable.status().message()))
            << "\n";
}

}  // namespace sextant::cli
