// Databases of clusters, over the network.
#pragma once

#include "client/extension/database_file.h"
#include "client/extension/place.h"

namespace sextant::extension {

// Connections to the same place share what they know of it.
absl::StatusOr<Opened> OpenVolume(const Place& place);

}  // namespace sextant::extension
