// Pipeline: the requests of one POST /v3/pipeline, run in order on a stream, and their results.
//
// A machine without I/O. Whoever owns the stream's SQL session asks Next() for what to run, and
// hands each response to Take(), until Next() has nothing more.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "frontend/hrana/batch_run.h"
#include "frontend/hrana/request.h"
#include "frontend/hrana/result_text.h"
#include "frontend/hrana/stream.h"
#include "sql/request/types.h"
#include "sql/session/memory_budget.h"

namespace sextant::hrana {

// An answer holds about so much. What is larger is read by a cursor, or in parts.
inline constexpr size_t kMaxAnswerBytes = 16 << 20;

class Pipeline {
 public:
  // `stream` outlives it.
  Pipeline(std::vector<StreamRequest> requests, Stream* stream);

  std::optional<sql::Request> Next();
  // False: the statement is to be stopped, for its rows are too many; nothing else of it counts.
  bool Take(const sql::Response& response);
  // The list of results, once Next() has given nothing: [{"type":"ok","response":{...}}, ...]
  std::string TakeResults();

 private:
  std::optional<sql::Request> Start(StreamRequest& request);
  std::optional<sql::Request> NextStep();
  size_t size() const;  // of the answer so far
  // Why the answer may not grow any more; `then` says what that means for the statement.
  std::optional<sql::Error> CheckSize(std::string_view then);
  void EndStep(const std::optional<sql::Error>& error);
  void EndBatch();
  void Ok(const std::string& fields = {});  // of the response, beside its type
  void Fail(const std::string& error);      // JSON
  void EndRequest(const std::string& result);

  std::vector<StreamRequest> requests_;
  Stream& stream_;
  size_t at_ = 0;  // of requests_
  std::string results_ = "[";
  sql::MemoryReservation memory_;  // of the answer

  // Of the request at_:
  std::optional<BatchRun> batch_;
  std::optional<ResultText> result_;  // of its statement under way
  std::string description_;
  std::string step_results_, step_errors_;
  size_t steps_shown_ = 0;
};

}  // namespace sextant::hrana
