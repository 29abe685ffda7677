// Cursor: the batch of one POST /v3/cursor, whose results leave while they come, a line each. A
// machine without I/O, used like Pipeline.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/sql/types.h"
#include "frontend/hrana/batch_run.h"
#include "frontend/hrana/request.h"
#include "frontend/hrana/stream.h"

namespace sextant::hrana {

class Cursor {
 public:
  // `stream` outlives it.
  Cursor(std::vector<Step> steps, Stream* stream);

  std::optional<sql::Request> Next();
  void Take(const sql::Response& response);
  // The lines since it was last called.
  std::string TakeLines();

 private:
  void AddError(const sql::Error& error);

  BatchRun batch_;
  Stream& stream_;
  size_t step_ = 0;
  bool has_begun_ = false;  // the step has its first line
  std::string effects_;
  std::string lines_;
};

}  // namespace sextant::hrana
