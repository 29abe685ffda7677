// The row changes of a sharded database, from the logs of all its shards. Internal to client/.
#pragma once

#include "absl/status/status.h"
#include "client/change_stream.h"
#include "client/shard_logs.h"

namespace sextant::client {

// As ChangeStream::Run. It may begin before the first split.
absl::Status TellShards(const ShardSource& source, ChangeListener& listener);

}  // namespace sextant::client
