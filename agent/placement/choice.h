// The copyset for a new volume, and for a group that a volume has just added. Core.
#pragma once

#include <cstdint>
#include <optional>

#include "agent/placement/layout.h"

namespace sextant::placement {

// Chooses among the emptier nodes, and takes full ones if there are no others. The fleet need not
// have the sizes of its groups. Returns nullopt if a zone lacks two nodes that take segments.
std::optional<Copyset> ChooseForNewVolume(Fleet fleet, const Policy& policy, VolumeId volume);

// Gives each new group a target. A writer adds a group on the members of the previous group. A
// nearly empty group is cheap to move, so it goes where there is more space.
void PlaceNewGroups(Volume* volume, Layout* layout);

}  // namespace sextant::placement
