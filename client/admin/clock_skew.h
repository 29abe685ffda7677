// ClockSkew: how far the wall clocks of a cluster's nodes differ. Pure.
//
// A node has read its clock at some moment between the request and the answer. All figures are the
// smallest that fit those bounds, so a slow answer never looks like a wrong clock.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"

namespace sextant::admin {

// How far a node's clock is ahead of the caller's.
struct ClockBounds {
  absl::Duration least, most;
};

struct ClockSkew {
  absl::Duration skew;                            // between the two clocks that differ most
  absl::Duration precision;                       // the longest round trip
  std::map<std::string, absl::Duration> offsets;  // by node, from the median clock
  std::string warning;                            // empty: the skew is small
};

// `clocks` is by node. nullopt: there are fewer than two.
std::optional<ClockSkew> MeasureSkew(const std::map<std::string, ClockBounds>& clocks);

}  // namespace sextant::admin
