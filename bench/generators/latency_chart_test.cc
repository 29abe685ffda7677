// The chart shows only what was measured between two statuses, on one axis.
#include "bench/generators/latency_chart.h"

#include <map>

#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::cli {
namespace {

void AddTimes(const std::string& node, const std::map<uint64_t, uint64_t>& counts,
              v1::ComputeStatus* status) {
  v1::AckTimes* times = status->add_ack_times();
  times->set_node(node);
  for (const auto& [us, count] : counts) {
    times->add_upper_us(us);
    times->add_counts(count);
  }
}

TEST(LatencyChart, CountsOnlyTheBatchesBetweenTwoStatuses) {
  v1::ComputeStatus before, after;
  AddTimes("", {{10, 1000}}, &before);
  AddTimes("az1-a", {{10, 1000}}, &before);
  AddTimes("", {{10, 1001}, {100, 9}}, &after);
  AddTimes("az1-a", {{10, 1000}}, &after);
  const std::vector<LatencyRow> rows = AckTimesBetween(before, after);
  ASSERT_EQ(rows.size(), 1u) << "az1-a has acknowledged nothing meanwhile";
  EXPECT_EQ(rows[0].name, "4 of 6");
  EXPECT_EQ(rows[0].micros.count(), 10u);
  EXPECT_EQ(rows[0].micros.Percentile(0.5), 100u);

  after.set_epoch(2);
  EXPECT_TRUE(AckTimesBetween(before, after).empty());
}

TEST(LatencyChart, PutsTheRowsOnOneLogarithmicAxis) {
  std::vector<LatencyRow> rows = {{.name = "near"}, {.name = "far"}};
  rows[0].micros.Record(1, 80);
  rows[0].micros.Record(10, 40);
  rows[1].micros.Record(100, 5);
  const std::vector<std::string> lines = absl::StrSplit(DrawLatencies(rows), '\n');
  EXPECT_THAT(lines, ::testing::ElementsAre(
                         "in us            p50     p99  1" + std::string(22, ' ') + "10" +
                             std::string(20, ' ') + "100",
                         "near               1      10  █" + std::string(23, ' ') + "▄",
                         "far              100       -  " + std::string(47, ' ') + "█", ""));
}

}  // namespace
}  // namespace sextant::cli
