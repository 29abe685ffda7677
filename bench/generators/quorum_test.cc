// The steps of `sextant bench report`, its marks, and its files.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "bench/generators/disk_floor.h"
#include "bench/generators/due_commits.h"
#include "bench/generators/quorum_report.h"

namespace sextant::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// A queue before a server that commits `capacity` a second, and any rate for its first `burst`.
struct KnownServer {
  double capacity = 0;
  int burst = 0;
  absl::Duration delay = absl::Milliseconds(2);

  BenchReport operator()(double rate, bool is_held) const {
    const Instant began, from = began + absl::Milliseconds(200);
    const Instant to = from + absl::Seconds(is_held ? 8 : 1);
    BenchReport report{.options = {.rate = rate}};
    DueCommits commits(began, &report);
    commits.SetMeasuring(true, from);
    commits.SetMeasuring(false, to);
    commits.End(to);
    std::vector<Instant> sent;
    for (Instant due; (due = commits.NextDue(to)) < to;) sent.push_back(commits.Send(due));
    Instant free_at = began;
    for (int i = 0; const Instant due : sent) {
      free_at = std::max(free_at, due) + absl::Seconds(i++ < burst ? 0 : 1 / capacity);
      commits.Record(due, free_at + delay, DueCommits::kCommitted);
    }
    commits.Finish(std::max(to, free_at + delay));
    return report;
  }
};

RateSteps StepsOf(const KnownServer& server) { return SearchHighestRate(server).value(); }

std::vector<double> RatesOf(const RateSteps& steps) {
  std::vector<double> rates;
  for (const BenchReport& step : steps.loads) rates.push_back(step.options.rate);
  return rates;
}

TEST(QuorumSteps, RiseUntilTheClusterIsBehindAndHoldALowerOne) {
  const RateSteps steps = StepsOf({.capacity = 3300});
  EXPECT_THAT(RatesOf(steps), ElementsAre(250, 500, 1000, 2000, 4000, 3000));
  EXPECT_EQ(steps.Highest()->options.rate, 3000);
  EXPECT_EQ(steps.SteadyRate(), 1000);
  EXPECT_EQ(steps.BoundMs(), 50);
}

