// Storage nodes of a real cluster lose their data directory and are replaced while commits go on:
// by a spare, by themselves, after an undo in the middle of a rebuild, with the writer killed.
// Their peers have collected the log, so pages are copied; afterwards every copy must be whole.
#include <gtest/gtest.h>
#include <httplib.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "local-cluster/cluster_state.h"
#include "tests/integration/cluster.h"
#include "tests/integration/command.h"
#include "tests/integration/ledger.h"
#include "tests/integration/sql_client.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

constexpr char kSum[] = "SELECT count(*) || ' ' || sum(length(b)) FROM big";

class ReplacementTest : public ::testing::Test {
 protected:
  void SetUp() override {
    // The nodes inherit them: the log is collected soon, and copying takes seconds.
    setenv("SEXTANT_COLLECT_LOG", "64KiB", 1);
    setenv("SEXTANT_REPAIR_RATE", "320KiB", 1);
    setenv("SEXTANT_MAX_MEMBER_ABSENCE_S", "1", 1);
    setenv("SEXTANT_RETAIN_S", "0", 1);
    setenv("SEXTANT_READER_HOLD_S", "0", 1);
    ClusterOptions options{.directory = folder_.path() + "/cluster",
                           .segment_bytes = 64 << 20,
                           .protection_groups = 1};
    options.spares = 3;
    cluster_ = MakeProcessCluster(options);
    ASSERT_OK(cluster_->Up());
    SqlClient client(cluster_->sql_endpoint());
    ASSERT_OK(client
                  .Execute("CREATE TABLE big(a INTEGER PRIMARY KEY, b BLOB);"
                           "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE "
                           "i < 1000) INSERT INTO big SELECT i, randomblob(3000) FROM n")
                  .status());
    ASSERT_OK(Ledger::Create(cluster_->sql_endpoint()));
  }
  void TearDown() override {
    cluster_.reset();
    for (const char* name :
         {"SEXTANT_COLLECT_LOG", "SEXTANT_REPAIR_RATE", "SEXTANT_MAX_MEMBER_ABSENCE_S",
          "SEXTANT_RETAIN_S", "SEXTANT_READER_HOLD_S"}) {
      unsetenv(name);
    }
    if (HasFailure()) folder_.Keep();
  }
  std::string Directory() const { return folder_.path() + "/cluster"; }
  CommandResult Segment(const std::string& verb) {
    return RunCommand(Text(BinaryPath("sextant"), " segment ", verb, " --dir ", Directory()));
  }
  void Replace(const std::string& from, const std::string& to, const std::string& flags = "") {
    constexpr int kTryAgainLater = 3;  // as while an earlier segment there is being dropped
    CommandResult result;
    EXPECT_TRUE(Await([&] {
      result = Segment(Text("replace --pg 0 --from ", from, " --to ", to, " ", flags));
      return result.exit_code != kTryAgainLater;
    }));
    ASSERT_EQ(result.exit_code, 0) << result.errors;
  }
  // One status must show both facts, because a command that fails names no member at all.
  bool IsReplaced(const std::string& from, const std::string& to) {
    const std::string members = Segment("status").output;
    return members.find(from) == std::string::npos && members.find(to) != std::string::npos;
  }
  // The segment on `node` is being rebuilt, and has some pages already.
  bool IsRebuilding(const std::string& node) {
    const CommandResult result = RunCommand(
        Text(BinaryPath("sextant"), " cluster status --output json --dir ", Directory()));
    nlohmann::json status = nlohmann::json::parse(result.output, nullptr, false);
    if (!status.is_object()) return false;
    for (nlohmann::json& listed : status["nodes"]) {
      if (listed["name"] != node) continue;
      nlohmann::json& segment = listed["segments"][0];
      return segment["state"] == "rebuilding" && segment["rebuilt_percent"] > 0;
    }
    return false;
  }
  // The node reports that it has finished no rebuild.
  bool HasNeverRebuilt(const std::string& node) {
    const auto state = cli::LoadState(Directory());
    for (const cli::NodeState& listed : state->nodes) {
      if (listed.name != node) continue;
      const httplib::Result page = httplib::Client("http://" + listed.metrics).Get("/metrics");
      return page && page->body.find("\nsextant_storage_rebuilds_total 0\n") != std::string::npos;
    }
    return false;
  }
  void WaitUntilReplaced(const std::string& from, const std::string& to) {
    EXPECT_TRUE(Await([&] { return IsReplaced(from, to); }));
  }
  // The node dies and comes back without its data.
  void Wipe(const std::string& node) {
    ASSERT_OK(cluster_->KillNode(node));
    std::filesystem::remove_all(Directory() + "/" + node);
    ASSERT_OK(cluster_->StartNode(node));
  }
  bool IsWhole(const std::string& sum) {
    SqlClient client(cluster_->sql_endpoint());
    EXPECT_EQ(client.QueryOne("PRAGMA integrity_check").value_or("?"), "ok");
    EXPECT_EQ(client.QueryOne(kSum).value_or("?"), sum);
    return !HasFailure();
  }

