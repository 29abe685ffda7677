// SqlStream over the SQL channel (docs/design/formats.md): a socket of its own, which whoever waits
// for an answer reads. It costs a request less than half of what gRPC does. Internal to client/.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "client/sql_stream.h"

namespace sextant::client {

// A session of the node that is called `address` and has its channel at `channel`
// (NodeReport::channel). An error: why the node refuses; nullopt: there is no channel to it, or
// its release cannot say there whether it is the node that `address` names: try gRPC.
absl::StatusOr<std::optional<std::unique_ptr<SqlStream>>> OpenChannel(const std::string& address,
                                                                      const std::string& channel,
                                                                      absl::Time deadline,
                                                                      bool needs_writer = false);

}  // namespace sextant::client
