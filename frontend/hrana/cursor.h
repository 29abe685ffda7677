// Cursor: the batch of one POST /v3/cursor, whose results leave while they come, a line each. A
// machine without I/O, used like Pipeline.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "frontend/hrana/batch_run.h"
#include "frontend/hrana/request.h"
#include "frontend/hrana/stream.h"
#include "sql/request/types.h"

namespace sextant::hrana {

class Cursor {
 public:
  // `stream` outlives it.
  Cursor(std::vector<Step> steps, Stream* stream);

  std::optional<sql::Request> Next();
  void Take(const sql::Response& response);
  // The lines since it was last called.
  std::string TakeLines();

  // The client takes no more lines, so no further step runs. The stream goes on, unless the client
  // could not know then what the batch has changed: it is closed if a write is left out, has not
  // answered yet, or fails unseen.
  void Drop();
  // The same for a client that is still there. Its last line is the error.
  void Drop(const absl::Status& why);
  bool is_dropped() const { return is_dropped_; }
  // A step is running that can be interrupted without harm.
  bool is_in_query() const { return is_running_ && is_query_; }
  // The current step has answered.
  bool has_begun() const { return has_begun_; }

 private:
  void TakeUnseen(const sql::Response& response);
  void AddError(const sql::Error& error);

  BatchRun batch_;
  Stream& stream_;
  size_t step_ = 0;
  bool is_running_ = false, is_query_ = false;
  bool has_begun_ = false;  // the step has its first line
  bool is_dropped_ = false;
  std::string effects_;
  std::string lines_;
};

}  // namespace sextant::hrana
