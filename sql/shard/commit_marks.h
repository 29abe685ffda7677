// The rows of sextant_shard_commits by which a stream of row changes joins the logs of the shards.
// docs/design/formats.md, "Prepared commit". Core.
#pragma once

#include <cstdint>

#include "sql/shard/shard_name.h"

namespace sextant::shard {

// A row whose key is a shard's number has the id of the last commit together with that shard. Row
// kFirstOriginRow + N has an LSN of shard N's volume from just before it became a shard.
inline constexpr int64_t kFirstOriginRow = 100;
static_assert(kFirstOriginRow >= kMaxShards);

}  // namespace sextant::shard
