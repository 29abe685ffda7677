// Fuzzes the payloads of calls on a channel: any bytes are refused, or are an id and an error that
// arrive equal when they are sent on.
#include "common/base/check.h"
#include "common/channel/calls.h"
#include "common/channel/page_hello.h"
#include "tests/fuzz/fuzz_target.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace sextant::channel;
  const std::string_view payload(reinterpret_cast<const char*>(data), size);
  if (const auto node = ParsePageHelloAnswer(payload)) {
    SEXTANT_CHECK(PageHelloAnswer(*node) == payload);
  }
  const std::optional<CallFrame> call = ParseCall({FrameKind::kCallError, payload});
  if (!call) return 0;
  SEXTANT_CHECK(CallPayload(call->id).append(call->body.payload) == payload);
  const std::optional<absl::Status> error = ParseCallError(call->body.payload);
  if (!error) return 0;
  const std::string sent = CallErrorPayload(call->id, *error);
  const std::optional<CallFrame> arrived = ParseCall({FrameKind::kCallError, sent});
  SEXTANT_CHECK(arrived && arrived->id == call->id &&
                ParseCallError(arrived->body.payload) == error);
  return 0;
}
