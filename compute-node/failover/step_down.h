// Decides whether a writer that cannot commit gives up its place. Core.
//
// A writer that is cut off from the storage nodes never learns that it was fenced, so its clients
// would wait although another writer serves. It therefore steps down if another compute node may
// have replaced it, like a leader under etcd's CheckQuorum. Otherwise it stays, because its
// sessions and waiting commits continue when the quorum returns.
//
// Safety does not depend on this rule. A needless step costs clients their sessions, and no data.
#pragma once

#include <optional>
#include <vector>

#include "common/base/ids.h"

namespace sextant::compute {

// `others` has an entry for each other compute node: the highest epoch that it shows, or nullopt if
// it is silent.
bool MustStepDown(VolumeEpoch own, const std::vector<std::optional<VolumeEpoch>>& others);

}  // namespace sextant::compute
