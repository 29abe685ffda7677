// What runs the requests of one POST on their stream's session. Internal to frontend/http.
//
// A call lives by the callbacks of the session, which come one after the other.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/run/expiring_map.h"
#include "frontend/hrana/pipeline.h"
#include "frontend/http/http_server.h"
#include "sql/session/client_session.h"
#include "sql/session/memory_budget.h"

namespace sextant::frontend {

struct OpenStream {
  std::string user;  // whose it is
  std::shared_ptr<sql::ClientSession> session;
  hrana::Stream state;
};
// The streams between two requests, by the baton that the next request names.
using IdleStreams = run::ExpiringMap<std::unique_ptr<OpenStream>>;
// A random number of 192 bits, as text.
std::string NewBaton();

class CursorCall;

// What the calls of one handler share.
struct HranaStreams {
  const std::string base_url;  // where a stream's next request is to go; empty: anywhere
  IdleStreams idle;
  // The cursors that have sent their baton, and still use its stream.
  run::ExpiringMap<std::weak_ptr<CursorCall>> cursors{absl::InfiniteDuration()};
};

class HranaCall : public sql::ResponseSink, public std::enable_shared_from_this<HranaCall> {
 public:
  HranaCall(HranaStreams* streams, std::unique_ptr<OpenStream> stream,
            std::shared_ptr<HttpAnswer> answer)
      : streams_(*streams),
        stream_(std::move(stream)),
        session_(stream_->session),
        answer_(std::move(answer)) {}

  // `body_bytes` and `memory`: of the requests.
  void Start(size_t body_bytes, sql::MemoryReservation memory);

  // --- ResponseSink
  bool is_one_shot() const override { return false; }
  void Abort() override { answer_->Abort(); }

 protected:
  virtual std::optional<sql::Request> Next() = 0;
  virtual void Finish() = 0;
  // At any time, on the connection's thread.
  virtual void OnClientGone() = 0;

  // Stops what runs on the session, for good. From any thread.
  void CancelSession();
  // Has the stream wait for its next request, unless it was closed.
  void KeepStream(const std::string& baton);
  // {"baton":"...","base_url":null
  std::string Head(const std::string& baton) const;

  HranaStreams& streams_;
  std::unique_ptr<OpenStream> stream_;
  const std::weak_ptr<sql::ClientSession> session_;
  const std::shared_ptr<HttpAnswer> answer_;

 private:
  // Called at the start and whenever the session is ready for the next request, also from within
  // the call that gave it the last one.
  void RunNext();
  void RunNextOffLoop();

  sql::MemoryReservation memory_;
  std::atomic<int> turns_{0};  // calls of RunNext that are not over
  size_t work_bytes_ = 0;      // of the requests, and of the stored texts that they may name
};

class PipelineCall final : public HranaCall {
 public:
  PipelineCall(std::vector<hrana::StreamRequest> requests, HranaStreams* streams,
               std::unique_ptr<OpenStream> stream, std::shared_ptr<HttpAnswer> answer)
      : HranaCall(streams, std::move(stream), std::move(answer)),
        pipeline_(std::move(requests), &stream_->state) {}

  void Send(sql::Response response, std::function<void(bool)> sent) override;

 private:
  std::optional<sql::Request> Next() override;
  void Finish() override;
  void OnClientGone() override;

  hrana::Pipeline pipeline_;
  std::atomic<bool> is_client_gone_{false};
};

}  // namespace sextant::frontend
