// See pipeline.h.
#include "frontend/hrana/pipeline.h"

#include <sqlite3.h>

#include <utility>

#include "common/base/text.h"
#include "frontend/hrana/errors.h"
#include "sql/request/types.h"

namespace sextant::hrana {

Pipeline::Pipeline(std::vector<StreamRequest> requests, Stream* stream)
    : requests_(std::move(requests)), stream_(*stream) {}

std::optional<sql::Request> Pipeline::Next() {
  while (at_ < requests_.size()) {
    std::optional<sql::Request> ask = batch_.has_value() ? NextStep() : Start(requests_[at_]);
    if (ask.has_value()) return ask;
  }
  return std::nullopt;
}

// What the session is needed for; nullopt: the request is answered, or its first step is next.
std::optional<sql::Request> Pipeline::Start(StreamRequest& request) {
  if (stream_.is_closed) {
    Fail(ErrorText("the stream was closed by an earlier request", kStreamExpired));
    return std::nullopt;
  }
  absl::Status status;
  switch (request.kind) {
    case StreamRequest::kExecute:
    case StreamRequest::kBatch:
      batch_.emplace(std::move(request.steps));
      return std::nullopt;
    case StreamRequest::kSequence:
    case StreamRequest::kDescribe: {
      status = stream_.Resolve(&request.text);
      if (!status.ok()) break;
      const bool is_script = request.kind == StreamRequest::kSequence;
      result_.emplace(/*wants_rows=*/false);
      sql::Request ask;
      ask.statements.push_back({.sql = std::move(request.text.sql),
                                .is_script = is_script,
                                .is_only_described = !is_script});
      return ask;
    }
    case StreamRequest::kStoreSql:
      status = stream_.Store(*request.text.id, std::move(request.text.sql));
      break;
    case StreamRequest::kCloseSql:
      stream_.Forget(*request.text.id);
      break;
    case StreamRequest::kGetAutocommit:
      Ok(Text(R"(,"is_autocommit":)", stream_.in_transaction ? "false" : "true"));
      return std::nullopt;
    case StreamRequest::kClose:
      stream_.is_closed = true;
      break;
  }
  if (status.ok()) {
    Ok();
  } else {
    Fail(ErrorText(status));
  }
  return std::nullopt;
}

std::optional<sql::Request> Pipeline::NextStep() {
  const std::optional<size_t> step = batch_->Next(stream_);
  const size_t until = step.value_or(batch_->size());
  for (; steps_shown_ < until; ++steps_shown_) {  // skipped
    step_results_ += "null,";
    step_errors_ += "null,";
  }
  if (!step.has_value()) {
    EndBatch();
    return std::nullopt;
  }
  result_.emplace(batch_->wants_rows());
  if (const auto full =
          CheckSize("and earlier results fill it: this statement was not run, send it again")) {
    EndStep(full);
    return std::nullopt;
  }
  absl::StatusOr<sql::Request> ask = batch_->Ask(stream_);
  if (ask.ok()) return *std::move(ask);
  EndStep(sql::ErrorFromStatus(ask.status(), /*is_retriable=*/false));
  return std::nullopt;
}

size_t Pipeline::size() const {
  return results_.size() + step_results_.size() + (result_.has_value() ? result_->size() : 0);
}

std::optional<sql::Error> Pipeline::CheckSize(std::string_view then) {
  sql::Error error{.code = absl::StatusCode::kResourceExhausted};
  if (size() > kMaxAnswerBytes) {
    error.message = Text("a response is limited to about ", kMaxAnswerBytes, " bytes, ", then);
  } else if (const absl::Status reserved = memory_.Resize(size()); !reserved.ok()) {
    error.sqlite_code = SQLITE_NOMEM;
    error.message = Text(reserved.message(), "; the response has ", size(), " bytes, ", then);
  } else {
    return std::nullopt;
  }
  return error;
}

bool Pipeline::Take(const sql::Response& response) {
  stream_.in_transaction = response.in_transaction;
  const StreamRequest& request = requests_[at_];
  for (const sql::StatementResult& part : response.results) {
    if (request.kind == StreamRequest::kDescribe) {
      AppendDescription(part, &description_);
    } else if (batch_.has_value()) {  // a sequence gives no results
      result_->Add(part);
    }
  }
  // A statement that is over must not be called a failure, however long its result is.
  std::optional<sql::Error> error = response.error;
  if (!response.is_last) {
    error = CheckSize(response.in_transaction
                          ? "and these rows do not fit: request fewer rows, or use /v3/cursor; "
                            "the statement's changes remain in the open transaction"
                          : "and these rows do not fit: request fewer rows, or use /v3/cursor");
    if (!error.has_value()) return true;
  }
  if (batch_.has_value()) {
    EndStep(error);
  } else if (error.has_value()) {
    Fail(ErrorText(*error));
  } else if (request.kind == StreamRequest::kDescribe) {
    Ok(Text(R"(,"result":)", std::exchange(description_, {})));
  } else {
    Ok();
  }
  return response.is_last;
}

void Pipeline::EndStep(const std::optional<sql::Error>& error) {
  batch_->End(!error.has_value());
  const std::string text = error.has_value() ? ErrorText(*error) : result_->Take();
  if (requests_[at_].kind == StreamRequest::kExecute) {
    batch_.reset();
    if (error.has_value()) return Fail(text);
    return Ok(Text(R"(,"result":)", text));
  }
  step_results_ += error.has_value() ? "null" : text;
  step_errors_ += error.has_value() ? text : "null";
  step_results_ += ",";
  step_errors_ += ",";
  ++steps_shown_;
}

void Pipeline::EndBatch() {
  for (std::string* list : {&step_results_, &step_errors_}) {
    if (!list->empty()) list->pop_back();  // the last comma
  }
  Ok(Text(R"(,"result":{"step_results":[)", std::exchange(step_results_, {}),
          R"(],"step_errors":[)", std::exchange(step_errors_, {}), "]}"));
  batch_.reset();
  steps_shown_ = 0;
}

void Pipeline::Ok(const std::string& fields) {
  EndRequest(Text(R"({"type":"ok","response":{"type":")", NameOf(requests_[at_].kind), "\"", fields,
                  "}}"));
}

void Pipeline::Fail(const std::string& error) {
  EndRequest(Text(R"({"type":"error","error":)", error, "}"));
}

void Pipeline::EndRequest(const std::string& result) {
  if (at_ > 0) results_ += ",";
  results_ += result;
  ++at_;
}

std::string Pipeline::TakeResults() { return std::move(results_) + "]"; }

}  // namespace sextant::hrana
