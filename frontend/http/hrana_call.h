// What runs a pipeline's or a cursor's requests on their stream's session. Internal to
// frontend/http.
//
// Each lives by the callbacks of the session. They come one after the other, so nothing is locked.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/run/expiring_map.h"
#include "common/sql/client_session.h"
#include "common/sql/memory_budget.h"
#include "frontend/hrana/cursor.h"
#include "frontend/hrana/pipeline.h"
#include "frontend/http/http_server.h"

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

class HranaCall : public sql::ResponseSink, public std::enable_shared_from_this<HranaCall> {
 public:
  HranaCall(IdleStreams* streams, std::unique_ptr<OpenStream> stream,
            std::shared_ptr<HttpAnswer> answer)
      : streams_(*streams), stream_(std::move(stream)), answer_(std::move(answer)) {}

  // `body_bytes` and `memory`: of the requests.
  void Start(size_t body_bytes, sql::MemoryReservation memory);

  // --- ResponseSink
  bool is_one_shot() const override { return false; }
  void Abort() override { answer_->Abort(); }

 protected:
  virtual std::optional<sql::Request> Next() = 0;
  virtual void Finish() = 0;

  // Called at the start and whenever the session is ready for the next request, also from within
  // the call that gave it the last one.
  void RunNext();
  // Has the stream wait for its next request, unless it was closed.
  void KeepStream(const std::string& baton);
  // {"baton":"...","base_url":null
  static std::string Head(const std::string& baton);

  IdleStreams& streams_;
  std::unique_ptr<OpenStream> stream_;
  const std::shared_ptr<HttpAnswer> answer_;
  sql::MemoryReservation memory_;
  std::atomic<bool> is_client_gone_{false};
  std::atomic<int> turns_{0};  // calls of RunNext that are not over

 private:
  void RunNextOffLoop();

  size_t work_bytes_ = 0;  // of the requests, and of the stored texts that they may name
};

class PipelineCall final : public HranaCall {
 public:
  PipelineCall(std::vector<hrana::StreamRequest> requests, IdleStreams* streams,
               std::unique_ptr<OpenStream> stream, std::shared_ptr<HttpAnswer> answer)
      : HranaCall(streams, std::move(stream), std::move(answer)),
        pipeline_(std::move(requests), &stream_->state) {}

  void Send(sql::Response response, std::function<void(bool)> sent) override;

 private:
  std::optional<sql::Request> Next() override { return pipeline_.Next(); }
  void Finish() override;

  hrana::Pipeline pipeline_;
};

class CursorCall final : public HranaCall {
 public:
  CursorCall(std::vector<hrana::Step> steps, IdleStreams* streams,
             std::unique_ptr<OpenStream> stream, std::shared_ptr<HttpAnswer> answer)
      : HranaCall(streams, std::move(stream), std::move(answer)),
        cursor_(std::move(steps), &stream_->state),
        baton_(NewBaton()),
        lines_(Head(baton_) + "}\n") {}

  void Send(sql::Response response, std::function<void(bool)> sent) override;

 private:
  std::optional<sql::Request> Next() override { return cursor_.Next(); }
  void Finish() override;
  void WriteLines(std::function<void(bool)> written);

  hrana::Cursor cursor_;
  const std::string baton_;
  std::string lines_;  // not yet written
};

}  // namespace sextant::frontend