  TemporaryFolder folder_;
  std::unique_ptr<Cluster> cluster_;
};

// A rebuild that was undone half-way and asked for again once left out the pages copied before:
// the new segment counted as whole, and its reads gave zeros.
TEST_F(ReplacementTest, RebuiltFromPagesUnderLoadWithAnUndoAndADeadWriter) {
  Ledger ledger(cluster_->sql_endpoint(), 2, Ledger::BackgroundRest());
  ASSERT_OK(ledger.WaitForProgress(50));
  ASSERT_TRUE(Await([this] { return IsLogCollected(Directory()); })) << "the log is not collected";
  auto held = std::async(std::launch::async, [this] {  // it is not over before it is undone
    return Segment("replace --pg 0 --from az2-b --to az2-c --hold --wait --timeout-ms 240000");
  });
  EXPECT_TRUE(Await([this] { return IsRebuilding("az2-c"); }));
  ASSERT_OK(ledger.WaitForProgress(20));  // the copy takes longer
  ASSERT_EQ(Segment("undo --pg 0 --from az2-b --wait").exit_code, 0);
  EXPECT_TRUE(HasNeverRebuilt("az2-c")) << "the undo came too late to interrupt the rebuild";
  const CommandResult undone = held.get();
  EXPECT_EQ(undone.exit_code, 1) << undone.output;
  EXPECT_NE(undone.errors.find("the change was undone"), std::string::npos) << undone.errors;
  Replace("az2-b", "az2-c");
  ASSERT_OK(ledger.WaitForProgress(30));
  ASSERT_OK(cluster_->KillWriter());
  ASSERT_OK(cluster_->Up());
  WaitUntilReplaced("az2-b", "az2-c");  // the new writer goes on with it
  Wipe("az1-a");
  Replace("az1-a", "az1-a", "--wait");
  ASSERT_OK(ledger.WaitForProgress(20));
  ledger.Stop();
  ASSERT_OK(ledger.Verify(cluster_->sql_endpoint()));
  ASSERT_TRUE(IsWhole("1000 3000000"));
  // Now the rebuilt copies must answer: two of the others are gone and the cache is empty.
  ASSERT_OK(cluster_->KillNode("az3-a"));
  ASSERT_OK(cluster_->KillNode("az2-a"));
  ASSERT_OK(cluster_->KillWriter());
  ASSERT_OK(cluster_->StartWriter());
  ASSERT_TRUE(IsWhole("1000 3000000"));
}

// Nobody asks for anything here.
class StandInTest : public ReplacementTest {
 protected:
  StandInTest() { setenv("SEXTANT_REPLACE_AFTER_S", "2", 1); }
  ~StandInTest() override { unsetenv("SEXTANT_REPLACE_AFTER_S"); }
};

TEST_F(StandInTest, ASpareTakesThePlaceOfANodeThatStaysAway) {
  Ledger ledger(cluster_->sql_endpoint(), 2, Ledger::BackgroundRest());
  ASSERT_OK(ledger.WaitForProgress(20));
  ASSERT_OK(cluster_->KillNode("az1-a"));
  EXPECT_TRUE(Await([&] {
    EXPECT_OK(ledger.WaitForProgress(5));  // commits go on meanwhile
    return IsReplaced("az1-a", "az1-c");
  }));
  // The spare counts: with it and three others commits go on.
  ASSERT_OK(cluster_->KillNode("az2-a"));
  ASSERT_OK(cluster_->KillNode("az3-a"));
  ASSERT_OK(ledger.WaitForProgress(20));
  ledger.Stop();
  EXPECT_OK(ledger.Verify(cluster_->sql_endpoint()));
}

}  // namespace
}  // namespace sextant::testing
