// The state of a database or a shard, as its compute nodes report it.
#pragma once

#include <string_view>
#include <vector>

#include "client/admin/status_client.h"

namespace sextant::admin {

struct DatabaseState {
  std::string_view name;                      // open, degraded, no-writer or unknown
  const ComputeNodeAnswer* writer = nullptr;  // among the answers; null: none has the volume open
};

// `answers` is not empty.
DatabaseState StateOfDatabase(const std::vector<ComputeNodeAnswer>& answers);

}  // namespace sextant::admin
