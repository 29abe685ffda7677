// Protobuf messages as the payload of frames (common/channel/frames.h).
#pragma once

#include <google/protobuf/message_lite.h>

#include <memory>
#include <string>
#include <utility>

#include "common/channel/calls.h"
#include "common/channel/frames.h"

namespace sextant::rpc {

inline std::shared_ptr<const std::string> Payload(const google::protobuf::MessageLite& message) {
  return std::make_shared<const std::string>(message.SerializeAsString());
}

// With the id of a call ahead of it.
inline std::shared_ptr<const std::string> Payload(channel::CallId id,
                                                  const google::protobuf::MessageLite& message) {
  std::string payload = channel::CallPayload(id);
  (void)message.AppendToString(&payload);  // It fails only far above the limit of a frame.
  return std::make_shared<const std::string>(std::move(payload));
}

// False: the payload is no such message.
inline bool Parse(const channel::Frame& frame, google::protobuf::MessageLite* message) {
  return message->ParseFromArray(frame.payload.data(), static_cast<int>(frame.payload.size()));
}

}  // namespace sextant::rpc
