// The drawing, held against whole outputs.
#include "status/draw.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "status/local_nodes.h"

namespace sextant::cli {
namespace {

v1::ComputeStatus OpenWriter(int pgs, int streaming) {
  v1::ComputeStatus status;
  status.set_node("writer");
  status.set_phase("open");
  status.set_volume(0xab);
  status.set_epoch(2);
  status.set_vdl(120);
  status.set_vcl(121);
  status.set_head(123);
  status.set_page_bytes(4096);
  status.set_segment_bytes(64 << 20);
  status.set_commits(40);
  if (streaming < 4) status.mutable_blocked_pg();
  for (int pg = 0; pg < pgs; ++pg) {
    v1::PgProgress* progress = status.add_pgs();
    progress->set_pg(pg);
    progress->set_last_lsn(123);
    for (int slot = 0; slot < 6; ++slot) {
      v1::MemberProgress* member = progress->add_members();
      const std::string zone = "az" + std::to_string(slot / 2 + 1);
      member->set_zone(zone);
      member->set_node(zone + (slot % 2 == 0 ? "-a" : "-b"));
      member->set_state(slot < streaming ? "streaming" : "down");
      member->set_scl(slot < streaming ? 123 : 100 + pg);
      member->set_lag_records(123 - member->scl());
    }
  }
  return status;
}

TEST(DrawTest, AChangeUnderWay) {
  v1::ComputeStatus status = OpenWriter(1, 6);
  v1::ChangeProgress* change = status.mutable_pgs(0)->add_changes();
  change->set_from("az3-b");
  change->set_to("az3-a");
  change->set_scl(100);
  change->set_target(123);
  admin::ClusterStatus cluster = admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", status}});
  ASSERT_EQ(cluster.changes.size(), 1u);
  cluster.changes[0].rebuilt_percent = 41;
  cluster.changes[0].copied_bytes = 12 << 20;
  EXPECT_NE(
      DrawCluster(cluster, {})
          .find("change   pg 0  az3-b -> az3-a: SCL 100 of 123, pages copied 41 % (12 MiB)\n"),
      std::string::npos);
  const auto json = admin::ClusterJson(cluster);
  EXPECT_EQ(json["changes"][0]["rebuilt_percent"], 41);
}

TEST(DrawTest, OnlyLogThatCouldBeCollectedGivesAWarning) {
  admin::ClusterStatus cluster =
      admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", OpenWriter(1, 6)}});
  v1::SegmentStatus& log = cluster.nodes[0].segments[0].status;
  log.set_log_start(23);
  log.set_scl(123);
  log.set_log_bytes(1000 << 20);
  log.set_pgmrpl(30);
  EXPECT_EQ(DrawCluster(cluster, {}).find("collection"), std::string::npos) << "a read holds it";
  log.set_pgmrpl(98);
  EXPECT_NE(DrawCluster(cluster, {}).find("log collection is behind (az1-a 686 MiB)"),
            std::string::npos);
  cluster.nodes[5].segments[0].scl = 25;
  EXPECT_EQ(DrawCluster(cluster, {}).find("collection"), std::string::npos) << "a member needs it";
}

TEST(DrawTest, ThreeZonesSideBySide) {
  const admin::ClusterStatus cluster =
      admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", OpenWriter(1, 5)}});
  EXPECT_EQ(DrawCluster(cluster, {}),
            "volume   00000000000000ab  epoch 2  VDL 120  VCL 121  head 123\n"
            "         1 protection group of 64MiB, pages of 4KiB\n"
            "+ az1 -------------------+ + az2 -------------------+ + az3 -------------------+\n"
            "| az1-a                  | | az2-a                  | | az3-a                  |\n"
            "|   streaming            | |   streaming            | |   streaming            |\n"
            "|   SCL 123  lag 0       | |   SCL 123  lag 0       | |   SCL 123  lag 0       |\n"
            "| az1-b                  | | az2-b                  | | az3-b                  |\n"
            "|   streaming            | |   streaming            | |   down                 |\n"
            "|   SCL 123  lag 0       | |   SCL 123  lag 0       | |   SCL 100  lag 23      |\n"
            "+------------------------+ +------------------------+ +------------------------+\n"
            "writer   open  127.0.0.1:9  commits 40  waiting 0\n"
            "quorum   5 of 6 segments streaming (a commit needs 4)\n");
}

TEST(DrawTest, ManyProtectionGroupsAreSummed) {
  const admin::ClusterStatus cluster =
      admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", OpenWriter(3, 4)}});
  const std::string text = DrawCluster(cluster, {.color = false, .utf8 = false, .width = 40});
  EXPECT_NE(text.find("+ az3 DOWN --------------+\n"
                      "| az3-a                  |\n"
                      "|   3/3 PGs down         |\n"
                      "|   SCL min 100          |\n"
                      "|   lag max 23 (pg 0)    |\n"
                      "| az3-b                  |\n"),
            std::string::npos)
      << text;
}

TEST(DrawTest, TheHeadlineNamesADeadZoneAndTheMargin) {
  const auto headline = [](int streaming) {
    const std::string text =
        DrawCluster(admin::MakeClusterStatus({}, {}, {{"a:1", OpenWriter(1, streaming)}}), {});
    return text.substr(0, text.find("volume   "));
  };
  EXPECT_EQ(headline(6), "");
  EXPECT_EQ(headline(5), "");
  EXPECT_EQ(headline(4), "alert    zone az3 is down; one more loss stops commits\n");
  EXPECT_EQ(headline(3), "alert    zone az3 is down; too few copies for commits\n");
}

TEST(DrawTest, TheHeadlineFollowsTheVerdictOfEveryWriter) {
  const auto headline = [](const std::vector<admin::ComputeNodeAnswer>& nodes) {
    const std::string text = DrawCluster(admin::MakeClusterStatus({}, {}, nodes), {});
    return text.substr(0, text.find('\n'));
  };
  v1::ComputeStatus halted = OpenWriter(1, 4), blocked = OpenWriter(1, 6), next = blocked;
  halted.set_halt("az3-a is ahead");
  EXPECT_EQ(headline({{"a:1", halted}}),
            "alert    zone az3 is down; copies are ahead of the volume, which stops commits");
  blocked.set_phase("blocked");
  blocked.set_detail("its timer has stopped");
  EXPECT_EQ(headline({{"a:1", blocked}}), "alert    writer cannot commit: its timer has stopped");
  next.set_node("reader-1");
  next.set_epoch(3);
  EXPECT_EQ(headline({{"a:1", blocked}, {"b:1", next}}),
            "alert    writer cannot commit: it still leads epoch 2");
}

TEST(DrawTest, FullDisksNeedSpaceAndNoRepair) {
  const auto draw = [](int reachable, int full) {
    v1::ComputeStatus status = OpenWriter(1, reachable);
    status.set_role("writer");
    for (int slot = 0; slot < full; ++slot) {
      status.mutable_pgs(0)->mutable_members(slot)->set_state("no-space");
    }
    return DrawCluster(admin::MakeClusterStatus({}, {}, {{"a:1", status}}), {.width = 200});
  };
  const std::string full = draw(6, 3);
  EXPECT_TRUE(full.starts_with("alert    disks are full, so the database cannot grow\n")) << full;
  EXPECT_NE(full.find("the disks of az1-a, az1-b, az2-a are full: enlarge them"),
            std::string::npos);
  EXPECT_EQ(full.find("volume repair"), std::string::npos);
  EXPECT_NE(draw(6, 1).find("the disks of az1-a are full"), std::string::npos);
  EXPECT_NE(draw(3, 1).find("volume repair"), std::string::npos);
}

TEST(DrawTest, NoQuorumIsShownWithoutMembers) {
  const std::string text =
      DrawCluster(admin::MakeClusterStatus({}, {}, {{"a:1", OpenWriter(0, 0)}}), {});
  EXPECT_EQ(text.find("quorum"), std::string::npos) << text;
}

TEST(DrawTest, TextOfClientsAndNodesIsEscaped) {
  const auto draw = [](const std::string& text) {
    v1::ComputeStatus status = OpenWriter(1, 6);
    status.set_node(text);
    status.set_detail(text);
    status.set_exposure(text);
    status.mutable_archive()->set_trouble(text);
    status.mutable_pgs(0)->mutable_members(0)->set_node(text);
    status.mutable_pgs(0)->mutable_members(0)->set_zone(text + std::string(40, 'z'));
    v1::ReadHold* hold = status.add_read_holds();
    hold->set_seconds(10);
    hold->set_client(text);
    hold->set_statement("SELECT \x1b[2J");
    return DrawCluster(admin::MakeClusterStatus({}, {}, {{"a:1", status}}), {});
  };
  const std::string text = draw("\x1b]0;x\a\r\n\xc2\x9b");
  EXPECT_EQ(text, draw("\\x1b]0;x\\x07\\r\\n\\u009b"));
  EXPECT_NE(text.find("idle after SELECT \\x1b[2J\n"), std::string::npos) << text;
}

TEST(DrawTest, ColoursOnlyWhenAsked) {
  const admin::ClusterStatus cluster =
      admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", OpenWriter(1, 6)}});
  EXPECT_EQ(DrawCluster(cluster, {}).find('\x1b'), std::string::npos);
  EXPECT_NE(DrawCluster(cluster, {.color = true}).find("\x1b[32m  streaming\x1b[0m"),
            std::string::npos);
}

TEST(ClusterStatusTest, WithoutAWriterTheSegmentsSpeakForThemselves) {
  const ClusterState state = NewClusterState({});
  std::vector<admin::StorageAnswer> answers;
  for (int i = 0; i < 6; ++i) {
    if (i == 5) {
      answers.push_back(admin::LateError("127.0.0.1:1"));
      continue;
    }
    v1::NodeStatus node;
    v1::SegmentStatus* segment = node.add_segments();
    segment->mutable_segment()->set_volume(7);
    segment->mutable_descriptor_()->mutable_geometry()->set_page_bytes(4096);
    segment->mutable_descriptor_()->mutable_geometry()->set_pages_per_pg(16);
    segment->set_scl(i == 0 ? 90 : 100);
    segment->set_known_vdl(95);
    segment->set_epoch(3);
    answers.push_back(node);
  }
  const admin::ClusterStatus cluster = admin::MakeClusterStatus(
      LocalNodes(state), answers, {{"127.0.0.1:1", absl::UnavailableError("refused")}});
  ASSERT_TRUE(cluster.volume.has_value());
  EXPECT_EQ(cluster.volume->vdl, 95u);
  EXPECT_EQ(cluster.volume->segment_bytes, 65536u);
  EXPECT_FALSE(cluster.volume->is_from_writer);
  EXPECT_EQ(cluster.nodes[0].segments[0].lag, 10u);
  EXPECT_EQ(cluster.nodes[0].segments[0].state, "idle");
  EXPECT_FALSE(cluster.nodes[5].answers);
  EXPECT_EQ(cluster.nodes[5].error, "does not answer");
  EXPECT_EQ(cluster.writer.error, "unreachable");
  EXPECT_EQ(cluster.streaming_members, std::nullopt);
}

TEST(ClusterStatusTest, NothingIsKnownOfASegmentThatTheWriterNeverHeard) {
  v1::ComputeStatus status = OpenWriter(1, 5);
  v1::MemberProgress* away = status.mutable_pgs(0)->mutable_members(5);
  away->set_scl(0);
  away->set_lag_records(123);
  const admin::ClusterStatus cluster = admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", status}});
  EXPECT_EQ(cluster.nodes[5].segments[0].lag, std::nullopt);
  EXPECT_NE(DrawCluster(cluster, {}).find("SCL ?"), std::string::npos);
}

// The writer goes on calling it a member that streams, for some seconds.
TEST(ClusterStatusTest, ANodeThatDoesNotAnswerIsNotCounted) {
  std::vector<admin::StorageAnswer> answers(6, v1::NodeStatus());
  answers[5] = admin::LateError("127.0.0.1:1");
  const admin::ClusterStatus cluster = admin::MakeClusterStatus(
      LocalNodes(NewClusterState({})), answers, {{"127.0.0.1:9", OpenWriter(1, 6)}});
  EXPECT_EQ(cluster.streaming_members, 5);
  EXPECT_EQ(cluster.nodes[5].segments[0].state, "down");
  EXPECT_EQ(cluster.nodes[4].segments[0].state, "streaming");
}

TEST(ClusterStatusTest, JsonHoldsEverySegment) {
  const admin::ClusterStatus cluster =
      admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", OpenWriter(2, 6)}});
  const auto json = admin::ClusterJson(cluster);
  EXPECT_EQ(json["volume"]["vdl"], 120);
  EXPECT_EQ(json["nodes"].size(), 6u);
  EXPECT_EQ(json["nodes"][3]["segments"].size(), 2u);
  EXPECT_EQ(json["nodes"][3]["segments"][1]["scl"], 123);
  EXPECT_EQ(json["streaming_members"], 6);
}

v1::ComputeStatus Following(const std::string& name) {
  v1::ComputeStatus status;
  status.set_node(name);
  status.set_role("reader");
  status.set_phase("following");
  status.set_epoch(2);
  status.mutable_reader()->set_is_connected(true);
  status.mutable_reader()->set_published(119);
  return status;
}

TEST(DrawTest, RepairsNameTheirSourcesAndReadersTheirPages) {
  v1::ComputeStatus writer = OpenWriter(1, 6), reader = Following("reader-1");
  writer.mutable_pgs(0)->mutable_members(0)->set_resent_bytes(2048);
  v1::ReaderProgress::Pages* const pages = reader.mutable_reader()->mutable_pages();
  pages->set_pushed_changes(9);
  pages->set_updated(4);
  pages->set_fetched(2);
  admin::ClusterStatus cluster =
      admin::MakeClusterStatus({}, {}, {{"a:1", writer}, {"b:1", reader}});
  v1::RepairSources* const peers = cluster.nodes[0].segments[0].status.mutable_repaired();
  (*peers->mutable_log_bytes())["az3-b"] = 300;
  peers->set_page_bytes(8192);
  const std::string text = DrawCluster(cluster, {});
  EXPECT_NE(text.find("\nrepair   az1-a got 2 KiB from the writer, 300 B by gossip from the log of "
                      "az3-b, 8 KiB of pages copied from peers\nreader-1 "),
            std::string::npos)
      << text;
  EXPECT_NE(text.find("writer: 9; cached pages: 4 updated, 0 invalidated, 2 fetched"),
            std::string::npos);
  const nlohmann::ordered_json json = admin::ClusterJson(cluster);
  EXPECT_EQ(json["nodes"][0]["repair"].dump(),
            R"({"writer_bytes":2048,"log_bytes":{"az3-b":300},"page_bytes":8192})");
  EXPECT_TRUE(json["nodes"][1]["repair"].is_null());
  EXPECT_EQ(json["readers"][0]["pages"]["updated"], 4);
}

TEST(DrawTest, TheWriterIsWhoSaysSoAndTheOthersRead) {
  v1::ComputeStatus reader = Following("writer");  // it was, once
  v1::ComputeStatus promoted = OpenWriter(1, 6);
  promoted.set_node("reader-1");
  promoted.set_role("writer");
  v1::ComputeStatus lagging = Following("reader-2");
  lagging.mutable_reader()->set_lag_p50_ms(0.42);
  lagging.mutable_reader()->set_lag_p99_ms(3.1);
  const admin::ClusterStatus cluster =
      admin::MakeClusterStatus({}, {}, {{"a:1", reader}, {"b:1", promoted}, {"c:1", lagging}});
  const std::string text = DrawCluster(cluster, {});
  EXPECT_NE(text.find("reader-1 open  b:1  writer  commits 40"), std::string::npos) << text;
  EXPECT_NE(text.find("writer   following  a:1  VDL 119  no commits lately\n"), std::string::npos)
      << text;
  EXPECT_NE(text.find("reader-2 following  c:1  VDL 119  lag 0.4 ms, p99 3.1 ms\n"),
            std::string::npos)
      << text;
  const auto json = admin::ClusterJson(cluster);
  EXPECT_EQ(json["writer"]["name"], "reader-1");
  EXPECT_TRUE(json["readers"][0]["lag_p50_ms"].is_null());
  EXPECT_EQ(json["readers"][1]["lag_p99_ms"], 3.1);
}

TEST(DrawTest, AnExposedNodeIsShown) {
  v1::ComputeStatus status = OpenWriter(1, 5);
  EXPECT_EQ(
      DrawCluster(admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", status}}), {}).find("warning"),
      std::string::npos);
  status.set_exposure("anybody may come in");
  const admin::ClusterStatus cluster = admin::MakeClusterStatus({}, {}, {{"127.0.0.1:9", status}});
  EXPECT_NE(DrawCluster(cluster, {}).find("warning  writer: anybody may come in"),
            std::string::npos);
}

TEST(DrawTest, DifferentTimeZonesAreShown) {
  v1::ComputeStatus writer = OpenWriter(1, 5), reader = Following("reader-1");
  const auto draw = [&] {
    return DrawCluster(admin::MakeClusterStatus({}, {}, {{"a:1", writer}, {"b:1", reader}}), {});
  };
  reader.set_utc_offset("+0100");  // the writer is of an earlier release
  EXPECT_EQ(draw().find("time zones"), std::string::npos);
  writer.set_utc_offset("+0100");
  EXPECT_EQ(draw().find("time zones"), std::string::npos);
  writer.set_utc_offset("+0000");
  EXPECT_NE(draw().find("time zones differ (writer +0000, reader-1 +0100)"), std::string::npos);
}

TEST(DrawTest, AWrongClockIsNamedAndASlowAnswerIsNone) {
  std::vector<admin::ComputeNodeAnswer> answers = {
      {"a:1", OpenWriter(1, 5)}, {"b:1", Following("reader-1")}, {"c:1", Following("reader-2")}};
  const auto tell = [&](size_t node, int64_t time_ms, int64_t answered_ms) {
    v1::ClockReading* const clock = answers[node].status->mutable_clock();
    clock->set_asked_us(100'000'000);
    clock->set_time_us(clock->asked_us() + 1000 * time_ms);
    clock->set_answered_us(clock->asked_us() + 1000 * answered_ms);
    return DrawCluster(admin::MakeClusterStatus({}, {}, answers), {});
  };
  EXPECT_EQ(tell(0, 1, 2).find("clocks"), std::string::npos);
  tell(1, 1, 2);
  const std::string slow = tell(2, 2900, 3000);
  EXPECT_NE(slow.find("clocks   skew 0.0 ms, measured to 3000.0 ms"), std::string::npos);
  EXPECT_EQ(slow.find("warning"), std::string::npos);
  const std::string wrong = tell(2, -60'000, 2);
  EXPECT_NE(wrong.find("clocks   skew 59999.0 ms"), std::string::npos);
  EXPECT_NE(wrong.find("warning  the clock of reader-2 is 1m behind"), std::string::npos);
}

TEST(DrawTest, WhoWouldLeadNextIsNamed) {
  const auto reader = [](const std::string& name, uint32_t priority, const std::string& obstacle) {
    v1::ComputeStatus status = Following(name);
    v1::FailoverProgress* failover = status.mutable_reader()->mutable_failover();
    failover->set_may_lead(true);
    failover->set_priority(priority);
    failover->set_obstacle(obstacle);
    return status;
  };
  v1::ComputeStatus first = reader("reader-1", 1, ""), second = reader("reader-2", 0, "");
  const v1::ComputeStatus stuck = reader("reader-3", 0, "3 segments answer");
  const auto draw = [&] {
    return DrawCluster(
        admin::MakeClusterStatus({}, {}, {{"a:1", first}, {"b:1", second}, {"c:1", stuck}}), {});
  };
  EXPECT_NE(draw().find("\nnext     reader-2 takes over when the writer is gone\n"),
            std::string::npos)
      << draw();
  second.mutable_reader()->mutable_failover()->set_may_lead(false);
  EXPECT_NE(draw().find("\nnext     reader-1 takes"), std::string::npos) << draw();
  first.mutable_reader()->clear_failover();  // of an older release
  EXPECT_NE(draw().find("nobody takes over when the writer is gone: 3 segments answer\n"),
            std::string::npos)
      << draw();
}

TEST(DrawTest, AWriterThatDoesNotKnowYetIsTold) {
  v1::ComputeStatus old = OpenWriter(1, 6);
  old.set_node("writer");
  old.set_role("writer");
  old.set_epoch(2);
  v1::ComputeStatus promoted = old;
  promoted.set_node("reader-1");
  promoted.set_epoch(3);
  const std::string text =
      DrawCluster(admin::MakeClusterStatus({}, {}, {{"a:1", old}, {"b:1", promoted}}), {});
  EXPECT_NE(text.find("reader-1 open  b:1  writer"), std::string::npos) << text;
  EXPECT_NE(text.find("writer   open  a:1  writer of epoch 2\n"), std::string::npos) << text;
}

TEST(DrawTest, AClusterWithoutAWriter) {
  v1::ComputeStatus alone = Following("reader-1");
  alone.set_phase("cut-off");
  alone.mutable_reader()->set_is_connected(false);
  EXPECT_NE(DrawCluster(admin::MakeClusterStatus({}, {}, {{"b:1", alone}}), {})
                .find("writer   none: `sextant promote NODE` makes one of these the writer\n"
                      "reader-1 cut-off  b:1  VDL 119  lag unknown\n"),
            std::string::npos);
  // Who does not answer must have been it.
  const admin::ClusterStatus cluster = admin::MakeClusterStatus(
      {}, {}, {{"a:1", absl::UnavailableError("a:1: refused")}, {"b:1", alone}});
  EXPECT_EQ(cluster.writer.address, "a:1");
  EXPECT_TRUE(
      DrawCluster(cluster, {}).starts_with("alert    no node that answers accepts commits\n"));
  EXPECT_FALSE(cluster.writer.answers);
  EXPECT_EQ(cluster.readers.size(), 1u);
}

TEST(DrawTest, WhoKeepsTheLogIsNamed) {
  v1::ComputeStatus writer = OpenWriter(1, 6);
  const auto add = [](v1::ComputeStatus* status, const char* client, double seconds,
                      const std::string& statement) {
    v1::ReadHold* hold = status->add_read_holds();
    hold->set_client(client);
    hold->set_statement(statement);
    hold->set_seconds(seconds);
    hold->set_read_point(static_cast<uint64_t>(1000 - seconds));
    hold->set_held_bytes(341 << 20);
    return hold;
  };
  add(&writer, "127.0.0.1:7", 0.2, "SELECT 1");
  v1::ComputeStatus reader = Following("reader-1");
  add(&reader, "127.0.0.1:8", 612.5, "SELECT sum(a)\nFROM t")->set_is_running(true);
  add(&reader, "127.0.0.1:9", 8, std::string(58, 'x') + "\xc3\xa9\xc3\xa9");
  for (const char* name : {"reader-1", "reader-2"}) {
    v1::FollowerProgress* follower = writer.add_followers();
    follower->set_node(name);
    follower->set_read_point(900);
    follower->set_held_seconds(20);
    follower->set_held_bytes(2 << 20);
  }
  const admin::ClusterStatus cluster = admin::MakeClusterStatus(
      {}, {}, {{"a:1", writer}, {"b:1", reader}, {"c:1", absl::UnavailableError("c:1: refused")}});
  const std::string text = DrawCluster(cluster, {});
  EXPECT_EQ(text.substr(text.find("log held")),
            "log held for 10m12s, 341 MiB  by reader-1, client 127.0.0.1:8, runs SELECT sum(a) "
            "FROM t\n"
            "log held for 20s, 2 MiB  by reader-2\n"
            "log held for 8s, 341 MiB  by reader-1, client 127.0.0.1:9, idle after " +
                std::string(58, 'x') + "\xc3\xa9...\n");
  const auto json = admin::ClusterJson(cluster);
  ASSERT_EQ(json["read_holds"].size(), 4u);
  EXPECT_EQ(json["read_holds"][0]["client"], "127.0.0.1:8");
  EXPECT_EQ(json["read_holds"][0]["held_bytes"], 341 << 20);
  EXPECT_EQ(json["read_holds"][3]["node"], "writer");
}

v1::ComputeStatus Source(const std::string& name, uint64_t tenure) {
  v1::ComputeStatus status;
  status.set_node(name);
  status.set_role("binlog-source");
  status.set_phase("open");
  status.set_detail("replication semi-sync, 1 followers");
  status.set_epoch(tenure);
  status.set_head(70);
  status.set_vcl(69);
  status.set_vdl(68);
  status.set_commits(40);
  status.set_waits(2);
  return status;
}
v1::ComputeStatus BinlogReplica(const std::string& name) {
  v1::ComputeStatus status = Following(name);
  status.set_role("binlog-replica");
  status.mutable_reader()->set_published(67);
  return status;
}

TEST(DrawTest, ABinlogClusterSpeaksOfSourceAndReplicas) {
  v1::ComputeStatus lagging = BinlogReplica("replica-1");
  lagging.mutable_reader()->set_lag_ms(3.14);
  v1::ComputeStatus waiting = BinlogReplica("replica-2");
  waiting.set_phase("cut-off");
  waiting.set_detail(
      "waits for replica-1 to lead as tenure 4: bring it back, or promote another replica");
  waiting.mutable_reader()->set_is_connected(false);
  const admin::ClusterStatus cluster = admin::MakeClusterStatus(
      {}, {}, {{"a:1", Source("source", 3)}, {"b:1", lagging}, {"c:1", waiting}});
  EXPECT_EQ(DrawCluster(cluster, {}),
            "binlog   tenure 3  transactions 70  synced 69  answered 68\n"
            "source   open  a:1  binlog-source  commits 40  waiting 2\n"
            "         replication semi-sync, 1 followers\n"
            "replica-1 following  b:1  applied 67  lag 3.1 ms\n"
            "replica-2 cut-off  c:1  applied 67  lag unknown\n"
            "         waits for replica-1 to lead as tenure 4: bring it back, or promote another "
            "replica\n");
}

TEST(DrawTest, ABinlogClusterWithoutASource) {
  EXPECT_EQ(
      DrawCluster(admin::MakeClusterStatus({}, {}, {{"b:1", BinlogReplica("replica-1")}}), {}),
      "alert    no node that answers accepts commits\n"
      "binlog   no source answers\n"
      "source   none: `sextant promote` makes the most up-to-date replica the source\n"
      "replica-1 following  b:1  applied 67  no commits lately\n");
  // Who does not answer must have been it.
  const std::string text = DrawCluster(
      admin::MakeClusterStatus(
          {}, {},
          {{"a:1", absl::UnavailableError("a:1: refused")}, {"b:1", BinlogReplica("replica-1")}}),
      {});
  EXPECT_NE(text.find("binlog   no source answers\nsource   "), std::string::npos) << text;
  EXPECT_EQ(text.find("writer"), std::string::npos) << text;
  EXPECT_EQ(text.find("volume"), std::string::npos) << text;
}

TEST(DrawTest, AnOldSourceThatDoesNotKnowYetIsTold) {
  const std::string text =
      DrawCluster(admin::MakeClusterStatus(
                      {}, {}, {{"a:1", Source("source", 2)}, {"b:1", Source("replica-1", 3)}}),
                  {});
  EXPECT_NE(text.find("binlog   tenure 3  "), std::string::npos) << text;
  EXPECT_NE(text.find("replica-1 open  b:1  binlog-source"), std::string::npos) << text;
  EXPECT_NE(text.find("source   open  a:1  source of tenure 2\n"), std::string::npos) << text;
}

TEST(DrawTest, AFencedWriterIsNotTheWriterAgain) {
  v1::ComputeStatus fenced = OpenWriter(1, 6);
  fenced.set_role("writer");
  fenced.set_phase("fenced");
  v1::ComputeStatus recovering = OpenWriter(0, 0);
  recovering.set_role("writer");
  recovering.set_phase("recovering");
  recovering.set_epoch(0);
  EXPECT_EQ(admin::FindWriter({{"a:1", fenced}, {"b:1", recovering}}), 1u);
  EXPECT_EQ(admin::FindWriter({{"a:1", absl::UnavailableError("")}, {"b:1", Following("b")}}), 1u);
}

}  // namespace
}  // namespace sextant::cli
