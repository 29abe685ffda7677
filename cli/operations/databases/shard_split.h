// Splits a shard of main, and deletes the rows that belong to another shard afterwards.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/command/context.h"
#include "shards/split/split.h"

namespace sextant::cli {

struct ShardFlags {
  std::optional<uint32_t> source;
  std::optional<std::string> key;
};

struct FinishedSplit {
  shard::ShardNumber source;
  size_t added = 0;   // the number of the new shard
  std::string slots;  // which it has taken
  absl::Duration pause;
  int64_t swept_rows = 0;
};
absl::StatusOr<FinishedSplit> SplitAndSweep(const GlobalOptions& options, const ShardFlags& flags);

// Takes the cluster's lock, so that no split begins meanwhile. Returns the number of deleted rows.
absl::StatusOr<int64_t> SweepShards(const GlobalOptions& options);

}  // namespace sextant::cli
