// Deletes the volume of a named database from the storage nodes.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/ids.h"

namespace sextant::admin {

// Returns the outcome at each of `addresses`; OK means that the node holds nothing of the volume.
// It can be repeated. The volume of `main` is refused.
std::vector<absl::Status> DeleteVolume(VolumeId volume, const std::vector<std::string>& addresses);

}  // namespace sextant::admin
