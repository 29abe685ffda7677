// The log as a Volume follows it, from one writer to the next. Internal to client/.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/volume_calls.h"

namespace sextant::client {

// With a name, the node lists the tail in its status and leaves the time stamps in the records.
// `on_response` then sees each response before Next returns its mini-transactions, and an empty
// mini-transaction follows them.
struct TailConsumer {
  std::string name;
  std::function<void(const v1::TailResponse&)> on_response;
};

std::unique_ptr<LogTail> FollowLog(std::shared_ptr<VolumeCalls> calls, uint64_t after_lsn,
                                   TailConsumer consumer = {});

}  // namespace sextant::client
