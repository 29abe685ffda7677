// Calibrates the benchmarks' figures with loads whose every delay is known.
#include "bench/generators/due_commits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

namespace sextant::cli {
namespace {

Instant AtMilli(int ms) { return Instant() + absl::Milliseconds(ms); }

struct GivenAnswer {
  int at_ms = 0;
  DueCommits::Outcome outcome = DueCommits::kCommitted;
};

// The load lasts for 12 s, and is measured from 1 s to 11 s. It gives up at 20 s.
BenchReport PlayLoad(double rate, size_t clients,
                     const std::function<GivenAnswer(int ms)>& server) {
  BenchReport report{.options = {.rate = rate}};
  DueCommits commits(AtMilli(0), &report);
  std::multimap<int, std::pair<Instant, DueCommits::Outcome>> flying;
  for (int ms = 0; ms <= 20'000; ++ms) {
    const Instant now = AtMilli(ms);
    if (ms == 1000 || ms == 11'000) commits.SetMeasuring(ms == 1000, now);
    if (ms == 12'000) commits.End(now);
    while (const auto answer = flying.extract(ms)) {
      commits.Record(answer.mapped().first, now, answer.mapped().second);
    }
    while (ms < 20'000 && flying.size() < clients && commits.NextDue(now) <= now) {
      const GivenAnswer answer = server(ms);
      flying.emplace(answer.at_ms, std::pair(commits.Send(now), answer.outcome));
    }
  }
  commits.Finish(AtMilli(20'000));
  return report;
}

// A bucket of the histogram is at most 1/64 wide.
void ExpectMillis(const BenchReport& report, const std::map<double, double>& percentiles) {
  for (const auto& [fraction, ms] : percentiles) {
    const double found = PercentileOf(report.latency_ns, fraction, 1e6).value_or(0);
    EXPECT_GE(found, ms) << fraction;
    EXPECT_LE(found, ms + ms / 64) << fraction;
  }
}

TEST(DueCommits, KnownDelaysGiveTheirPercentiles) {
  const BenchReport report =
      PlayLoad(100, 99, [](int ms) { return GivenAnswer{ms + 1 + ms / 10 % 100}; });
  ExpectMillis(report, {{0.5, 50}, {0.9, 90}, {0.99, 99}, {1, 100}});
  EXPECT_EQ(report.latency_ns.count(), 1000);
  EXPECT_EQ(report.PerSecond(), 100);
  EXPECT_EQ(report.sent_late, 0);
  EXPECT_EQ(report.timeline.size(), 12);
}

TEST(DueCommits, AStallCountsAlsoIfItOutlastsTheLoad) {
  const BenchReport report =
      PlayLoad(100, 999, [](int ms) { return GivenAnswer{ms < 6000 ? ms + 2 : 13'000}; });
  ExpectMillis(report, {{0.5, 2}, {0.75, 4500}, {0.9, 6000}, {1, 7000}});
  EXPECT_EQ(report.PerSecond(), 50);
  EXPECT_EQ(report.timeline.at(5).commits, 100);
  EXPECT_EQ(report.timeline.at(8).commits, 0);
  EXPECT_EQ(report.timeline.at(8).max_ms, 5000);
}

TEST(DueCommits, FastFailuresCountAsTheSlowest) {
  const BenchReport report = PlayLoad(100, 99, [](int ms) {
    if (ms / 2000 == 2) return GivenAnswer{ms + 1, DueCommits::kFailed};
    return GivenAnswer{ms + (ms == 2000 ? 300 : 5)};
  });
  ExpectMillis(report, {{0.01, 5}, {0.79, 5}, {0.81, 300}});
  EXPECT_EQ(report.errors, 200);
  EXPECT_EQ(report.commits, 800);
  EXPECT_EQ(report.timeline.at(4).p50_ms, 300);
}

TEST(DueCommits, WhatWasNeverSentCountsAsTheSlowest) {
  const BenchReport report = PlayLoad(100, 1, [](int ms) {
    return ms < 3000 ? GivenAnswer{ms + 2} : GivenAnswer{20'000, DueCommits::kUnanswered};
  });
  ExpectMillis(report, {{0.2, 2}, {0.21, 17'000}});
  EXPECT_EQ(report.latency_ns.count(), 1000);
  EXPECT_EQ(report.unanswered, 900);
  EXPECT_EQ(report.timeline.size(), 12);
}

TEST(DueCommits, OnlyTheWholeLoadHasWhatWasDueOutsideTheMeasuredTime) {
  const BenchReport report = PlayLoad(100, 999, [](int ms) {
    return GivenAnswer{ms + (ms < 1000 ? 1500 : ms < 11'000 ? 5 : 1)};
  });
  ExpectMillis(report, {{0.001, 5}, {1, 5}});
  EXPECT_EQ(report.PerSecond(), 100) << "no more than was offered";
  EXPECT_EQ(report.whole_latency_ns.count(), 1200);
  EXPECT_EQ(PercentileOf(report.whole_latency_ns, 1, 1e6), 1500);
}

TEST(DueCommits, TooFewClientsAreNamedAsTheLimit) {
  const auto distant = [](int ms) { return GivenAnswer{ms + 200}; };
  EXPECT_TRUE(PlayLoad(100, 18, distant).IsLimitedByLoad());
  EXPECT_FALSE(PlayLoad(100, 20, distant).IsLimitedByLoad());
  EXPECT_EQ(PlayLoad(1e8, 1, distant).latency_ns.count(), 1'000'000'000);
}

TEST(DueCommits, APercentileNeedsItsSamples) {
  const BenchReport report = PlayLoad(0, 1, [](int ms) { return GivenAnswer{ms + 100}; });
  EXPECT_EQ(report.commits, 100);
  EXPECT_THAT(ReportToText(report), ::testing::HasSubstr("p99 100000  p99.9 -  max 100000"));
  EXPECT_THAT(ReportToJson(report), ::testing::HasSubstr(R"("p999": null)"));
  EXPECT_EQ(report.timeline.at(3).p99_ms, std::nullopt);
}

}  // namespace
}  // namespace sextant::cli
