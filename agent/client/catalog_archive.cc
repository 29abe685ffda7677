// See catalog_archive.h.
#include "agent/client/catalog_archive.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "absl/time/time.h"
#include "agent/core/records.h"
#include "common/base/database.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fleet {
namespace {

constexpr uint32_t kArchivedCatalogFormat = 1;
constexpr std::string_view kClusterFolderPrefix = "cluster-";
constexpr size_t kHexDigits = 16;

// All numbers in names are written like the id of a volume.
std::string Hex(uint64_t number) { return FormatVolumeId(VolumeId(number)); }
uint64_t HexAt(std::string_view text, size_t at) {
  if (at > text.size()) return 0;
  return ParseVolumeId(text.substr(at, kHexDigits)).value_or(VolumeId()).value();
}

std::string FolderOfCluster(uint64_t cluster) { return Text(kClusterFolderPrefix, Hex(cluster)); }

}  // namespace

std::string CatalogArchive::NameOf(const Version& version) const {
  return Text(FolderOfCluster(cluster_), "/", Hex(version.sequence), "-", Hex(version.time_us));
}

absl::StatusOr<std::vector<CatalogArchive::Version>> CatalogArchive::List() const {
  const std::string folder = FolderOfCluster(cluster_) + "/";
  ASSIGN_OR_RETURN(const std::vector<backup::StoredObject> objects, target_->List(folder));
  std::vector<Version> versions;
  for (const backup::StoredObject& object : objects) {
    const Version version{HexAt(object.name, folder.size()),
                          static_cast<int64_t>(HexAt(object.name, folder.size() + kHexDigits + 1))};
    if (object.name == NameOf(version)) versions.push_back(version);
  }
  std::ranges::sort(versions);
  return versions;
}

absl::StatusOr<Catalog> CatalogArchive::Get(const Version& version) const {
  const std::string name = NameOf(version), path = target_->PathOf(name);
  ASSIGN_OR_RETURN(const std::string sealed, backup::GetRequired(target_.get(), name));
  const absl::StatusOr<std::string> bytes = sealer_.Open(name, sealed);
  RETURN_IF_ERROR(ErrorAbout(path, bytes.status()));
  v1::ArchivedCatalog stored;
  if (!stored.ParseFromString(*bytes)) return absl::DataLossError(path + " is damaged");
  if (stored.format() == kArchivedCatalogFormat) return stored.catalog();
  return absl::FailedPreconditionError(path + " was written by a later release: use that one");
}

absl::Status CatalogArchive::Store(const Catalog& part, int64_t time_us) const {
  ASSIGN_OR_RETURN(const std::vector<Version> versions, List());
  Version next{1, time_us};
  if (!versions.empty()) {
    const absl::StatusOr<Catalog> newest = Get(versions.back());
    if (newest.ok() && AreEqual(*newest, part)) return absl::OkStatus();
    // A version that is damaged, or has another key, gets a successor.
    if (!absl::IsDataLoss(newest.status()) && !absl::IsFailedPrecondition(newest.status())) {
      RETURN_IF_ERROR(newest.status());
    }
    next.sequence = versions.back().sequence + 1;
  }
  v1::ArchivedCatalog stored;
  stored.set_format(kArchivedCatalogFormat);
  *stored.mutable_catalog() = part;
  return target_->Put(NameOf(next), sealer_.Seal(NameOf(next), stored.SerializeAsString()));
}

absl::StatusOr<CatalogArchive::Found> CatalogArchive::Find(int64_t time_us) const {
  ASSIGN_OR_RETURN(const std::vector<Version> versions, List());
  for (auto version = versions.rbegin(); version != versions.rend(); ++version) {
    if (time_us != 0 && version->time_us > time_us) continue;
    ASSIGN_OR_RETURN(Catalog catalog, Get(*version));
    return Found{std::move(catalog), version->time_us};
  }
  return absl::OutOfRangeError(
      versions.empty() ? target_->PathOf(FolderOfCluster(cluster_)) + " has no catalog"
                       : Text("the archive has the cluster's catalog only since ",
                              UtcText(absl::FromUnixMicros(versions.front().time_us), 6)));
}

absl::StatusOr<std::vector<uint64_t>> ListArchivedClusters(backup::ObjectStore* store) {
  std::vector<uint64_t> clusters;
  ASSIGN_OR_RETURN(const std::set<std::string> folders, store->ListFolders());
  for (const std::string& folder : folders) {
    const uint64_t cluster = HexAt(folder, kClusterFolderPrefix.size());
    if (folder == FolderOfCluster(cluster)) clusters.push_back(cluster);
  }
  return clusters;
}

std::string FormatClusterId(uint64_t cluster) { return Hex(cluster); }

backup::ArchiveSetting SettingOf(const v1::ArchiveRecord& archive) {
  return {.to = archive.to(),
          .keep = absl::Seconds(archive.keep_seconds()),
          .key_file = archive.key_file(),
          .request = archive.request()};
}

}  // namespace sextant::fleet