TEST(QuorumSteps, NameNoRateAboveAKnownCapacity) {
  for (const double capacity : {990, 2500, 2900, 3950}) {
    for (const int burst : {0, 10'000}) {
      const RateSteps steps = StepsOf({.capacity = capacity, .burst = burst});
      const BenchReport& highest = *steps.Highest();
      // A held step may end within its burst.
      EXPECT_LE(highest.options.rate, std::max(capacity, burst / 8.2)) << burst;
      EXPECT_GE(highest.options.rate, capacity / 2) << burst;
      EXPECT_EQ(highest.seconds, 8);
    }
  }
}

TEST(QuorumSteps, ALongQueueFailsAlthoughItDoesNotGrow) {
  const RateSteps near = StepsOf({.capacity = 2500});
  EXPECT_TRUE(near.Passes(KnownServer{2500, 0, absl::Milliseconds(45)}(1000, false)));
  const BenchReport slow = KnownServer{2500, 0, absl::Milliseconds(60)}(1000, false);
  EXPECT_FALSE(IsBehind(slow));
  EXPECT_FALSE(near.Passes(slow));
  const RateSteps far = StepsOf({.capacity = 2500, .delay = absl::Milliseconds(20)});
  EXPECT_NEAR(far.BoundMs(), 204, 4);
  EXPECT_TRUE(far.Passes(slow));
}

TEST(QuorumSteps, HoldAShareOfWhatAVerySlowClusterCommits) {
  const RateSteps steps = StepsOf({.capacity = 100});
  EXPECT_THAT(RatesOf(steps), ElementsAre(250));
  EXPECT_EQ(steps.Highest(), nullptr);
  EXPECT_EQ(steps.SteadyRate(), 40);
  const QuorumRun run{.steps = steps, .steady = {.seconds = 1}};
  EXPECT_THAT(QuorumText(run), HasSubstr("no step could be held"));
  EXPECT_TRUE(ParseQuorumJson(QuorumJson(run, {}).dump()).value()["highest_rate"].is_null());
}

TEST(QuorumMarks, JoinObservationsOfOneCondition) {
  using report::Mark;
  report::MarkList list;
  double at = 0;
  for (const char* fault : {"", "a", "a", "b", "", "b"}) {
    list.Observe(at, Mark::kFault, fault);
    list.Observe(at++, Mark::kCollection, "");
  }
  std::vector<std::tuple<double, double, std::string>> marks;
  for (const Mark& mark : list.marks()) marks.emplace_back(mark.from, mark.to, mark.what);
  EXPECT_THAT(marks,
              ElementsAre(std::tuple(1, 3, "a"), std::tuple(3, 4, "b"), std::tuple(5, 5, "b")));
}

TEST(QuorumMarks, OnlyCollectionDuringTheMeasurementMakesASteadyState) {
  using report::Mark;
  QuorumRun run{
      .steady = {.options = {.warmup_seconds = 8}, .seconds = 4},
      .marks = {{Mark::kFault, 9, 10}, {Mark::kCollection, 4, 8.5}, {Mark::kCollection, 13, 14}}};
  EXPECT_FALSE(run.IsCollecting());
  run.marks.push_back({Mark::kCollection, 9, 10});
  EXPECT_TRUE(run.IsCollecting());
}

TEST(QuorumFiles, HaveTheColumnsAndStepsOfHdrHistogram) {
  Histogram latency_ns;
  latency_ns.Record((1 << 20) - 1, 3);
  latency_ns.Record(5'000'000);
  EXPECT_EQ(PercentileDistribution(latency_ns),
            "       Value     Percentile TotalCount 1/(1-Percentile)\n\n"
            "       1.049 0.000000000000          3           1.00\n"
            "       1.049 0.100000000000          3           1.11\n"
            "       1.049 0.200000000000          3           1.25\n"
            "       1.049 0.300000000000          3           1.43\n"
            "       1.049 0.400000000000          3           1.67\n"
            "       1.049 0.500000000000          3           2.00\n"
            "       1.049 0.550000000000          3           2.22\n"
            "       1.049 0.600000000000          3           2.50\n"
            "       1.049 0.650000000000          3           2.86\n"
            "       1.049 0.700000000000          3           3.33\n"
            "       1.049 0.750000000000          3           4.00\n"
            "       5.000 0.775000000000          4           4.44\n"
            "       5.000 1.000000000000          4\n"
            "#[Mean    =        2.036, StdDeviation   =        1.711]\n"
            "#[Max     =        5.000, Total count    =            4]\n"
            "#[Buckets =           58, SubBuckets     =          128]\n");
}

TEST(QuorumFiles, AreReadAgainOrRefusedWithTheCause) {
  const QuorumRun run{.steps = StepsOf({.capacity = 300}), .steady = {.seconds = 1}};
  nlohmann::ordered_json json = QuorumJson(run, {});
  EXPECT_EQ(ParseQuorumJson(json.dump()).value(), json);
  EXPECT_EQ(ParseQuorumJson("\xEF\xBB\xBF" + json.dump(2) + "\r\n").value(), json);
  const auto refusal = [](const std::string& text) {
    return std::string(ParseQuorumJson(text).status().message());
  };
  EXPECT_THAT(refusal("\xFF\xFE{"), HasSubstr("UTF-16"));
  for (const char* other : {"", "[]", "<!doctype html>", R"({"bench": "log"})"}) {
    EXPECT_THAT(refusal(other), HasSubstr("not the report.json")) << other;
  }
  json["steps"][1]["latency"]["p99_ms"] = "fast";
  EXPECT_THAT(refusal(json.dump()), HasSubstr("wrong type"));
}

TEST(QuorumSteps, HaveASecondOfCommitsInFlight) {
  EXPECT_EQ(LoadAtRate({.clients = 0}, 20).clients, 256);
  EXPECT_EQ(LoadAtRate({.clients = 0}, 16000).clients, 16000);
  EXPECT_EQ(LoadAtRate({.clients = 0}, 16000).streams, 4);
  EXPECT_EQ(LoadAtRate({.clients = 8}, 16000).clients, 8);
}

TEST(QuorumFiles, NameTheirConditionsAndAllFailures) {
  QuorumRun run{
      .steps = StepsOf({.capacity = 300}), .errors = 2, .unanswered = 3, .file_system = "xfs"};
  EXPECT_THAT(QuorumText(run),
              HasSubstr("\n5 commits failed\n3 of them got no answer in time\nfile system: xfs\n"));
  EXPECT_THAT(QuorumWarnings(run), ElementsAre());
  run.file_system = "tmpfs";
  run.steps.loads[1].sent_late = 251;
  EXPECT_THAT(QuorumWarnings(run), ElementsAre(HasSubstr("tmpfs"), HasSubstr("late at 500/s, so")));
}

TEST(QuorumFiles, OfAnEarlierReleaseAreRead) {
  QuorumRun run{.steady = {.seconds = 1}};
  run.steady.latency_ns.Record(1000, 10'000);
  nlohmann::ordered_json json = QuorumJson(run, {});
  for (const char* key : {"file_system", "warnings", "errors", "unanswered", "p50_bound_ms"})
    json.erase(key);
  for (const char* key : {"unanswered", "sent_late", "clients"}) json["steady"].erase(key);
  EXPECT_TRUE(ParseQuorumJson(json.dump()).ok());
}

TEST(DiskFloor, NamesTheFileSystem) {
  EXPECT_EQ(FileSystemOf("/proc"), "proc");
  EXPECT_EQ(FileSystemOf("/proc/self"), "proc");
  EXPECT_EQ(FileSystemOf("/nonexistent"), "");
}

TEST(DiskFloor, MeasuresOrNamesTheFolder) {
  const auto floor = MeasureDiskFloor(::testing::TempDir(), 256, absl::ZeroDuration());
  ASSERT_TRUE(floor.ok()) << floor.status();
  EXPECT_EQ(floor->count(), 1);
  EXPECT_THAT(MeasureDiskFloor("/nonexistent", 256, absl::Seconds(1)).status().ToString(),
              HasSubstr("/nonexistent"));
}

}  // namespace
}  // namespace sextant::cli
