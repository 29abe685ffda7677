// The placement file: the controller's report, which an agent passes to the consoles of its machine
// (--placement-file). docs/design/formats.md has the format.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace sextant::fleet {

// `report` is null if no controller is heard. The file is replaced atomically, without a sync.
absl::Status WritePlacementFile(const std::string& path, const nlohmann::ordered_json& report,
                                absl::Time now);
// The report. An error says why no current one is known.
absl::StatusOr<nlohmann::ordered_json> ReadPlacementFile(const std::string& path, absl::Time now);

}  // namespace sextant::fleet
