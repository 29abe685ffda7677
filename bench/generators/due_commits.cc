// See due_commits.h.
#include "bench/generators/due_commits.h"

#include <algorithm>

namespace sextant::cli {

Histogram DueCommits::Period::Latencies() const {
  Histogram all = committed_ns;
  all.Record(longest_ns, others);
  return all;
}

Instant DueCommits::NextDue(Instant now) const {
  const double rate = report_.options.rate;
  const Instant due = rate > 0 ? began_ + absl::Seconds(static_cast<double>(taken_) / rate) : now;
  return due < end_ ? due : Instant::Max();
}

Instant DueCommits::Send(Instant now) {
  constexpr absl::Duration kLate = absl::Milliseconds(10);
  const Instant due = NextDue(now);
  ++taken_;
  ++SecondOf(due).open;
  if (IsMeasured(due) && now - due > kLate) ++report_.sent_late;
  return due;
}

void DueCommits::Record(Instant due, Instant now, Outcome outcome, uint64_t count) {
  const auto waited_ns = static_cast<uint64_t>(now.nanos() - due.nanos());
  const uint64_t committed = outcome == kCommitted ? count : 0;
  Period& second = SecondOf(due);
  second.open -= count;
  for (Period* period : {&second, &whole_, &measured_}) {
    if (period == &measured_ && !IsMeasured(due)) continue;
    period->committed_ns.Record(waited_ns, committed);
    period->others += count - committed;
    period->longest_ns = std::max(period->longest_ns, waited_ns);
  }
  // A second in which everything is refused at once must not look fast.
  if (committed == 0) second.longest_ns = whole_.longest_ns;
  (outcome == kFailed ? report_.errors : report_.unanswered) += count - committed;
  SecondOf(now).acknowledged += committed;
  if (IsMeasured(now)) measured_.acknowledged += committed;
  CloseSeconds(now);
}

void DueCommits::Finish(Instant now) {
  // A rate far beyond the cluster's leaves too many to take them one by one.
  for (Instant due = NextDue(now); due < end_; due = NextDue(now)) {
    Instant until = std::min(EndOfSecond(due), end_);
    if (due < to_) until = std::min(until, due < from_ ? from_ : to_);
    const auto count = static_cast<uint64_t>(
        std::max(1.0, absl::ToDoubleSeconds(until - due) * report_.options.rate));
    taken_ += count;
    SecondOf(due).open += count;
    if (IsMeasured(due)) report_.sent_late += count;
    Record(due, now, kUnanswered, count);
  }
  SecondOf(now);
  CloseSeconds(now);
  report_.seconds = absl::ToDoubleSeconds(to_ - from_);
  report_.latency_ns = measured_.Latencies();
  report_.whole_latency_ns = whole_.Latencies();
  // Working off what the warm-up has left does not raise the rate above the offered one.
  report_.commits = std::min(measured_.acknowledged, report_.latency_ns.count());
}

Instant DueCommits::EndOfSecond(Instant at) const {
  return began_ + absl::Seconds(absl::ToInt64Seconds(at - began_) + 1);
}

DueCommits::Period& DueCommits::SecondOf(Instant at) {
  const size_t index = absl::ToInt64Seconds(at - began_) - report_.timeline.size();
  if (index >= seconds_.size()) seconds_.resize(index + 1);
  return seconds_[index];
}

void DueCommits::CloseSeconds(Instant now) {
  for (; seconds_.size() > 1 && seconds_.front().open == 0; seconds_.pop_front()) {
    const Instant end = began_ + absl::Seconds(report_.timeline.size() + 1);
    if (end > std::min(NextDue(now), end_)) return;
    const Histogram all = seconds_.front().Latencies();
    report_.timeline.push_back({end, seconds_.front().acknowledged, PercentileOf(all, 0.5, 1e6),
                                PercentileOf(all, 0.99, 1e6), PercentileOf(all, 1, 1e6)});
  }
}

}  // namespace sextant::cli
