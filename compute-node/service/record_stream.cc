// See record_stream.h.
#include "compute-node/service/record_stream.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status.h"
#include "common/run/clock.h"
#include "compute-node/records/catalog.h"
#include "compute-node/service/log_view.h"

namespace sextant::server {
namespace {

// With one more record, a response stays below the 4 MiB that gRPC's clients accept by default.
constexpr uint64_t kRecordResponseBytes = 1 << 20;
constexpr int kRecordsPerResponse = 16384;
constexpr uint64_t kLongestTimeoutMs = uint64_t{1} << 40;  // so that no Instant overflows

absl::StatusOr<uint64_t> FirstPosition(const v1::ReadLogRecordsRequest& request,
                                       const records::RecordLog& log) {
  const uint64_t start = log.head().start.position, end = log.head().end.position;
  if (request.has_position()) return request.position();
  if (request.has_cursor()) return log.PositionOf(request.cursor());
  if (request.has_last()) return end - std::min(end - start, request.last());
  if (!request.has_since_us()) return start;
  ASSIGN_OR_RETURN(const uint64_t position, log.time_index().FirstSince(request.since_us()));
  return std::max(position, start);
}

}  // namespace

RecordStream* RecordStream::Start(grpc::CallbackServerContext* context,
                                  std::shared_ptr<LogWatch> watch,
                                  const v1::ReadLogRecordsRequest& request, auth::Login login) {
  const std::shared_ptr<RecordStream> stream(new RecordStream(context, std::move(watch), request));
  stream->weak_self_ = stream->self_ = stream;
  stream->has_user_ = !login.user.empty();
  stream->watch_->backend().calls.Add(stream.get(), std::move(login));
  stream->PostStep();
  return stream.get();
}

void RecordStream::PostStep() {
  watch_->pool().Post([self = weak_self_.lock()] { self->Step(); });
}

void RecordStream::End(const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    why_ending_.Update(why);
  }
  Wake();
}

void RecordStream::Wake() {
  std::lock_guard lock(mutex_);
  if (std::exchange(is_waiting_, false)) PostStep();
}

void RecordStream::OnWriteDone(bool ok) {
  if (!ok) OnCancel();
  if (request_.has_timeout_ms()) {
    timeout_at_ =
        run::Now() + absl::Milliseconds(std::min(request_.timeout_ms(), kLongestTimeoutMs));
  }
  PostStep();
}

void RecordStream::OnDone() {
  watch_->Forget(head_page_, this);
  watch_->backend().calls.Remove(this);
  self_ = nullptr;
}

void RecordStream::Step() {
  const auto ending = [this] {
    std::lock_guard lock(mutex_);
    return why_ending_;
  };
  if (next_.position == end_) return Finish(grpc::Status::OK);
  const bool is_first = id_ == 0;
  absl::Status status = ending();
  if (status.ok()) status = FillResponse();
  if (status.ok() && !is_first && response_.records().empty()) return WaitForRecords();
  if (status.ok() && has_user_) status = watch_->backend().await_users();
  status.Update(ending());
  if (!status.ok()) return Finish(rpc::ToGrpc(status));
  StartWrite(&response_);
}

// The next step may begin as soon as the mutex is released.
void RecordStream::WaitForRecords() {
  if (run::Now() >= timeout_at_) {
    End(absl::DeadlineExceededError("the read has timed out"));
    return Finish(grpc::Status::OK);
  }
  response_ = {};  // an idle stream keeps no memory
  const PageNo page = head_page_;
  const Lsn seen = read_point_;
  {
    std::lock_guard lock(mutex_);
    if (!why_ending_.ok()) return PostStep();
    is_waiting_ = true;
    WakeAtTimeout();
  }
  watch_->Await(page, seen, this, [weak = weak_self_] {
    if (const std::shared_ptr<RecordStream> self = weak.lock()) self->Wake();
  });
  std::lock_guard lock(mutex_);
  if (!why_ending_.ok()) watch_->Forget(page, this);
}

void RecordStream::WakeAtTimeout() {
  if (!request_.has_timeout_ms() || std::exchange(has_timer_, true)) return;
  watch_->pool().After(timeout_at_ - run::Now(), [weak = weak_self_] {
    const std::shared_ptr<RecordStream> self = weak.lock();
    if (self == nullptr) return;
    std::lock_guard lock(self->mutex_);
    self->has_timer_ = false;
    if (std::exchange(self->is_waiting_, false)) self->PostStep();
  });
}

absl::StatusOr<bool> RecordStream::ReportDivergence(const records::History& history, uint64_t end) {
  if (!request_.history().empty() && !request_.has_position()) {
    return absl::InvalidArgumentError("a history belongs to a position: give both");
  }
  ASSIGN_OR_RETURN(const std::optional<uint64_t> divergence,
                   history.FindDivergence(request_.history(), request_.position()));
  const VolumeBackend& backend = watch_->backend();
  const bool may_lag = backend.writer == nullptr || backend.options.is_mirror;
  if (!divergence.has_value() || (may_lag && *divergence == end)) return false;
  response_.set_diverged_at(*divergence);
  end_ = next_.position;
  return true;
}

absl::StatusOr<records::RecordReader> RecordStream::Begin(const records::RecordLog& log) {
  ASSIGN_OR_RETURN(const uint64_t position, FirstPosition(request_, log));
  id_ = log.head().id;
  head_page_ = log.head_page();
  if (!request_.follow()) end_ = log.head().end.position;
  return log.ReadFrom(position);
}

absl::Status RecordStream::FillResponse() {
  VolumeBackend& backend = watch_->backend();
  const bool is_first = id_ == 0;
  ASSIGN_OR_RETURN(const std::unique_ptr<LogView> view,
                   is_first ? LogView::OpenCurrent(&backend) : LogView::Open(&backend.volume));
  read_point_ = view->read_point();
  ASSIGN_OR_RETURN(const records::RecordLog log, records::FindLog(view->space(), request_.log()));
  if (const uint64_t id = is_first ? request_.id() : id_; id != 0 && id != log.head().id) {
    return absl::NotFoundError(
        Text("log ", request_.log(), " was deleted, and its name belongs to a new log"));
  }
  response_.Clear();
  if (!history_.has_value() || !history_->HasRunsOf(log.head())) {
    ASSIGN_OR_RETURN(records::History loaded, log.LoadHistory());
    history_.emplace(std::move(loaded));
  }
  const records::History& history = *history_;
  if (is_first) {
    ASSIGN_OR_RETURN(const bool has_diverged, ReportDivergence(history, log.head().end.position));
    if (has_diverged) return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(records::RecordReader reader, is_first ? Begin(log) : log.ReadFrom(next_));
  const records::Mark first = reader.mark();
  const uint64_t end = std::min(end_, log.head().end.position);
  response_.set_position(first.position);
  response_.set_end(log.head().end.position);
  response_.set_id(id_);
  while (reader.mark().position < end && response_.records_size() < kRecordsPerResponse &&
         reader.mark().offset - first.offset < kRecordResponseBytes) {
    RETURN_IF_ERROR(reader.Next(response_.add_records()));
  }
  next_ = reader.mark();
  response_.set_history(history.TokenAt(next_.position));
  if (!request_.with_times()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<int64_t> times,
                   log.time_index().TimesOf(first.position, next_.position));
  response_.mutable_times_us()->Add(times.begin(), times.end());
  return absl::OkStatus();
}

}  // namespace sextant::server
