// BatchRun: which steps of a batch are run, one after the other.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "frontend/hrana/request.h"
#include "frontend/hrana/stream.h"
#include "sql/request/types.h"

namespace sextant::hrana {

// Whether the statement does nothing but return rows.
bool IsQuery(std::string_view text);

class BatchRun {
 public:
  explicit BatchRun(std::vector<Step> steps);

  // The next step whose condition holds; nullopt: none is left. End() comes before the next call.
  std::optional<size_t> Next(const Stream& stream);
  // What the session runs for the step that Next has named. An error: its text is not known.
  absl::StatusOr<sql::Request> Ask(const Stream& stream);
  bool wants_rows() const { return steps_[at_].stmt.wants_rows; }
  void End(bool is_ok);

  // Whether the steps after that one can be left out without any effect.
  bool OnlyReadsAfter(size_t step, const Stream& stream) const;
  size_t size() const { return steps_.size(); }

 private:
  enum class Outcome { kSkipped, kOk, kError };
  bool Holds(const Condition& condition, const Stream& stream) const;
  bool HasLater(const Stream& stream, bool (*matches)(std::string_view)) const;

  std::vector<Step> steps_;
  std::vector<Outcome> outcomes_;
  size_t at_ = 0;
};

}  // namespace sextant::hrana
