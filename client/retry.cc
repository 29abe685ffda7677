// See retry.h.
#include "client/retry.h"

#include <algorithm>
#include <utility>

namespace sextant::client {
namespace {

Verdict JudgeLoss(const Setback& setback) {
  const bool is_begun = setback.kind == Setback::Kind::kLost;
  if (is_begun && setback.may_have_committed) return Verdict::kReportUnknown;
  if (setback.was_in_transaction)
    return Verdict::kReportLostTransaction;  // it died with the session
  return setback.was_shown ? Verdict::kReport : Verdict::kRetryElsewhere;
}

Verdict JudgeAnswer(const Setback& setback) {
  if (setback.is_unknown) return Verdict::kReportUnknown;
  if (setback.was_in_transaction || setback.was_shown) return Verdict::kReport;
  if (!setback.is_nothing_done) return Verdict::kReport;
  // This node does not write, or no longer.
  if (setback.code == absl::StatusCode::kFailedPrecondition) return Verdict::kRetryElsewhere;
  if (!setback.is_retriable) return Verdict::kReport;
  switch (setback.code) {
    case absl::StatusCode::kUnavailable:
      return Verdict::kRetryElsewhere;
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kResourceExhausted:
      return Verdict::kRetry;
    default:  // a deadline that the caller set is the caller's to set again
      return Verdict::kReport;
  }
}

}  // namespace

Verdict Judge(const Setback& setback) {
  return setback.kind == Setback::Kind::kAnswered ? JudgeAnswer(setback) : JudgeLoss(setback);
}

bool RaisesDoubt(Verdict verdict, absl::StatusCode code) {
  return verdict == Verdict::kReportUnknown || code == absl::StatusCode::kDeadlineExceeded ||
         code == absl::StatusCode::kUnavailable;
}

absl::Duration ConnectTimeout(absl::Duration patience) {
  return std::min(patience, absl::Seconds(3));
}

absl::Duration RetryDelays::Next() {
  if (std::exchange(is_first_, false)) return absl::ZeroDuration();
  const auto us = static_cast<uint64_t>(absl::ToInt64Microseconds(bounds_.Next()));
  return absl::Microseconds(us / 2 + prng_.Below(us / 2 + 1));
}

}  // namespace sextant::client
