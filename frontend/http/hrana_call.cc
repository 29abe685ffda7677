// See hrana_call.h.
#include "frontend/http/hrana_call.h"

#include <openssl/rand.h>

#include <array>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/base/check.h"
#include "common/base/text.h"
#include "frontend/hrana/values.h"
#include "frontend/offload.h"

namespace sextant::frontend {

std::string NewBaton() {
  std::array<unsigned char, 24> bytes;
  SEXTANT_CHECK(RAND_bytes(bytes.data(), bytes.size()) == 1) << "no random numbers";
  return absl::WebSafeBase64Escape({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

void HranaCall::Start(size_t body_bytes, sql::MemoryReservation memory) {
  memory_ = std::move(memory);
  work_bytes_ = body_bytes + stream_->state.stored_bytes();
  answer_->WhenGone([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnClientGone();
  });
  RunNextOffLoop();
}

void HranaCall::RunNextOffLoop() {
  OffloadIfLarge(work_bytes_, [self = shared_from_this()] { self->RunNext(); });
}

void HranaCall::RunNext() {
  if (turns_.fetch_add(1) > 0) return;  // the loop below goes on: no call within a call
  const std::shared_ptr<HranaCall> self = shared_from_this();
  do {
    std::optional<sql::Request> next = Next();
    if (!next.has_value()) return Finish();
    stream_->session->Execute(*std::move(next), self, [self] { self->RunNextOffLoop(); });
  } while (turns_.fetch_sub(1) > 1);
}

void HranaCall::CancelSession() {
  if (const auto session = session_.lock()) session->Cancel();
}

void HranaCall::KeepStream(const std::string& baton) {
  if (!stream_->state.is_closed) streams_.idle.Put(baton, std::move(stream_));
  stream_.reset();
}

std::string HranaCall::Head(const std::string& baton) const {
  std::string head = R"({"baton":)";
  hrana::AppendTextOrNull(baton, &head);
  head += R"(,"base_url":)";
  hrana::AppendTextOrNull(baton.empty() ? std::string_view() : streams_.base_url, &head);
  return head;
}

void PipelineCall::Send(sql::Response response, std::function<void(bool)> sent) {
  sent(pipeline_.Take(response));
}

std::optional<sql::Request> PipelineCall::Next() {
  return is_client_gone_ ? std::nullopt : pipeline_.Next();
}

void PipelineCall::Finish() {
  if (is_client_gone_) return;  // and the stream ends with this call
  const std::string baton = stream_->state.is_closed ? "" : NewBaton();
  std::string body = Text(Head(baton), R"(,"results":)", pipeline_.TakeResults(), "}");
  KeepStream(baton);
  answer_->Send(200, std::move(body));
}

void PipelineCall::OnClientGone() {
  is_client_gone_ = true;
  CancelSession();
}

}  // namespace sextant::frontend
