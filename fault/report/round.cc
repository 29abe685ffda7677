// See round.h.
#include "fault/report/round.h"

#include <algorithm>
#include <functional>
#include <numeric>

#include "common/base/histogram.h"

namespace sextant::fault {
namespace {

double Seconds(Nanos nanos) { return static_cast<double>(nanos) * 1e-9; }

// Counts answers, and the latencies of those that committed.
class Tally {
 public:
  void Add(const Sample& sample) {
    switch (sample.outcome) {
      case Outcome::kAborted:
        ++aborted;
        return;
      case Outcome::kUnknown:
        ++unknown;
        return;
      case Outcome::kCommitted:
        break;
    }
    ++(sample.is_commit ? commits : reads);
    if (sample.is_commit) AddWait(sample.latency);
  }
  void AddWait(Nanos wait) { latencies_.Record(static_cast<uint64_t>(wait)); }
  std::optional<Nanos> At(double fraction) const {
    if (latencies_.count() == 0) return std::nullopt;
    return static_cast<Nanos>(latencies_.Percentile(fraction));
  }

  int64_t commits = 0, reads = 0, aborted = 0, unknown = 0;

 private:
  Histogram latencies_;
};

template <typename To>
void Fill(const Tally& tally, To* to) {
  to->commits = tally.commits;
  to->reads = tally.reads;
  to->aborted = tally.aborted;
  to->unknown = tally.unknown;
  to->p50 = tally.At(0.50);
  to->p99 = tally.At(0.99);
}

// Calls `add` with the time and the wait of each commit that was due during a pause. A pause is a
// gap between commits of more than a tick, and of more than ten times the usual gap.
void ForEachOmitted(const std::vector<Sample>& samples, Nanos ended,
                    const std::function<void(Nanos due, Nanos wait)>& add) {
  std::vector<Nanos> times, gaps;
  for (const Sample& sample : samples) {
    if (sample.is_commit && sample.outcome == Outcome::kCommitted)
      times.push_back(sample.completed);
  }
  if (times.size() < 2) return;
  std::ranges::sort(times);
  for (size_t i = 1; i < times.size(); ++i) gaps.push_back(times[i] - times[i - 1]);
  std::ranges::sort(gaps);
  const Nanos longest_gap = std::max(kTick, 10 * gaps[(gaps.size() - 1) / 2]);
  std::erase_if(gaps, [&](Nanos gap) { return gap > longest_gap; });
  // A few commits that were answered together must not stand for millions.
  constexpr Nanos kLeastInterval = 100'000;
  const Nanos interval = std::max(
      std::accumulate(gaps.begin(), gaps.end(), Nanos{0}) / std::ssize(gaps), kLeastInterval);
  times.push_back(ended);
  for (size_t i = 1; i < times.size(); ++i) {
    if (times[i] - times[i - 1] <= longest_gap) continue;
    for (Nanos due = times[i - 1] + interval; due < times[i]; due += interval)
      add(due, times[i] - due);
  }
}

}  // namespace

void Measure(const std::vector<Sample>& samples, Round* round) {
  Tally before, during, after;
  const auto phase_at = [&](Nanos at) -> Tally& {
    return at < round->struck ? before : at <= round->healed ? during : after;
  };
  for (const Sample& sample : samples) phase_at(sample.completed).Add(sample);
  ForEachOmitted(samples, round->ended,
                 [&](Nanos due, Nanos wait) { phase_at(due).AddWait(wait); });
  Fill(before, &round->before);
  Fill(during, &round->during);
  Fill(after, &round->after);
  round->before.seconds = Seconds(round->struck - round->began);
  round->during.seconds = Seconds(round->healed - round->struck);
  round->after.seconds = Seconds(round->ended - round->healed);
  round->timeline = TimelineOf(samples, *round);
  round->stall = LongestPause(samples, *round, {});
}

Nanos LongestPause(const std::vector<Sample>& samples, const Round& round,
                   std::vector<Period> excused) {
  for (const Sample& sample : samples) {
    if (!sample.is_commit || sample.outcome != Outcome::kCommitted) continue;
    excused.push_back({.from = sample.completed, .to = sample.completed});
  }
  std::ranges::sort(excused, {}, &Period::from);
  Nanos last = round.struck, longest = 0;
  for (const Period& period : excused) {
    longest = std::max(longest, period.from - last);
    last = std::max(last, period.to);
  }
  return std::max(longest, round.ended - last);
}

int64_t CommitsWithin(const std::vector<Sample>& samples, Nanos begin, Nanos end) {
  return std::count_if(samples.begin(), samples.end(), [&](const Sample& sample) {
    return sample.is_commit && sample.outcome == Outcome::kCommitted &&
           sample.completed - sample.latency >= begin && sample.completed <= end;
  });
}

std::vector<TimePoint> TimelineOf(const std::vector<Sample>& samples, const Round& round) {
  const auto ticks = static_cast<size_t>(std::max<Nanos>(round.ended - round.began, 0) / kTick + 1);
  std::vector<Tally> tallies(ticks);
  Tally outside;
  const auto tick_at = [&](Nanos at) -> Tally& {
    const auto tick = static_cast<size_t>((at - round.began) / kTick);
    return tick < ticks ? tallies[tick] : outside;
  };
  for (const Sample& sample : samples) tick_at(sample.completed).Add(sample);
  ForEachOmitted(samples, round.ended, [&](Nanos due, Nanos wait) { tick_at(due).AddWait(wait); });
  std::vector<TimePoint> timeline(ticks);
  for (size_t i = 0; i < ticks; ++i) {
    timeline[i].seconds = Seconds(static_cast<Nanos>(i) * kTick);
    Fill(tallies[i], &timeline[i]);
  }
  return timeline;
}

std::vector<report::Mark> MarksOf(const Round& round) {
  std::vector<report::Mark> marks = round.observed;
  for (auto fault = round.journal.begin(); fault != round.journal.end(); ++fault) {
    if (fault->is_mend) continue;
    const auto mend = std::find_if(fault, round.journal.end(), [&](const JournalEntry& entry) {
      return entry.is_mend && entry.what == fault->what;
    });
    const Nanos end = mend == round.journal.end() ? fault->ended : mend->began;
    marks.push_back({report::Mark::kFault, Seconds(fault->began - round.began),
                     Seconds(end - round.began), fault->what});
  }
  return marks;
}

}  // namespace sextant::fault
