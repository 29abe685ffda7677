// Records that etcd holds for edges, as keys and values. See docs/design/formats.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/volume/region_claim.h"

namespace sextant::edge {

inline constexpr std::string_view kRecords = "sextant/edge/";         // the beginning of all keys
inline constexpr std::string_view kRoutes = "sextant/edge/route/";    // and then the user
inline constexpr std::string_view kRegions = "sextant/edge/region/";  // and then its name
inline constexpr std::string_view kClaims = "sextant/edge/claim/";    // and then VOLUME/EPOCH

struct RouteRecord {
  std::vector<std::string> regions;
  std::optional<absl::Time> expires;
};
std::string ToValue(const RouteRecord& record);
absl::StatusOr<RouteRecord> ParseRoute(std::string_view value);

// The addresses of a region's compute nodes.
std::string ToValue(const std::vector<std::string>& addresses);
absl::StatusOr<std::vector<std::string>> ParseRegion(std::string_view value);

// A promotion that an edge has seen. Each has a key of its own, so no edge overwrites a newer one.
struct ClaimRecord {
  VolumeId volume;
  volume::RegionClaim claim;
};
std::string KeyOf(const ClaimRecord& record);
std::string ToValue(const ClaimRecord& record);
absl::StatusOr<ClaimRecord> ParseClaim(std::string_view value);

}  // namespace sextant::edge
