// Row changes out of the archive, for a consumer whose position the cluster no longer keeps.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "backup/store/archive.h"
#include "client/change_teller.h"

namespace sextant::backup {

// Restores the database as of teller.start() into a scratch file in `folder`, and tells the commits
// from there until the archive has no more. OUT_OF_RANGE: the archive does not reach the start.
// FAILED_PRECONDITION: the start is not in its history. DATA_LOSS: a chunk is damaged.
absl::Status TellArchivedChanges(Archive* archive, const std::string& folder,
                                 client::ChangeTeller& teller);

}  // namespace sextant::backup
