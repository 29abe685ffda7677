// Opens an SQL session at the expected node, by the SQL channel or else by gRPC. Internal to
// client/ and edge-node/.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/sql_stream.h"
#include "common/run/deadline.h"

namespace sextant::client {

struct SessionTarget {
  std::string address;  // may name a node (common/base/node_address.h)
  std::string channel;  // as in NodeReport
  bool needs_writer = false;
};

// UNAVAILABLE, or why the node refused: nothing was executed. Calls `on_no_channel`, if it is set,
// when the target's channel turns out to be of no use.
absl::StatusOr<std::unique_ptr<SqlStream>> OpenSession(
    const SessionTarget& target, run::Deadline deadline,
    const std::function<void()>& on_no_channel = nullptr);

class Transport;
using SessionOpener = std::function<decltype(OpenSession)>;
// As Network(), with another function in the place of OpenSession.
std::unique_ptr<Transport> NewNetwork(SessionOpener open);

}  // namespace sextant::client
