// What a compute node says while it cannot find the volume that it is pinned to. Core.
#pragma once

#include <set>
#include <string>

#include "common/base/ids.h"
#include "common/base/text.h"

namespace sextant::volume {

// `others`: the volumes that the storage nodes hold in its place.
inline std::string DescribeMissing(VolumeId volume, const std::set<VolumeId>& others) {
  return Text("the storage nodes that answer do not hold volume ", FormatVolumeId(volume),
              others.empty() ? "" : Text(", but volume ", FormatVolumeId(*others.begin())),
              ": start the nodes that hold it with their data directories (are the disks "
              "mounted?), or restore a backup into a new database");
}

}  // namespace sextant::volume
