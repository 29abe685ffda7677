// Calls on a channel: frames that begin with an id, so that many requests share one connection and
// are answered in any order. Core.
//
// The caller chooses the id, and does not use it again on that connection. The answer is a frame of
// the service's own kind, or kCallError.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "common/base/strong_int.h"
#include "common/channel/frames.h"

namespace sextant::channel {

using CallId = StrongInt<struct CallIdTag, uint64_t>;

// The beginning of a payload, to which the body is appended.
std::string CallPayload(CallId id);

struct CallFrame {
  CallId id;
  Frame body;  // the frame without its id
};
// nullopt: the payload begins with no id.
std::optional<CallFrame> ParseCall(const Frame& frame);

// A frame with a longer body is sent in parts, so that the frames of other calls can pass it.
inline constexpr size_t kPartBytes = 32 << 10;
// A node begins a response of a session only while the session has credit. It has this much at
// first.
inline constexpr int64_t kFirstCredit = 1 << 20;

// Joins the kCallPart frames of one call with the frame that follows them.
class PartJoiner {
 public:
  // False: the frame would be larger than kMaxPayloadBytes.
  bool Add(std::string_view part);
  bool is_empty() const { return body_.empty(); }
  std::string Take() { return std::exchange(body_, {}); }

 private:
  std::string body_;
};

// The payload of a kCallError frame. `error` is not OK.
std::string CallErrorPayload(CallId id, const absl::Status& error);
std::string CallErrorBody(const absl::Status& error);
// The error in the body of such a frame; an unknown code is UNKNOWN. nullopt: it holds no error.
std::optional<absl::Status> ParseCallError(std::string_view body);

}  // namespace sextant::channel
