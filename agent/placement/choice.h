// The copyset for a new volume, and for a group that a volume has just added. Core.
#pragma once

#include <cstdint>
#include <optional>

#include "agent/placement/layout.h"

namespace sextant::placement {

// Among the emptier nodes, and on full ones if there are no others. The fleet need not have the
// sizes of its groups. Nothing: a zone has no two nodes that take segments.
std::optional<Copyset> ChooseForNewVolume(Fleet fleet, const Policy& policy, VolumeId volume);

// Gives each group without a target one. A writer adds a group on the members of the one before
// it. While the group is nearly empty, it is cheap to move, so it goes where there is more space.
void PlaceNewGroups(Volume* volume, Layout* layout);

}  // namespace sextant::placement
