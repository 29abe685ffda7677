// See cursor.h.
#include "frontend/hrana/cursor.h"

#include <utility>

#include "common/base/text.h"
#include "frontend/hrana/errors.h"
#include "frontend/hrana/result_text.h"
#include "frontend/hrana/values.h"
#include "sql/request/types.h"

namespace sextant::hrana {

Cursor::Cursor(std::vector<Step> steps, Stream* stream)
    : batch_(std::move(steps)), stream_(*stream) {}

std::optional<sql::Request> Cursor::Next() {
  if (is_dropped_) return std::nullopt;
  while (const std::optional<size_t> step = batch_.Next(stream_)) {
    step_ = *step;
    has_begun_ = false;
    effects_.clear();
    absl::StatusOr<sql::Request> ask = batch_.Ask(stream_);
    if (ask.ok()) {
      is_running_ = true;
      is_query_ = IsQuery(ask->statements.front().sql);
      return *std::move(ask);
    }
    AddError(sql::ErrorFromStatus(ask.status(), /*is_retriable=*/false));
    batch_.End(/*is_ok=*/false);
  }
  return std::nullopt;
}

void Cursor::Take(const sql::Response& response) {
  is_running_ = !response.is_last;
  if (is_dropped_) return TakeUnseen(response);
  stream_.in_transaction = response.in_transaction;
  // After an error a result may lack its columns, and is of no use.
  const size_t shown = response.error.has_value() && !has_begun_ ? 0 : response.results.size();
  for (size_t i = 0; i < shown; ++i) {
    const sql::StatementResult& part = response.results[i];
    if (!std::exchange(has_begun_, true)) {
      lines_ += Text(R"({"type":"step_begin","step":)", step_, R"(,"cols":)");
      AppendColumns(part.columns, &lines_);
      lines_ += "}\n";
    }
    for (const sql::Row& row : part.rows) {
      if (!batch_.wants_rows()) break;
      lines_ += R"({"type":"row","row":)";
      AppendRow(row, &lines_);
      lines_ += "}\n";
    }
    effects_.clear();
    AppendEffects(part, &effects_);
  }
  if (!response.is_last) return;
  if (response.error.has_value()) {
    AddError(*response.error);
  } else {
    if (!has_begun_) lines_ += Text(R"({"type":"step_begin","step":)", step_, ",\"cols\":[]}\n");
    if (effects_.empty()) AppendEffects({}, &effects_);
    lines_ += Text(R"({"type":"step_end",)", effects_, "}\n");
  }
  batch_.End(!response.error.has_value());
}

void Cursor::TakeUnseen(const sql::Response& response) {
  const bool was_in_transaction = std::exchange(stream_.in_transaction, response.in_transaction);
  has_begun_ = true;
  if (!response.error.has_value()) return;
  stream_.is_closed |= !is_query_ || was_in_transaction != response.in_transaction;
}

void Cursor::Drop() {
  if (std::exchange(is_dropped_, true)) return;
  // A write that returns rows has made all its changes before the first of them.
  const bool is_write_pending = is_running_ && !is_query_ && !has_begun_;
  stream_.is_closed |= is_write_pending || !batch_.OnlyReadsAfter(step_, stream_);
}

void Cursor::Drop(const absl::Status& why) {
  Drop();
  lines_ += Text(R"({"type":"error","error":)", ErrorText(why), "}\n");
}

void Cursor::AddError(const sql::Error& error) {
  lines_ += Text(R"({"type":"step_error","step":)", step_, R"(,"error":)", ErrorText(error), "}\n");
}

std::string Cursor::TakeLines() { return std::exchange(lines_, {}); }

}  // namespace sextant::hrana
