// CatalogArchive: the versions of one cluster's catalog in the target of its archive.
//
// The volume of the catalog is not archived, because it may hold the authority's key. Versions are
// small and rare, so none is deleted. docs/design/formats.md, "Archived catalogs".
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/catalog.h"
#include "backup/archive/setting.h"
#include "backup/store/sealer.h"
#include "backup/store/target.h"

namespace sextant::fleet {

class CatalogArchive {
 public:
  CatalogArchive(std::shared_ptr<backup::Target> target, backup::Sealer sealer, uint64_t cluster)
      : target_(std::move(target)), sealer_(std::move(sealer)), cluster_(cluster) {}

  // Adds a version with that time, unless the newest one is equal.
  absl::Status Store(const Catalog& part, int64_t time_us) const;

  struct Found {
    Catalog catalog;
    int64_t time_us = 0;  // when it was stored
  };
  // The last version that was stored by that time; 0: the newest. OUT_OF_RANGE: there is none.
  // Other errors as Sealer::Open.
  absl::StatusOr<Found> Find(int64_t time_us) const;

 private:
  struct Version {
    uint64_t sequence = 0;
    int64_t time_us = 0;
    auto operator<=>(const Version&) const = default;
  };

  std::string NameOf(const Version& version) const;
  absl::StatusOr<std::vector<Version>> List() const;  // ascending
  absl::StatusOr<Catalog> Get(const Version& version) const;

  const std::shared_ptr<backup::Target> target_;
  const backup::Sealer sealer_;
  const uint64_t cluster_;
};

// The ids of the clusters whose catalogs the target has. NOT_FOUND: its folder is missing.
absl::StatusOr<std::vector<uint64_t>> ListArchivedClusters(backup::ObjectStore* store);
std::string FormatClusterId(uint64_t cluster);  // 16 hex digits

// The setting of each volume under that record.
backup::ArchiveSetting SettingOf(const v1::ArchiveRecord& archive);

}  // namespace sextant::fleet
