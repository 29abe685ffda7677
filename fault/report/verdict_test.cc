// The verdict on runs whose right answer is known.
#include "fault/report/verdict.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fault/report/files.h"
#include "fault/report/observed_outages.h"

namespace sextant::fault {
namespace {

// A run of 60 s with a commit every 0.1 s, in which az2 is to fail.
class VerdictTest : public ::testing::Test {
 protected:
  static Nanos At(int seconds) { return seconds * Nanos{1'000'000'000}; }

  VerdictTest() {
    for (Nanos at = kTick; at <= At(60); at += kTick) record_.samples.push_back({at, 1, true});
    for (const ListOp& op : {ListOp::Append(0, 1), ListOp::Append(0, 2), ListOp::Read(0, {1, 2})}) {
      const Nanos at = At(static_cast<int>(record_.lists.size()));
      record_.lists.push_back(
          {.invoked = at, .completed = at + 1, .outcome = Outcome::kCommitted, .ops = {op}});
    }
  }

  // Polls at both times find the nodes down whose names begin with one of `down`.
  void See(int from, int to, const std::vector<std::string>& down, uint64_t epoch = 1) {
    v1::ComputeStatus writer;
    writer.set_epoch(epoch);
    v1::PgProgress* const group = writer.add_pgs();
    for (const std::string node : {"az1-a", "az1-b", "az2-a", "az2-b", "az3-a", "az3-b"}) {
      v1::MemberProgress* const member = group->add_members();
      member->set_zone(node.substr(0, 3));
      const auto names_it = [&](const std::string& name) { return node.starts_with(name); };
      member->set_state(std::ranges::any_of(down, names_it) ? "down" : "streaming");
    }
    for (const int at : {from, to}) outages_.Observe(writer, At(at), At(at));
  }
  void StopCommits(int from, int to) {
    std::erase_if(record_.samples, [&](const Sample& sample) {
      return At(from) < sample.completed && sample.completed <= At(to);
    });
  }
  std::string Verdict() const {
    const RunFacts facts{.max_pause = absl::Seconds(30)};
    Round round{.healed = At(60), .ended = At(60)};
    Evidence evidence = evidence_;
    outages_.AddTo(&evidence, &round);
    CheckRound(record_, evidence, facts.max_pause, &round);
    return VerdictLine(facts, {round});
  }
  void ExpectFailure(const std::string& words) const {
    EXPECT_THAT(Verdict(), ::testing::StartsWith("FAILED: "));
    EXPECT_THAT(Verdict(), ::testing::HasSubstr(words));
  }

  LoadRecord record_;
  Evidence evidence_{.copies = absl::OkStatus(), .last_read = absl::OkStatus()};
  ObservedOutages outages_{"az2"};
};

TEST_F(VerdictTest, ASurvivedOutagePasses) {
  See(5, 15, {"az2"});
  StopCommits(5, 7);
  EXPECT_EQ(Verdict(), "PASSED: 0 commits lost, longest pause 2.10 s (limit 30 s)");
}

TEST_F(VerdictTest, TwoDeadZonesFailAlsoIfNoneWasExpected) {
  StopCommits(5, 15);
  for (const char* expected : {"az2", ""}) {
    outages_ = ObservedOutages(expected);
    See(5, 15, {"az2", "az3"});
    ExpectFailure("the writer lost its write quorum");
  }
}

TEST_F(VerdictTest, ALostQuorumFailsAlthoughCommitsSucceedBetweenTwoPolls) {
  See(5, 6, {"az1", "az3"});
  See(7, 8, {"az2", "az3-a"});
  See(9, 15, {"az2"});
  ExpectFailure("the writer lost its write quorum");
}

TEST_F(VerdictTest, ANewWriterLosesItsQuorumOnlyAfterItHasConnected) {
  See(1, 4, {});
  See(5, 7, {"az2", "az3"}, 2);
  See(8, 15, {"az2"}, 2);
  StopCommits(5, 7);
  EXPECT_THAT(Verdict(), ::testing::StartsWith("PASSED: "));
  See(20, 25, {"az2", "az3"}, 2);
  StopCommits(20, 25);
  ExpectFailure("the writer lost its write quorum");
}

TEST_F(VerdictTest, CommitsBetweenTwoOutagesDoNotCount) {
  See(5, 15, {"az2"});
  See(20, 25, {});
  See(30, 30, {"az2"});
  StopCommits(5, 15);
  ExpectFailure("0 commits succeeded during the outage of az2");
}

TEST_F(VerdictTest, AKillThatDidNotHappenFails) {
  See(5, 15, {"az2-a"});
  See(20, 30, {"az3"});
  ExpectFailure("no outage of az2 was observed, so nothing was tested");
}

TEST_F(VerdictTest, ALoadWithoutAFaultSaysSoAndNeedsCommits) {
  outages_ = ObservedOutages("");
  EXPECT_THAT(Verdict(), ::testing::StartsWith("PASSED as a load only"));
  StopCommits(0, 60);
  ExpectFailure("nothing committed");
}

TEST_F(VerdictTest, WhatWasNotCheckedFails) {
  See(5, 15, {"az2"});
  evidence_ = {.last_read = absl::OkStatus()};
  ExpectFailure("the copies were not checked");
  evidence_ = {.copies = absl::OkStatus()};
  ExpectFailure("commits lost unknown");
  EXPECT_EQ(VerdictLine({}, {}), "FAILED: no round was played");
}

TEST_F(VerdictTest, ALostCommitFailsUnlessAPromotionWasForced) {
  See(5, 15, {"az2"});
  record_.lists.back().ops = {ListOp::Read(0, {1})};
  ExpectFailure("; 1 or more commits lost,");
  record_.cuts = {{.at = At(2)}};
  EXPECT_THAT(Verdict(), ::testing::StartsWith("PASSED: 1 or more commits lost by a forced"));
}

TEST_F(VerdictTest, OnlyAFaultThatStopsCommitsExcusesAPause) {
  See(5, 15, {"az2"});
  StopCommits(20, 60);
  ExpectFailure("nothing committed for 40.0 s");
  evidence_.may_pause = {{"", At(20), At(29)}};
  ExpectFailure("nothing committed for 31.0 s");
  evidence_.may_pause = {{"", At(20), At(30)}};
  EXPECT_THAT(Verdict(), ::testing::StartsWith("PASSED: 0 commits lost, longest pause 40.00 s"));
}

TEST_F(VerdictTest, ACommitThatHadToWaitFails) {
  See(5, 15, {"az2"});
  evidence_.must_wait = {{"the kill", At(20), At(21)}};
  ExpectFailure("10 commits succeeded during the kill");
}

}  // namespace
}  // namespace sextant::fault
