// AppendChannels: opens the append channels to one node, and keeps idle ones for the next call.
//
// A node announces the channel at the start of the gRPC stream that the channel replaces. So a
// client never speaks a protocol that the node does not know. Thread-safe; internal to client/.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/statusor.h"
#include "client/channel_socket.h"
#include "common/base/instant.h"

namespace sextant::client {

struct VolumeNode;

class AppendChannels {
 public:
  // Null: there is none, use gRPC. An error: the node refuses appends, or cannot be reached.
  absl::StatusOr<std::unique_ptr<ChannelSocket>> Take(const VolumeNode& node);
  // One that was never shared, and has nothing under way.
  void Return(std::unique_ptr<ChannelSocket> socket);

 private:
  std::unique_ptr<ChannelSocket> TakeIdle();

  std::mutex mutex_;  // of what follows
  std::vector<std::unique_ptr<ChannelSocket>> idle_;
  Instant next_try_ = Instant::Min();  // after a try that found no channel
};

}  // namespace sextant::client
