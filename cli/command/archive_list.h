// The continuous archive in `sextant backup list`, and the warnings of `sextant backup restore`.
#pragma once

#include <nlohmann/json.hpp>

#include "backup/archive/restore_point.h"
#include "backup/restore/inventory.h"
#include "backup/store/archive.h"

namespace sextant::cli {

void PrintArchive(const backup::Archive& archive, const backup::Inventory& inventory);
nlohmann::ordered_json ArchiveToJson(const backup::Archive& archive,
                                     const backup::Inventory& inventory);
// On standard error: what keeps the newest state from being restored, or from being trusted.
void WarnOfArchive(const backup::Inventory& inventory);
// On standard error: the point that was asked for, and gave `restored`, may lie on a branch.
void WarnOfBranch(const backup::Archive& archive, const backup::RestorePoint& moment, Lsn restored);

}  // namespace sextant::cli
