// The branches in the catalog. Pure.
#pragma once

#include <optional>

#include "agent/core/catalog.h"
#include "common/volume/branch_origin.h"

namespace sextant::fleet {

inline std::optional<volume::Branch> BranchOf(const DatabaseRecord& database) {
  if (!database.has_branch()) return std::nullopt;
  const v1::BranchRecord& record = database.branch();
  return volume::Branch{{record.parent(), VolumeId(record.parent_volume()), Lsn(record.lsn())},
                        record.expires()};
}

inline void SetBranch(const volume::Branch& branch, DatabaseRecord* database) {
  v1::BranchRecord& record = *database->mutable_branch();
  record.set_parent(branch.origin.parent);
  record.set_parent_volume(branch.origin.volume.value());
  record.set_lsn(branch.origin.lsn.value());
  record.set_expires(branch.expires);
}

}  // namespace sextant::fleet
