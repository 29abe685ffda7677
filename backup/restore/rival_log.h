// Finds two histories that share an epoch in an archive without timelines.
//
// Two copies of a cluster, or two regions that release bc3070b promoted at once, archive under the
// same epoch and LSNs. Their links can fit together, so only the content tells them apart.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "backup/archive/object_names.h"
#include "backup/store/archive.h"

namespace sextant::backup {

// DATA_LOSS: an untagged chunk of `log` and another chunk of its epoch differ in (after, through].
absl::Status CheckNoRivalLog(const Archive& archive, const std::vector<LogChunk>& log, Lsn after,
                             Lsn through);

}  // namespace sextant::backup
