// The rule of liveness: what satisfies it, what breaks it, and that its alerts are those shipped.
#include "fault/history/liveness.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <yaml-cpp/yaml.h>

#include <functional>

#include "common/base/text.h"
#include "fault/history/client_pauses.h"
#include "tests/support/folders.h"

namespace sextant::fault {
namespace {

// The metrics of a writer whose two groups have so many streaming members.
std::string WriterMetrics(int first, int second = 6) {
  std::string text = "# HELP sextant_volume_is_open 0 if not\nsextant_volume_is_open 1\n";
  for (int member = 0; member < 6; ++member) {
    for (const int pg : {0, 1}) {
      text += Text("sextant_member_is_streaming{node=\"n", member, "\",pg=\"", pg,
                   "\",zone=\"z\"} ", member < (pg == 0 ? first : second) ? 1 : 0, "\n");
    }
  }
  return text;
}

OperatorView Healthy() { return {"main", "quorum   6 of 6", {WriterMetrics(6)}}; }
OperatorView QuorumLost() {
  return {"main", "alert    too few copies for commits", {WriterMetrics(3)}};
}

// Observes once a second. Commits, or only reads, succeed until second 10 and from `resumes` on.
LivenessCheck ObserveOutage(int resumes, const std::function<OperatorView(int second)>& view,
                            bool stops_reads = false) {
  LivenessCheck check{Instant()};
  Progress progress;
  for (int second = 1; second <= 100; ++second) {
    const bool is_out = second > 10 && second < resumes;
    progress.commits += is_out && !stops_reads ? 0 : 1;
    progress.reads += is_out && stops_reads ? 0 : 1;
    const Instant now = Instant() + absl::Seconds(second);
    EXPECT_EQ(check.NeedsViews(now, progress), is_out);
    check.Observe(now, progress, is_out ? std::vector{view(second)} : std::vector<OperatorView>());
  }
  return check;
}

size_t Violations(const std::function<OperatorView(int second)>& view) {
  return ObserveOutage(/*resumes=*/90, view).anomalies().size();
}

TEST(LivenessTest, AnOutageMayBeSilentForFifteenSeconds) {
  for (const bool stops_reads : {false, true}) {
    const auto healthy = [](int) { return Healthy(); };
    EXPECT_TRUE(ObserveOutage(26, healthy, stops_reads).anomalies().empty());
    const std::vector<Anomaly> anomalies = ObserveOutage(27, healthy, stops_reads).anomalies();
    ASSERT_EQ(anomalies.size(), 1U);
    EXPECT_EQ(anomalies[0].kind, "silent-outage");
    EXPECT_THAT(anomalies[0].detail, ::testing::HasSubstr("quorum   6 of 6"));
  }
}

TEST(LivenessTest, AnOutageWithANamedCauseMayLast) {
  const LivenessCheck check = ObserveOutage(90, [](int) { return QuorumLost(); });
  EXPECT_TRUE(check.anomalies().empty());
  EXPECT_THAT(check.alerts(), ::testing::ElementsAre("SextantCommitsWait"));
}

TEST(LivenessTest, TheStatusAndTheAlertMustNameTheSameCause) {
  const auto with = [](const std::string& status, const std::optional<std::string>& metrics) {
    return Violations([&](int) { return OperatorView{"main", status, {metrics}}; });
  };
  EXPECT_EQ(with(QuorumLost().status, WriterMetrics(6)), 1U);
  EXPECT_EQ(with(Healthy().status, WriterMetrics(3)), 1U);
  EXPECT_EQ(with("alert    one more loss stops commits", WriterMetrics(4)), 1U);
  EXPECT_EQ(with(QuorumLost().status, std::nullopt), 1U);
  EXPECT_EQ(with("alert    no node that answers accepts commits", std::nullopt), 0U);
}

TEST(LivenessTest, AnAlertCountsOnlyOnceItFires) {
  const auto from = [](int first) {
    return Violations([first](int second) { return second >= first ? QuorumLost() : Healthy(); });
  };
  EXPECT_EQ(from(20), 0U);
  EXPECT_EQ(from(22), 1U);
  EXPECT_EQ(Violations([](int second) { return second % 4 == 0 ? Healthy() : QuorumLost(); }), 1U);
}

TEST(LivenessTest, AnAlertMustNotEndBeforeItsOutage) {
  EXPECT_EQ(Violations([](int second) { return second < 40 ? QuorumLost() : Healthy(); }), 1U);
}

TEST(LivenessTest, AnObserverThatWasPausedBlamesNobody) {
  LivenessCheck check{Instant()};
  check.Observe(Instant() + absl::Minutes(1), {.commits = 1, .reads = 1}, {});
  EXPECT_TRUE(check.anomalies().empty());
}

std::vector<std::string> AlertsThatHold(const OperatorView& view) {
  std::vector<std::string> names;
  for (const OutageAlert& alert : OutageAlerts()) {
    if (alert.holds(view)) names.push_back(alert.name);
  }
  return names;
}

TEST(OutageAlertsTest, EachHoldsForItsMetrics) {
  using ::testing::ElementsAre;
  const auto of_compute = [](std::vector<std::optional<std::string>> nodes) {
    return AlertsThatHold({.compute_metrics = std::move(nodes)});
  };
  EXPECT_THAT(of_compute({WriterMetrics(4, 4), std::nullopt}), ElementsAre());
  EXPECT_THAT(of_compute({WriterMetrics(0), WriterMetrics(6)}), ElementsAre());
  EXPECT_THAT(of_compute({WriterMetrics(6, 3), ""}), ElementsAre("SextantCommitsWait"));
  EXPECT_THAT(of_compute({"sextant_volume_is_open 0\n", std::nullopt}),
              ElementsAre("SextantHasNoWriter"));
  EXPECT_THAT(of_compute({WriterMetrics(6) + "sextant_volume_is_halted 1\n"}),
              ElementsAre("SextantCopiesAreAhead"));
  const auto waited = [](int seconds) {
    return Text(WriterMetrics(6), "sextant_oldest_wait_seconds ", seconds, "\n");
  };
  EXPECT_THAT(of_compute({waited(5)}), ElementsAre("SextantCommitsWait"));
  EXPECT_THAT(of_compute({waited(4)}), ElementsAre());
  EXPECT_THAT(of_compute({waited(60), waited(4)}), ElementsAre("SextantCommitsWait"));
  EXPECT_THAT(of_compute({WriterMetrics(2) + "sextant_volume_is_blocked 1\n", WriterMetrics(4)}),
              ElementsAre("SextantCommitsWait"));
  EXPECT_THAT(AlertsThatHold({.other_metrics = {"sextant_stuck_parts{part=\"\"} 0\n"}}),
              ElementsAre());
  EXPECT_THAT(AlertsThatHold({.other_metrics = {"sextant_stuck_parts{part=\"disk a\"} 1\n"}}),
              ElementsAre("SextantServerStuck"));
  EXPECT_THAT(AlertsThatHold({.other_metrics = {"sextant_edge_region_up{region=\"eu\"} 1\n"}}),
              ElementsAre());
  EXPECT_THAT(AlertsThatHold({.other_metrics = {"sextant_edge_region_up{region=\"eu\"} 0\n"}}),
              ElementsAre("SextantEdgeCutOff"));
}

YAML::Node ShippedRule(const char* kind, const std::string& name) {
  const YAML::Node file = YAML::LoadFile(testing::SourceFolder() + "/deploy/prometheus/alerts.yml");
  for (const auto& rule : file["groups"][0]["rules"]) {
    if (rule[kind].IsDefined() && rule[kind].as<std::string>() == name) return rule;
  }
  ADD_FAILURE() << "alerts.yml has no rule " << name;
  return {};
}

// If this fails, change the function in outage_alerts.cc together with the text.
TEST(OutageAlertsTest, AreThoseOfAlertsYml) {
  for (const OutageAlert& alert : OutageAlerts()) {
    const YAML::Node rule = ShippedRule("alert", alert.name);
    EXPECT_EQ(rule["expr"].as<std::string>(), alert.expression);
    EXPECT_EQ(rule["for"].as<std::string>(), absl::FormatDuration(alert.pending_for));
  }
  EXPECT_EQ(ShippedRule("record", "job:sextant_segments_streaming:min")["expr"].as<std::string>(),
            "max by (job) (min by (job, instance) (sum by (job, instance, pg) "
            "(sextant_member_is_streaming)))");
}

constexpr Nanos kNanosPerSecond = 1'000'000'000;

// The run lasts from second 100 to 140, and another client commits throughout.
std::vector<Anomaly> PausesOfClientAt(const std::vector<int>& seconds) {
  ClientCommits busy{"gRPC"}, tested{"MySQL", {}, "no space"};
  for (int at = 100; at <= 140; ++at) busy.acknowledged.push_back(at * kNanosPerSecond);
  for (const int at : seconds) tested.acknowledged.push_back(at * kNanosPerSecond);
  return CheckClientPauses({busy, tested}, 100 * kNanosPerSecond, 140 * kNanosPerSecond,
                           kLongestClientPause);
}

TEST(ClientPausesTest, FifteenSecondsAreAllowed) {
  EXPECT_TRUE(PausesOfClientAt({115, 130}).empty());
  EXPECT_TRUE(PausesOfClientAt({110, 125}).empty());
}

TEST(ClientPausesTest, ALongerPauseOfOneKindFailsWhereverItLies) {
  for (const auto& seconds : {std::vector{116, 130}, {110, 126}, {110, 124}}) {
    const std::vector<Anomaly> found = PausesOfClientAt(seconds);
    ASSERT_EQ(found.size(), 1u);
    EXPECT_EQ(found[0].kind, "client-pause");
    EXPECT_EQ(found[0].detail, "no commit through MySQL for 16 s; last error: no space");
  }
  EXPECT_EQ(PausesOfClientAt({}).size(), 1u);
}

TEST(ClientPausesTest, OnlyCommitsThatBeganDuringTheFaultCountAsWritten) {
  const std::vector<ClientCommits> clients = {{"gRPC", {1, 11, 13, 14, 15}}, {"HTTP", {2, 12, 16}}};
  EXPECT_TRUE(HaveAllWritten(clients, /*since=*/10, /*row_bytes=*/100, 399));
  EXPECT_FALSE(HaveAllWritten(clients, /*since=*/10, /*row_bytes=*/100, 400));
  EXPECT_FALSE(HaveAllWritten(clients, /*since=*/12, /*row_bytes=*/100, 0)) << "HTTP has none";
  EXPECT_FALSE(HaveAllWritten(clients, /*since=*/20, /*row_bytes=*/100, 0));
}

}  // namespace
}  // namespace sextant::fault
