// The hellos of a page channel, which shares its port with the redo channel. Core.
//
// The request is also a v1::RedoHello with an unknown field. So a storage node without page
// channels answers as a redo channel, and the caller can tell it from a failure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/channel/frames.h"

namespace sextant::channel {

inline constexpr std::string_view kPageHello = "\x10\x01";
inline constexpr std::string_view kPageHelloAnswer = "\x18\x01";  // the node's name follows

inline bool IsPageHello(const Frame& frame) {
  return frame.kind == FrameKind::kHello && frame.payload.starts_with(kPageHello);
}

inline std::string PageHelloAnswer(std::string_view node) {
  return std::string(kPageHelloAnswer).append(node);
}

// The name of the node. nullopt: it has no page channels.
inline std::optional<std::string_view> ParsePageHelloAnswer(std::string_view payload) {
  if (!payload.starts_with(kPageHelloAnswer)) return std::nullopt;
  return payload.substr(kPageHelloAnswer.size());
}

}  // namespace sextant::channel
