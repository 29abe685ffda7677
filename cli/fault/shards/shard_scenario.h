// The scenario `shards`: a sharded database loses writers, routers and a zone, and is split, while
// clients commit across its shards (docs/guides/fault-tests.md).
#pragma once

#include "absl/status/statusor.h"
#include "cli/fault/run/run.h"

namespace sextant::fault {

inline constexpr char kShardsScenario[] = "shards";
inline constexpr char kShardsShows[] =
    "commits across shards stay whole through killed writers, routers, a zone and a split";

// Each round has a cluster of its own. An error: the run could not begin.
absl::StatusOr<RunResult> RunShards(const RunOptions& options);

}  // namespace sextant::fault
