// RecordStream: the records of one log, to one client. Internal to server/.
//
// It has no thread. A worker reads one response at a time, each from a view of its own, so a slow
// client keeps nothing from being collected.
#pragma once

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "common/base/instant.h"
#include "compute-node/records/record_log.h"
#include "compute-node/service/log_watch.h"
#include "sextant/v1/log.grpc.pb.h"

namespace sextant::server {

class RecordStream final : public grpc::ServerWriteReactor<v1::ReadLogRecordsResponse>,
                           private OpenCall {
 public:
  // Owns itself until gRPC and the workers have let go of it.
  static RecordStream* Start(grpc::CallbackServerContext* context, std::shared_ptr<LogWatch> watch,
                             const v1::ReadLogRecordsRequest& request, auth::Login login);

  void OnWriteDone(bool ok) override;
  void OnCancel() override { End(absl::CancelledError("the client is gone")); }
  void OnDone() override;

 private:
  RecordStream(grpc::CallbackServerContext* context, std::shared_ptr<LogWatch> watch,
               v1::ReadLogRecordsRequest request)
      : context_(*context), watch_(std::move(watch)), request_(std::move(request)) {}

  void End(const absl::Status& why) override;
  void Cancel() override { context_.TryCancel(); }
  // Ends a wait for the log.
  void Wake();
  void PostStep();

  // --- one at a time, on a worker
  // Sends a response, waits for the log, or finishes.
  void Step();
  absl::Status FillResponse();
  // True: the response says so, and is the last one.
  absl::StatusOr<bool> ReportDivergence(const records::History& history, uint64_t end);
  absl::StatusOr<records::RecordReader> Begin(const records::RecordLog& log);
  void WaitForRecords();
  // With the mutex. One timer serves all waits that begin before it is due.
  void WakeAtTimeout();

  grpc::CallbackServerContext& context_;
  const std::shared_ptr<LogWatch> watch_;
  const v1::ReadLogRecordsRequest request_;
  std::shared_ptr<RecordStream> self_;  // until OnDone
  std::weak_ptr<RecordStream> weak_self_;
  bool has_user_ = false;

  // Of the step.
  v1::ReadLogRecordsResponse response_;
  uint64_t id_ = 0;  // of the log; 0: the stream has not begun
  records::Mark next_;
  std::optional<records::History> history_;  // Only a new run makes the stream load this again.
  uint64_t end_ = UINT64_MAX;                // where the stream ends
  PageNo head_page_;
  Lsn read_point_;  // of the last look
  Instant timeout_at_ = Instant::Max();

  std::mutex mutex_;  // of what follows
  bool is_waiting_ = false;
  bool has_timer_ = false;
  absl::Status why_ending_;
};

}  // namespace sextant::server
