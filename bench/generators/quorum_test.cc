// The steps of `sextant bench report`, its marks, and its files.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "bench/generators/disk_floor.h"
#include "bench/generators/quorum_report.h"

namespace sextant::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::vector<BenchReport> StepsOfClusterWith(double capacity) {
  std::vector<BenchReport> steps;
  while (const std::optional<double> rate = NextRateOf(steps)) {
    steps.push_back({.options = {.rate = *rate},
                     .seconds = 1,
                     .commits = static_cast<uint64_t>(std::min(*rate, capacity))});
  }
  return steps;
}

std::vector<double> RatesOf(const std::vector<BenchReport>& steps) {
  std::vector<double> rates;
  for (const BenchReport& step : steps) rates.push_back(step.options.rate);
  return rates;
}

TEST(QuorumSteps, RiseUntilTheClusterIsBehindAndHoldALowerOne) {
  const std::vector<BenchReport> steps = StepsOfClusterWith(3300);
  EXPECT_THAT(RatesOf(steps), ElementsAre(250, 500, 1000, 2000, 4000, 3000));
  EXPECT_EQ(HighestRateOf(steps), 3000);
  EXPECT_EQ(HoldRateOf(steps), 1000);
  EXPECT_EQ(HighestRateOf(StepsOfClusterWith(2500)), 2000);
}

TEST(QuorumSteps, HoldAShareOfWhatAVerySlowClusterCommits) {
  const std::vector<BenchReport> steps = StepsOfClusterWith(100);
  EXPECT_THAT(RatesOf(steps), ElementsAre(250));
  EXPECT_EQ(HighestRateOf(steps), 0);
  EXPECT_EQ(HoldRateOf(steps), 40);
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

TEST(QuorumMarks, OnlyCollectionBeforeTheMeasurementMakesASteadyState) {
  QuorumRun run{.steady = {.options = {.warmup_seconds = 8}},
                .marks = {{report::Mark::kFault, 1, 2}, {report::Mark::kCollection, 9, 10}}};
  EXPECT_FALSE(run.IsCollecting());
  run.marks.push_back({report::Mark::kCollection, 4, 5});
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
  const QuorumRun run{.steps = StepsOfClusterWith(300), .steady = {.seconds = 1}};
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
      .steps = StepsOfClusterWith(300), .errors = 2, .unanswered = 3, .file_system = "xfs"};
  EXPECT_THAT(QuorumText(run),
              HasSubstr("\n5 commits failed\n3 of them got no answer in time\nfile system: xfs\n"));
  EXPECT_THAT(QuorumWarnings(run), ElementsAre());
  run.file_system = "tmpfs";
  run.steps[1].latency_ns.Record(1, 500);
  run.steps[1].sent_late = 251;
  EXPECT_THAT(QuorumWarnings(run), ElementsAre(HasSubstr("tmpfs"), HasSubstr("late at 500/s, so")));
}

TEST(QuorumFiles, OfAnEarlierReleaseAreRead) {
  QuorumRun run{.steady = {.seconds = 1}};
  run.steady.latency_ns.Record(1000, 10'000);
  nlohmann::ordered_json json = QuorumJson(run, {});
  for (const char* key : {"file_system", "warnings", "errors", "unanswered"}) json.erase(key);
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
