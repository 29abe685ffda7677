// The controller's report as text and as JSON.
#include "agent/status/placement.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>

namespace sextant::cli {
namespace {

v1::PlacementReport ReportOfARepair() {
  v1::PlacementReport report;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(R"(
      nodes { name: "m1-a" machine: "m1" zone: "a" state: LOST capacity_bytes: 4000000000
              segments: 3 leaving: 3 copysets: 1 reasons: "2 segments wait" }
      nodes { name: "m2-a" machine: "m2" zone: "b" capacity_bytes: 2000000000000
              stored_bytes: 800000000000 segments: 9 }
      nodes { name: "m4-a" machine: "m4" zone: "a" capacity_bytes: 4000000000
              stored_bytes: 400000000 planned_bytes: 2000000000 arriving: 3 }
      groups_by_copies: [0, 0, 0, 0, 1, 2, 6]
      at_risk { database: "main" pg: 7 copies: 4 }
      unobserved: "shop"
      moves { database: "main" pg: 7 from: "m1-a" to: "m4-a" cause: "repair" bytes: 1000000000
              copied_bytes: 400000000 }
      moves_under_way: 2 moves_left: 3 bytes_left: 1600000000 seconds_left: 200
      copysets: 2 max_copysets: 16 troubles: "zone a lacks room")",
                                                            &report));
  return report;
}

TEST(DrawPlacementTest, TheWholeReport) {
  EXPECT_EQ(DrawPlacement(ReportOfARepair()),
            "fleet    3 storage nodes: 2 up, 1 lost\n"
            "use      39 % (745 GiB of 1.82 TiB), by node 10 to 40 %\n"
            "groups   6 with 6 copies, 2 with 5 copies, 1 with 4 copies\n"
            "unknown  the groups of shop: no writer answers\n"
            "moves    3 moves left (1.49 GiB), 2 under way, about 3m20s\n"
            "copysets 2 (limit 16)\n"
            "warning  zone a lacks room\n"
            "\n"
            "zone  nodes         use                         segments\n"
            "a     1 up, 1 lost  10 % (381 MiB of 3.73 GiB)  3\n"
            "b     1 up          40 % (745 GiB of 1.82 TiB)  9\n"
            "\n"
            "node  machine  zone  state  use                         segments  leaving  arriving\n"
            "m1-a  m1       a     lost   unknown                     3         3        0\n"
            "m4-a  m4       a     up     10 % (381 MiB of 3.73 GiB)  0         0        3\n"
            "m2-a  m2       b     up     40 % (745 GiB of 1.82 TiB)  9         0        0\n"
            "\n"
            "at risk  pg  copies\n"
            "main     7   4\n"
            "and 2 more\n"
            "\n"
            "moving  pg  from  to    cause   copied\n"
            "main    7   m1-a  m4-a  repair  40 % of 954 MiB\n"
            "and 1 more\n");
}

TEST(DrawPlacementTest, TheSummaryDoesNotGrowWithTheFleet) {
  v1::PlacementReport report = ReportOfARepair();
  for (int i = 0; i < 300; ++i) {
    *report.add_nodes() = report.nodes(1);
    report.add_unobserved("db");
    report.add_troubles("trouble");
  }
  const std::string text = DrawPlacementSummary(report);
  EXPECT_EQ(std::ranges::count(text, '\n'), 9) << text;
  EXPECT_THAT(text, ::testing::HasSubstr("303 storage nodes: 302 up, 1 lost\n"));
  EXPECT_THAT(text, ::testing::HasSubstr("shop, db, db and 298 more: no writer answers\n"));
  EXPECT_THAT(text, ::testing::EndsWith("298 more: see `sextant fleet status`\n"));
}

TEST(DrawPlacementTest, ANodeHasItsReasonsAndOnlyItsOwnMoves) {
  const v1::PlacementReport report = ReportOfARepair();
  EXPECT_EQ(DrawPlacementNode(report, report.nodes(0)),
            "node     m1-a on m1 in zone a: lost\n"
            "use      unknown\n"
            "segments 3, 3 leaving, 0 arriving\n"
            "copysets 1\n"
            "reason   2 segments wait\n"
            "\n"
            "moving  pg  from  to    cause   copied\n"
            "main    7   m1-a  m4-a  repair  40 % of 954 MiB\n");
  EXPECT_THAT(DrawPlacementNode(report, report.nodes(2)),
              ::testing::HasSubstr("10 % (381 MiB of 3.73 GiB), 1.86 GiB after the moves\n"));
  EXPECT_THAT(DrawPlacementNode(report, report.nodes(1)), ::testing::EndsWith("copysets 0\n"));
}

TEST(DrawPlacementTest, WhatIsNotObservedIsNotShownAsWell) {
  v1::PlacementReport report = ReportOfARepair();
  report.clear_seconds_left();
  EXPECT_EQ(MovesLeftText(report), "3 moves left (1.49 GiB), 2 under way, time unknown");
  EXPECT_TRUE(PlacementJson(report)["seconds_left"].is_null());
  report.set_moves_left(0);
  EXPECT_EQ(MovesLeftText(report), "no moves known");
  report.clear_unobserved();
  EXPECT_EQ(MovesLeftText(report), "no moves left");

  v1::PlacementReport bare;
  bare.add_nodes()->set_name("\x1b[2J");
  bare.add_troubles("\x1b[2J");
  const std::string text = DrawPlacement(bare);
  EXPECT_THAT(text, ::testing::HasSubstr("use      unknown\ngroups   none observed\n"));
  EXPECT_EQ(text.find('\x1b'), std::string::npos);
}

TEST(DrawPlacementTest, TheJsonHasTheSameFigures) {
  const nlohmann::ordered_json json = PlacementJson(ReportOfARepair());
  EXPECT_EQ(json["zones"][0].dump(),
            R"({"name":"a","nodes":{"up":1,"lost":1},"capacity_bytes":4000000000,)"
            R"("stored_bytes":400000000,"segments":3})");
  EXPECT_EQ(json["nodes"][0]["state"], "lost");
  EXPECT_TRUE(json["nodes"][0]["stored_bytes"].is_null());
  EXPECT_EQ(json["nodes"][0]["reasons"].dump(), R"(["2 segments wait"])");
  EXPECT_EQ(json["groups_by_copies"].dump(), "[0,0,0,0,1,2,6]");
  EXPECT_EQ(json["at_risk"].dump(), R"([{"database":"main","pg":7,"copies":4}])");
  EXPECT_EQ(json["moves"][0]["copied_percent"], 40);
  EXPECT_EQ(json["seconds_left"], 200);
}

}  // namespace
}  // namespace sextant::cli
