// The placement file: the controller's report and an overview of the cluster, which an agent passes
// to the consoles of its machine (--placement-file). docs/design/formats.md has the format.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace sextant::fleet {

// `report` is null if no controller is heard. The file is replaced atomically, without a sync.
absl::Status WritePlacementFile(const std::string& path, const nlohmann::ordered_json& report,
                                const nlohmann::ordered_json& overview, absl::Time now);
// The file's object, with the keys `report` and `overview`. An error says why no current file is
// known.
absl::StatusOr<nlohmann::ordered_json> ReadPlacementFile(const std::string& path, absl::Time now);

}  // namespace sextant::fleet
