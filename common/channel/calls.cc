// See calls.h.
#include "common/channel/calls.h"

#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/text.h"

namespace sextant::channel {

std::string CallPayload(CallId id) {
  std::string payload;
  PutVarint(&payload, id.value());
  return payload;
}

std::optional<CallFrame> ParseCall(const Frame& frame) {
  std::string_view body = frame.payload;
  uint64_t id = 0;
  if (!GetVarint(&body, &id)) return std::nullopt;
  return CallFrame{CallId(id), {frame.kind, body}};
}

bool PartJoiner::Add(std::string_view part) {
  if (body_.size() + part.size() > kMaxPayloadBytes) return false;
  body_ += part;
  return true;
}

std::string CallErrorPayload(CallId id, const absl::Status& error) {
  return CallPayload(id) + CallErrorBody(error);
}

std::string CallErrorBody(const absl::Status& error) {
  SEXTANT_CHECK(!error.ok());
  std::string body;
  PutVarint(&body, static_cast<uint64_t>(error.code()));
  return body.append(View(error.message()));
}

std::optional<absl::Status> ParseCallError(std::string_view body) {
  uint64_t code = 0;
  if (!GetVarint(&body, &code) || code == 0) return std::nullopt;
  const bool is_known = code <= static_cast<uint64_t>(absl::StatusCode::kUnauthenticated);
  return absl::Status(is_known ? static_cast<absl::StatusCode>(code) : absl::StatusCode::kUnknown,
                      std::string(body));
}

}  // namespace sextant::channel
