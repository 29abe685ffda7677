// See record_logs.h.
#include "client/record_logs.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "client/record_follower.h"
#include "client/record_writer.h"
#include "client/volume_calls.h"
#include "common/base/status.h"
#include "common/raw/limits.h"
#include "common/run/clock.h"
#include "sextant/v1/log.grpc.pb.h"

namespace sextant::client {
namespace {

using LogStub = v1::LogService::Stub;

// What a refusal says about an earlier attempt whose outcome is unknown.
enum class Refusal {
  kSettles,  // the repetition of a change that took effect would have succeeded
  kSaysNothing,
};

// Each of these changes is harmless when it is repeated.
template <typename Request, typename Response>
absl::StatusOr<Response> ChangeLog(VolumeCalls* calls,
                                   grpc::Status (LogStub::*method)(grpc::ClientContext*,
                                                                   const Request&, Response*),
                                   const std::string& log, const Request& request,
                                   Refusal refusal = Refusal::kSaysNothing) {
  RETURN_IF_ERROR(raw::CheckName("log", log));
  Response response;
  bool may_be_done = false;
  const absl::Status status = calls->Repeat(Preference::kWriter, [&](const VolumeNode& node) {
    grpc::ClientContext context;
    context.set_deadline(
        absl::ToChronoTime(absl::Now() + calls->options().append_timeout + kAnswerPatience));
    LogStub stub(node.channel);
    const grpc::Status said = (stub.*method)(&context, request, &response);
    may_be_done |= !TriedAppend(said, node, context).is_nothing_done;
    return TriedRead(said, node);
  });
  if (status.ok()) return response;
  const bool is_refused = absl::IsAborted(status) || absl::IsOutOfRange(status);
  if (is_refused && refusal == Refusal::kSettles) return status;
  return may_be_done ? UnknownOutcome(status) : status;
}

absl::StatusOr<v1::ListLogsResponse> ListOnce(VolumeCalls* calls,
                                              const v1::ListLogsRequest& request) {
  v1::ListLogsResponse response;
  const uint64_t at_least = calls->token();  // appends that are answered meanwhile raise the token
  RETURN_IF_ERROR(calls->Read([&](const VolumeNode& node) -> VolumeCalls::Tried {
    grpc::ClientContext context;
    context.set_deadline(calls->ReadDeadline());
    const grpc::Status status = LogStub(node.channel).List(&context, request, &response);
    if (status.ok() && response.read_point() < at_least) {
      return {.status = absl::OutOfRangeError("the node has not reached that LSN yet")};
    }
    return TriedRead(status, node);
  }));
  return response;
}

LogFacts FactsOf(const v1::LogDescription& log) {
  LogFacts facts{log.name(), log.term(), log.start(), log.end(), log.bytes()};
  for (const auto& cursor : log.cursors())
    facts.cursors.push_back({cursor.name(), cursor.position()});
  std::ranges::sort(facts.cursors, {}, &LogFacts::Cursor::name);
  facts.is_shared = log.is_shared();
  const v1::LogRetention& limits = log.retention();
  facts.retention = {absl::Milliseconds(limits.max_age_ms()), limits.max_bytes(),
                     limits.passes_cursors()};
  facts.held_by = log.held_by();
  return facts;
}

absl::Status StoreCursor(VolumeCalls* calls, const std::string& log, const std::string& cursor,
                         std::optional<uint64_t> position, const CursorOptions& options) {
  RETURN_IF_ERROR(raw::CheckName("cursor", cursor));
  v1::SetCursorIfRequest conditional;
  conditional.set_expected(options.expected.value_or(0));
  v1::SetCursorRequest& request = *conditional.mutable_change();
  request.set_log(log);
  request.set_cursor(cursor);
  if (position.has_value()) request.set_position(*position);
  request.set_history(options.history);
  ASSIGN_OR_RETURN(const auto response,
                   options.expected.has_value()
                       ? ChangeLog(calls, &LogStub::SetCursorIf, log, conditional)
                       : ChangeLog(calls, &LogStub::SetCursor, log, request));
  if (response.has_diverged_at()) return DivergedError(log, response.diverged_at());
  calls->Observe(response.commit_lsn());
  return absl::OkStatus();
}

absl::StatusOr<v1::OpenLogResponse> BeginTerm(VolumeCalls* calls, const std::string& log,
                                              const OpenOptions& options) {
  if (!options.replaces.has_value()) {
    v1::OpenLogRequest request;
    request.set_log(log);
    return ChangeLog(calls, &LogStub::Open, log, request);
  }
  v1::OpenLogIfRequest request;
  request.set_log(log);
  request.set_replaces(*options.replaces);
  request.set_opener(run::Random64());
  auto opened = ChangeLog(calls, &LogStub::OpenIf, log, request, Refusal::kSettles);
  if (!absl::IsAborted(opened.status())) return opened;
  return absl::PermissionDeniedError(opened.status().message());
}

}  // namespace

RecordLogs::RecordLogs(std::vector<std::string> endpoints, const VolumeOptions& options)
    : calls_(std::make_shared<VolumeCalls>(std::move(endpoints), options)) {}

absl::StatusOr<std::unique_ptr<RecordWriter>> RecordLogs::Open(const std::string& log,
                                                               const OpenOptions& options) {
  ASSIGN_OR_RETURN(const auto opened, BeginTerm(calls_.get(), log, options));
  return WriteRecords(
      calls_, {.name = log, .term = opened.term(), .start = opened.start(), .end = opened.end()});
}

absl::StatusOr<std::unique_ptr<RecordWriter>> RecordLogs::Join(const std::string& log) {
  v1::JoinLogRequest request;
  request.set_log(log);
  ASSIGN_OR_RETURN(const auto joined, ChangeLog(calls_.get(), &LogStub::Join, log, request));
  return WriteRecords(calls_, {.name = log, .term = joined.producer()});
}

std::unique_ptr<RecordReader> RecordLogs::Read(const std::string& log, const ReadOptions& options) {
  return FollowRecords(calls_, log, options);
}

absl::Status RecordLogs::Trim(const std::string& log, uint64_t before, bool force) {
  v1::TrimLogRequest request;
  request.set_log(log);
  request.set_before(before);
  request.set_force(force);
  ASSIGN_OR_RETURN(const auto response,
                   ChangeLog(calls_.get(), &LogStub::Trim, log, request, Refusal::kSettles));
  calls_->Observe(response.commit_lsn());
  return absl::OkStatus();
}

absl::Status RecordLogs::SetCursor(const std::string& log, const std::string& cursor,
                                   uint64_t position, const CursorOptions& options) {
  return StoreCursor(calls_.get(), log, cursor, position, options);
}

absl::Status RecordLogs::RemoveCursor(const std::string& log, const std::string& cursor) {
  return StoreCursor(calls_.get(), log, cursor, std::nullopt, {});
}

absl::Status RecordLogs::SetRetention(const std::string& log, const Retention& retention) {
  if (retention.max_age < absl::ZeroDuration()) {
    return absl::InvalidArgumentError("the age of a retention cannot be negative");
  }
  v1::SetRetentionRequest request;
  request.set_log(log);
  v1::LogRetention& limits = *request.mutable_retention();
  limits.set_max_age_ms(
      absl::ToInt64Milliseconds(absl::Ceil(retention.max_age, absl::Milliseconds(1))));
  limits.set_max_bytes(retention.max_bytes);
  limits.set_passes_cursors(retention.passes_cursors);
  ASSIGN_OR_RETURN(const auto response,
                   ChangeLog(calls_.get(), &LogStub::SetRetention, log, request));
  calls_->Observe(response.commit_lsn());
  return absl::OkStatus();
}

absl::Status RecordLogs::Delete(const std::string& log) {
  v1::DeleteLogRequest request;
  request.set_log(log);
  ASSIGN_OR_RETURN(const auto response, ChangeLog(calls_.get(), &LogStub::Delete, log, request));
  calls_->Observe(response.commit_lsn());
  return absl::OkStatus();
}

AppendTransport RecordLogs::append_transport() const { return calls_->transport(); }

absl::StatusOr<LogFacts> RecordLogs::Describe(const std::string& log) {
  RETURN_IF_ERROR(raw::CheckName("log", log));
  v1::ListLogsRequest request;
  request.set_log(log);
  ASSIGN_OR_RETURN(const v1::ListLogsResponse response, ListOnce(calls_.get(), request));
  if (response.logs().size() != 1) return absl::InternalError("the node's answer is damaged");
  return FactsOf(response.logs(0));
}

absl::StatusOr<std::vector<LogFacts>> RecordLogs::List() {
  std::vector<LogFacts> logs;
  v1::ListLogsRequest request;
  do {
    ASSIGN_OR_RETURN(const v1::ListLogsResponse response, ListOnce(calls_.get(), request));
    for (const v1::LogDescription& log : response.logs()) logs.push_back(FactsOf(log));
    request.set_page_token(response.next_page_token());
  } while (request.page_token() != 0);
  std::ranges::sort(logs, {}, &LogFacts::name);
  return logs;
}

}  // namespace sextant::client
