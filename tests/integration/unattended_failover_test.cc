// Failover on real processes: the writer is killed or put to sleep, nobody promotes, and commits go
// on; the old writer comes back as a reader. Driven by the `sextant` command, as an operator would.
#include <gtest/gtest.h>

#include <cstdlib>
#include <nlohmann/json.hpp>

#include "client/session.h"
#include "common/base/text.h"
#include "local-cluster/cluster_state.h"
#include "tests/integration/cluster.h"
#include "tests/integration/command.h"
#include "tests/integration/ledger.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

class FailoverTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_ = MakeProcessCluster({.directory = directory_, .readers = 2});
    ASSERT_OK(cluster_->Up());
    auto state = cli::LoadState(directory_);
    ASSERT_OK(state);
    endpoints_ = state->ComputeAddresses();
    ASSERT_OK(Ledger::Create(endpoints_[0]));
  }
  void TearDown() override {
    cluster_.reset();
    if (HasFailure()) folder_.Keep();
  }

  CommandResult Sextant(const std::string& command) {
    return RunCommand(Text(BinaryPath("sextant"), " ", command, " --dir ", directory_));
  }
  nlohmann::json Status() {
    return nlohmann::json::parse(Sextant("cluster status --output json").output, nullptr, false);
  }
  // The open writer, once both others follow it and one of them would take its place.
  std::string AwaitWholeCluster() {
    nlohmann::json status;
    const bool is_whole = Await([&] {
      status = Status();
      if (!status.is_object() || status["writer"]["phase"] != "open") return false;
      for (const auto& reader : status["readers"]) {
        if (reader["phase"] != "following") return false;
      }
      return !status["next_writer"].is_null();
    });
    EXPECT_TRUE(is_whole) << status.dump(2);
    return is_whole ? status["writer"]["name"].get<std::string>() : "";
  }
  // `harm` and `mend`: verbs of `sextant cluster` for the writer; commits go on in between.
  void ReplaceTheWriter(Ledger* ledger, const std::string& harm, const std::string& mend) {
    SCOPED_TRACE(harm);
    ASSERT_OK(ledger->WaitForProgress(50));
    const std::string old = AwaitWholeCluster();
    ASSERT_EQ(Sextant(Text("cluster ", harm, " ", old)).exit_code, 0);
    ASSERT_OK(ledger->WaitForProgress(50));
    ASSERT_EQ(Sextant(Text("cluster ", mend, " ", old)).exit_code, 0);
    EXPECT_NE(AwaitWholeCluster(), old) << "it follows its successor";
  }

  const ScopedFailover shipped_{Failover::kShipped};
  TemporaryFolder folder_;
  const std::string directory_ = folder_.path() + "/cluster";
  std::unique_ptr<Cluster> cluster_;
  std::vector<std::string> endpoints_;
};

TEST_F(FailoverTest, NobodyPromotesAndCommitsGoOn) {
  Ledger ledger(endpoints_, /*threads=*/4);
  ReplaceTheWriter(&ledger, "kill", "start");
  ReplaceTheWriter(&ledger, "pause", "resume");
  ReplaceTheWriter(&ledger, "kill", "start");
  ledger.Stop();
  const auto writer = client::Client(endpoints_).FindWriter(absl::Seconds(30));
  ASSERT_OK(writer);
  EXPECT_OK(ledger.Verify(*writer));
}

TEST_F(FailoverTest, ABlockedWriterStepsDownAndTakesOverAgainIfNobodyElseHas) {
  const std::string old = AwaitWholeCluster();
  for (const std::string node : {"writer", "reader-1", "reader-2"}) {
    if (node == old) continue;
    ASSERT_EQ(Sextant("cluster pause " + node).exit_code, 0);
  }
  // Three members prove that nobody has taken over. Each status outlasts a poll of a paused node.
  ASSERT_EQ(Sextant("cluster kill az1 az2-a").exit_code, 0);
  int times_blocked = 0;
  ASSERT_TRUE(Await([&] {
    nlohmann::json status = Status();
    return status.is_object() && status["writer"]["phase"] == "blocked" && ++times_blocked == 5;
  }));
  ASSERT_EQ(Sextant("cluster kill az2-b").exit_code, 0);
  ASSERT_TRUE(Await([&] {
    nlohmann::json status = Status();
    if (!status.is_object()) return false;
    for (const auto& reader : status["readers"]) {
      if (reader["name"] == old && reader["role"] == "reader") return true;
    }
    return false;
  }));
  ASSERT_EQ(Sextant("cluster start az1 --no-wait").exit_code, 0);
  EXPECT_TRUE(Await([&] {
    nlohmann::json status = Status();
    return status.is_object() && status["writer"]["phase"] == "open";
  }));
  EXPECT_EQ(Sextant("cluster kill all").exit_code, 0);
}

// Both loads run at once, without a rest, for long enough that storage nodes make pages meanwhile.
TEST_F(FailoverTest, AHealthyWriterKeepsItsRoleUnderFullLoad) {
  const std::string writer = AwaitWholeCluster();
  const uint64_t epoch = Status().at("volume").at("epoch");
  Ledger ledger(endpoints_, /*threads=*/16, /*rest=*/std::chrono::milliseconds(0));
  const CommandResult load = Sextant("bench sql --clients 256 --seconds 60 --value-bytes 1000");
  EXPECT_EQ(load.exit_code, 0) << load.output << load.errors;
  ASSERT_OK(ledger.WaitForProgress(50));
  ledger.Stop();
  EXPECT_EQ(AwaitWholeCluster(), writer);
  EXPECT_EQ(Status().at("volume").at("epoch"), epoch);
  EXPECT_OK(ledger.Verify(endpoints_[0]));
}

class NoFailoverTest : public FailoverTest {
 protected:
  const ScopedFailover failover_{Failover::kOff};
};

TEST_F(NoFailoverTest, WhoIsToldNotToLeadSaysSo) {
  const CommandResult status = Sextant("cluster status");
  EXPECT_NE(status.output.find("next     nobody takes over when the writer is gone: no reader is "
                               "allowed to\n"),
            std::string::npos)
      << status.output;
}

}  // namespace
}  // namespace sextant::testing
