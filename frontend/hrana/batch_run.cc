// See batch_run.h.
#include "frontend/hrana/batch_run.h"

#include <algorithm>

#include "common/base/status.h"
#include "sql/text/statement_kind.h"
#include "sql/text/statement_text.h"

namespace sextant::hrana {
namespace {

bool MayWrite(std::string_view text) {
  const sql::StatementKind kind = sql::Classify(text);
  return kind.may_change && kind.verb != sql::Verb::kPragma && kind.verb != sql::Verb::kCommit &&
         kind.verb != sql::Verb::kRelease;
}

bool Commits(std::string_view text) { return sql::Classify(text).verb == sql::Verb::kCommit; }

}  // namespace

bool IsQuery(std::string_view text) {
  const sql::Verb verb = sql::Classify(text).verb;
  return verb == sql::Verb::kSelect || verb == sql::Verb::kExplain;
}

BatchRun::BatchRun(std::vector<Step> steps)
    : steps_(std::move(steps)), outcomes_(steps_.size(), Outcome::kSkipped) {}

bool BatchRun::Holds(const Condition& condition, const Stream& stream) const {
  const auto holds = [&](const Condition& part) { return Holds(part, stream); };
  switch (condition.kind) {
    case Condition::kOk:
      return outcomes_[condition.step] == Outcome::kOk;
    case Condition::kError:
      return outcomes_[condition.step] == Outcome::kError;
    case Condition::kNot:
      return !holds(condition.parts[0]);
    case Condition::kAnd:
      return std::ranges::all_of(condition.parts, holds);
    case Condition::kOr:
      return std::ranges::any_of(condition.parts, holds);
    case Condition::kIsAutocommit:
      return !stream.in_transaction;
  }
  return false;
}

std::optional<size_t> BatchRun::Next(const Stream& stream) {
  for (; at_ < steps_.size(); ++at_) {
    const std::optional<Condition>& condition = steps_[at_].condition;
    if (!condition.has_value() || Holds(*condition, stream)) return at_;
  }
  return std::nullopt;
}

bool BatchRun::HasLater(const Stream& stream, bool (*matches)(std::string_view)) const {
  return std::any_of(steps_.begin() + static_cast<std::ptrdiff_t>(at_) + 1, steps_.end(),
                     [&](const Step& step) {
                       SqlText text = step.stmt.text;
                       return stream.Resolve(&text).ok() && matches(text.sql);
                     });
}

bool BatchRun::OnlyReadsAfter(size_t step, const Stream& stream) const {
  const auto first = static_cast<std::ptrdiff_t>(std::min(step + 1, steps_.size()));
  return std::all_of(steps_.begin() + first, steps_.end(), [&stream](const Step& later) {
    SqlText text = later.stmt.text;
    return stream.Resolve(&text).ok() && IsQuery(text.sql);
  });
}

absl::StatusOr<sql::Request> BatchRun::Ask(const Stream& stream) {
  Stmt& stmt = steps_[at_].stmt;
  RETURN_IF_ERROR(stream.Resolve(&stmt.text));
  // Clients begin batches with BEGIN DEFERRED. One that reads first and writes later would find its
  // snapshot outdated whenever others write: it waits for its turn at once.
  std::string_view rest = stmt.text.sql;
  const std::optional<sql::Begin> begin = sql::TakeBegin(&rest);
  const bool may_choose = begin.has_value() && !begin->is_read_only && !begin->is_concurrent &&
                          !begin->is_exclusive && sql::IsBlankSql(rest);
  if (may_choose && HasLater(stream, MayWrite)) {
    // A batch with its own COMMIT holds the lock over no round trip, and need not risk a conflict.
    stmt.text.sql = HasLater(stream, Commits) ? "BEGIN EXCLUSIVE" : "BEGIN IMMEDIATE";
  }
  sql::Request request;
  request.statements.push_back({.sql = std::move(stmt.text.sql),
                                .parameters = std::move(stmt.args),
                                .named_parameters = std::move(stmt.named_args)});
  return request;
}

void BatchRun::End(bool is_ok) { outcomes_[at_++] = is_ok ? Outcome::kOk : Outcome::kError; }

}  // namespace sextant::hrana
