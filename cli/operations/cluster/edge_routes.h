// Routes as one edge follows them now: `sextant route list --edge`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "cli/command/context.h"

namespace sextant::cli {

// What the edge at this --metrics-listen address shows at /status.
absl::StatusOr<nlohmann::ordered_json> StatusOfEdge(const std::string& edge);

// Asks the edge whose --metrics-listen is `edge`. Each route has its regions in the order in which
// the edge would ask them, with how far they are. As lines or JSON, as `options` has it.
absl::StatusOr<std::string> RoutesOfEdge(const GlobalOptions& options, const std::string& edge);

}  // namespace sextant::cli
