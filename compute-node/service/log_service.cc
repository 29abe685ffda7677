// See log_service.h.
#include "compute-node/service/log_service.h"

#include <optional>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/rpc/nothing_done.h"
#include "common/run/clock.h"
#include "compute-node/records/catalog.h"
#include "compute-node/records/retention.h"
#include "compute-node/service/log_description.h"
#include "compute-node/service/log_view.h"
#include "compute-node/service/record_stream.h"
#include "compute-node/service/refused_call.h"
#include "compute-node/service/unary_call.h"

namespace sextant::server {
namespace {

constexpr int kLogWorkers = 4;
constexpr size_t kListResponseBytes = 256 << 10;

absl::Status Describe(records::LogSpace* space, const records::RecordLog& log, VolumeId id,
                      v1::LogDescription* out) {
  out->set_id(log.head().id);
  out->set_is_shared(log.head().is_shared != 0);
  const records::Retention& limits = log.head().retention;
  out->mutable_retention()->set_max_age_ms(limits.max_age_ms);
  out->mutable_retention()->set_max_bytes(limits.max_bytes);
  out->mutable_retention()->set_passes_cursors(limits.passes_cursors != 0);
  ASSIGN_OR_RETURN(const records::DueTrim due,
                   records::FindDueTrim(space, log, id, absl::ToUnixMicros(run::WallTime())));
  out->set_held_by(due.held_by);
  return DescribeLog(log, out);
}

absl::Status AnswerOpen(const absl::StatusOr<records::RecordLog>& log,
                        v1::OpenLogResponse* response) {
  RETURN_IF_ERROR(log.status());
  response->set_term(log->head().term);
  response->set_start(log->head().start.position);
  response->set_end(log->head().term_start);
  return absl::OkStatus();
}

absl::Status ChangeCursor(records::LogSpace* space, const v1::SetCursorRequest& request,
                          std::optional<uint64_t> expected, v1::SetCursorResponse* response) {
  response->Clear();
  ASSIGN_OR_RETURN(records::RecordLog log, records::FindLog(space, request.log()));
  ASSIGN_OR_RETURN(const records::History history, log.LoadHistory());
  ASSIGN_OR_RETURN(const std::optional<uint64_t> divergence,
                   history.FindDivergence(request.history(), request.position()));
  if (divergence.has_value()) {
    response->set_diverged_at(*divergence);
    return absl::OkStatus();
  }
  if (expected.has_value()) RETURN_IF_ERROR(log.CheckCursor(request.cursor(), *expected));
  return log.SetCursor(request.cursor(),
                       request.has_position() ? std::optional(request.position()) : std::nullopt);
}

// The page token is the next bucket of the catalog.
absl::Status FillList(VolumeBackend* backend, const v1::ListLogsRequest& request,
                      v1::ListLogsResponse* response) {
  ASSIGN_OR_RETURN(const std::unique_ptr<LogView> view, LogView::OpenCurrent(backend));
  response->set_read_point(view->read_point().value());
  const VolumeId id = backend->volume.volume();
  if (!request.log().empty()) {
    ASSIGN_OR_RETURN(const records::RecordLog log, records::FindLog(view->space(), request.log()));
    return Describe(view->space(), log, id, response->add_logs());
  }
  uint64_t bucket = request.page_token();
  for (size_t bytes = 0; bucket < records::kBuckets && bytes < kListResponseBytes;) {
    ASSIGN_OR_RETURN(const std::vector<records::RecordLog> logs,
                     records::ListLogs(view->space(), &bucket, /*count=*/1));
    for (const records::RecordLog& log : logs) {
      v1::LogDescription* const description = response->add_logs();
      RETURN_IF_ERROR(Describe(view->space(), log, id, description));
      bytes += description->ByteSizeLong();
    }
  }
  if (bucket < records::kBuckets) response->set_next_page_token(bucket);
  return absl::OkStatus();
}

}  // namespace

run::WorkerPool& LogService::pool() {
  std::lock_guard lock(mutex_);
  if (pool_ == nullptr) pool_ = std::make_unique<run::WorkerPool>("record-logs", kLogWorkers);
  return *pool_;
}

std::shared_ptr<LogWatch> LogService::WatchOf(VolumeUse use) {
  run::WorkerPool& workers = pool();
  std::lock_guard lock(mutex_);
  std::shared_ptr<LogWatch> watch = watch_.lock();
  if (watch == nullptr || &watch->backend() != &*use) {
    watch_ = watch = std::make_shared<LogWatch>(std::move(use), &workers);
  }
  return watch;
}

void LogService::FillStatus(v1::ComputeStatus* status) const {
  if (auto summary = upkeep_.summary()) *status->mutable_raw() = *std::move(summary);
}

// The request and the response live until the reactor has finished.
grpc::ServerUnaryReactor* LogService::Commit(grpc::CallbackServerContext* context,
                                             compute::RoomUse room, Change change,
                                             std::function<void(uint64_t)> committed) {
  auth::Login login;
  absl::StatusOr<VolumeUse> taken =
      volumes_.TakeOfWriter(*context, auth::Permission::kWriteRows, &login);
  if (!taken.ok()) {
    rpc::SayNothingWasDone(context);
    return FinishNow(context, taken.status());
  }
  auto use = std::make_shared<VolumeUse>(*std::move(taken));
  const SharedUse held = use;  // as in FinishWhenCurrent
  VolumeBackend& backend = **use;
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  backend.appender.value().ChangeLogs(
      [&backend, change = std::move(change)](records::LogSpace* space) {
        return change(space, {backend.volume.volume(), backend.volume.epoch()});
      },
      room, backend.options.commit_timeout,
      [use = std::move(use), context, reactor, timeout = backend.options.commit_timeout,
       committed = std::move(committed)](const absl::StatusOr<Lsn>& lsn) mutable {
        if (lsn.ok()) committed(lsn->value());
        FinishWhenDurable(context, reactor, std::move(use), lsn, timeout);
      });
  return reactor;
}

// A leader must be replaceable on a full disk.
grpc::ServerUnaryReactor* LogService::Open(grpc::CallbackServerContext* context,
                                           const v1::OpenLogRequest* request,
                                           v1::OpenLogResponse* response) {
  const auto open = [request, response](records::LogSpace* space, records::TermSource source) {
    return AnswerOpen(records::OpenLog(space, request->log(), source), response);
  };
  return Commit(context, compute::RoomUse::kFrees, open, [](uint64_t) {});
}

grpc::ServerUnaryReactor* LogService::OpenIf(grpc::CallbackServerContext* context,
                                             const v1::OpenLogIfRequest* request,
                                             v1::OpenLogResponse* response) {
  const auto open = [request, response](records::LogSpace* space, records::TermSource source) {
    const records::OpenCondition condition{request->replaces(), request->opener()};
    return AnswerOpen(records::OpenLogIf(space, request->log(), source, condition), response);
  };
  return Commit(context, compute::RoomUse::kFrees, open, [](uint64_t) {});
}

grpc::ServerUnaryReactor* LogService::Join(grpc::CallbackServerContext* context,
                                           const v1::JoinLogRequest* request,
                                           v1::JoinLogResponse* response) {
  const auto join = [request, response, random = run::Random64()](records::LogSpace* space,
                                                                  records::TermSource source) {
    const absl::StatusOr<uint64_t> id = records::JoinLog(space, request->log(), source, random);
    response->set_producer(id.value_or(0));
    return id.status();
  };
  return Commit(context, compute::RoomUse::kReuses, join, [](uint64_t) {});
}

grpc::ServerUnaryReactor* LogService::Trim(grpc::CallbackServerContext* context,
                                           const v1::TrimLogRequest* request,
                                           v1::TrimLogResponse* response) {
  const auto trim = [request](records::LogSpace* space, records::TermSource) -> absl::Status {
    ASSIGN_OR_RETURN(records::RecordLog log, records::FindLog(space, request->log()));
    return log.Trim(request->before(), request->force());
  };
  return Commit(context, compute::RoomUse::kFrees, trim,
                [response](uint64_t lsn) { response->set_commit_lsn(lsn); });
}

// A consumer must be able to move its cursor on a full disk, so that the log can be trimmed.
grpc::ServerUnaryReactor* LogService::SetCursor(grpc::CallbackServerContext* context,
                                                const v1::SetCursorRequest* request,
                                                v1::SetCursorResponse* response) {
  const auto set = [request, response](records::LogSpace* space, records::TermSource) {
    return ChangeCursor(space, *request, std::nullopt, response);
  };
  return Commit(context, compute::RoomUse::kFrees, set,
                [response](uint64_t lsn) { response->set_commit_lsn(lsn); });
}

grpc::ServerUnaryReactor* LogService::SetCursorIf(grpc::CallbackServerContext* context,
                                                  const v1::SetCursorIfRequest* request,
                                                  v1::SetCursorResponse* response) {
  const auto set = [request, response](records::LogSpace* space, records::TermSource) {
    return ChangeCursor(space, request->change(), request->expected(), response);
  };
  return Commit(context, compute::RoomUse::kFrees, set,
                [response](uint64_t lsn) { response->set_commit_lsn(lsn); });
}

grpc::ServerUnaryReactor* LogService::SetRetention(grpc::CallbackServerContext* context,
                                                   const v1::SetRetentionRequest* request,
                                                   v1::SetRetentionResponse* response) {
  const auto set = [request](records::LogSpace* space, records::TermSource source) -> absl::Status {
    ASSIGN_OR_RETURN(records::RecordLog log, records::FindLog(space, request->log()));
    const v1::LogRetention& limits = request->retention();
    return records::SetRetention(
        space, &log, {limits.max_age_ms(), limits.max_bytes(), limits.passes_cursors() ? 1U : 0U},
        source.volume, absl::ToUnixMicros(run::WallTime()));
  };
  return Commit(context, compute::RoomUse::kFrees, set,
                [response](uint64_t lsn) { response->set_commit_lsn(lsn); });
}

grpc::ServerUnaryReactor* LogService::Delete(grpc::CallbackServerContext* context,
                                             const v1::DeleteLogRequest* request,
                                             v1::DeleteLogResponse* response) {
  const auto remove = [request](records::LogSpace* space, records::TermSource) {
    return records::DeleteLog(space, request->log());
  };
  return Commit(context, compute::RoomUse::kFrees, remove,
                [response](uint64_t lsn) { response->set_commit_lsn(lsn); });
}

grpc::ServerWriteReactor<v1::ReadLogRecordsResponse>* LogService::Read(
    grpc::CallbackServerContext* context, const v1::ReadLogRecordsRequest* request) {
  auth::Login login;
  absl::StatusOr<VolumeUse> use = volumes_.Take(*context, auth::Permission::kReadRows, &login);
  if (!use.ok()) {
    return new RefusedCall<grpc::ServerWriteReactor<v1::ReadLogRecordsResponse>>(use.status());
  }
  return RecordStream::Start(context, WatchOf(*std::move(use)), *request, std::move(login));
}

grpc::ServerUnaryReactor* LogService::List(grpc::CallbackServerContext* context,
                                           const v1::ListLogsRequest* request,
                                           v1::ListLogsResponse* response) {
  auth::Login login;
  absl::StatusOr<VolumeUse> taken = volumes_.Take(*context, auth::Permission::kReadRows, &login);
  if (!taken.ok()) return FinishNow(context, taken.status());
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  pool().Post(
      [use = std::make_shared<VolumeUse>(*std::move(taken)), reactor, request, response]() mutable {
        const absl::Status listed = FillList(&**use, *request, response);
        Finish(reactor, &use, listed);
      });
  return reactor;
}

}  // namespace sextant::server
