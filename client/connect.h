// Waits for the connection of a channel, and notices its end. Internal to client/.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/run/deadline.h"

namespace sextant::client {

// gRPC reads its sockets only while some thread waits for a call, so it does not know that a quiet
// connection has been closed. This lets it read what has arrived, and waits for nothing. Each round
// handles one event of one socket.
inline void NoticeClosedConnections() {
  constexpr int kRounds = 8;
  grpc::CompletionQueue queue;
  void* tag = nullptr;
  bool ok = false;
  for (int round = 0; round < kRounds; ++round) {
    queue.AsyncNext(&tag, &ok, gpr_time_0(GPR_CLOCK_MONOTONIC));
  }
}

// A connection that was in use this recently is not looked at again.
inline constexpr absl::Duration kQuietConnection = absl::Milliseconds(1);

// DEADLINE_EXCEEDED; UNAVAILABLE at once where the connection is refused: nobody listens there.
inline absl::Status WaitUntilConnected(grpc::Channel* channel, run::Deadline deadline) {
  grpc_connectivity_state state = channel->GetState(/*try_to_connect=*/true);
  while (state != GRPC_CHANNEL_READY) {
    if (state == GRPC_CHANNEL_TRANSIENT_FAILURE || state == GRPC_CHANNEL_SHUTDOWN) {
      return absl::UnavailableError("refused");
    }
    if (!channel->WaitForStateChange(state, absl::ToChronoTime(deadline))) {
      return absl::DeadlineExceededError("no answer");
    }
    state = channel->GetState(/*try_to_connect=*/true);
  }
  return absl::OkStatus();
}

}  // namespace sextant::client
