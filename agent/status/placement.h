// What the controller reports of storage nodes, groups and moves, as text and as JSON. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "sextant/v1/fleet.pb.h"

namespace sextant::cli {

// The output of `sextant fleet status`.
std::string DrawPlacement(const v1::PlacementReport& report);
// A few lines, whatever the size of the fleet.
std::string DrawPlacementSummary(const v1::PlacementReport& report);
// The node's figures and moves, and why its segments stay or wait.
std::string DrawPlacementNode(const v1::PlacementReport& report,
                              const v1::PlacementReport::Node& node);
// "14 moves left (1.2 GiB), 2 under way, about 3m20s", without a line feed.
std::string MovesLeftText(const v1::PlacementReport& report);

nlohmann::ordered_json PlacementJson(const v1::PlacementReport& report);
nlohmann::ordered_json PlacementNodeJson(const v1::PlacementReport::Node& node);

// Whether the node has answered, so that its `stored_bytes` mean something.
bool IsUseKnown(const v1::PlacementReport::Node& node);

}  // namespace sextant::cli
