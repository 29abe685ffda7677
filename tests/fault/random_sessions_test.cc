// Many SQL sessions at once, drawn from a seed, while the writer is killed and another node
// promoted: there must be one order of transactions that explains what each was told and shown, and
// what is there afterwards.
//
// SEXTANT_SEED=n begins with that seed; SEXTANT_SECONDS=n plays one after the other for so long.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <iostream>
#include <memory>

#include "absl/time/clock.h"
#include "common/base/text.h"
#include "fault/cluster/fault_cluster.h"
#include "fault/history/list_append.h"
#include "fault/load/clock.h"
#include "fault/load/load.h"
#include "fault/load/statements.h"
#include "tests/fault/random_session.h"
#include "tests/support/await.h"
#include "tests/support/folders.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

constexpr int kSessions = 8;
constexpr absl::Duration kPatience = absl::Seconds(60);

int64_t FromEnvironment(const char* name, int64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::atoll(text);
}

class RandomSessionsTest : public ::testing::Test {
 protected:
  void TearDown() override {
    cluster_.reset();
    if (!HasFailure()) return;
    folder_.Keep();
    std::cout << "what each session said and heard is in " << folder_.path() << std::endl;
  }

  void Up(fault::FaultClusterOptions options) {
    setenv("SEXTANT_BIN_DIR", testing::ProgramFolder().c_str(), /*overwrite=*/1);
    options.directory = folder_.path() + "/cluster";
    options.compute_flags = {"--max-idle-write-ms", "100", "--no-failover"};
    auto cluster = fault::FaultCluster::Make(std::move(options));
    ASSERT_OK(cluster.status());
    cluster_ = *std::move(cluster);
    std::vector<std::string> first = cluster_->topology().StorageNodes();
    first.push_back(cluster_->leader());
    ASSERT_OK(cluster_->Start(first));
    ASSERT_OK(cluster_->AwaitServing(kPatience));
    ASSERT_OK(cluster_->Start(cluster_->topology().readers));
    ASSERT_OK(fault::Load::Prepare({cluster_->LeaderEndpoint()}, kPatience));
    ASSERT_OK(cluster_->AwaitWhole(kPatience, /*idle=*/false));
  }

  void PlaySeeds() {
    const int64_t seconds = FromEnvironment("SEXTANT_SECONDS", 0);
    const absl::Time end = absl::Now() + absl::Seconds(seconds);
    const auto first = static_cast<uint64_t>(FromEnvironment("SEXTANT_SEED", 1));
    for (uint64_t seed = first; !HasFailure(); ++seed) {
      if (seconds > 0 ? absl::Now() >= end : seed == first + 3) return;
      PlaySeed(seed, static_cast<int64_t>(seed - first) * Stage::kLists);
    }
  }

 private:
  void PlaySeed(uint64_t seed, int64_t first_key) {
    SCOPED_TRACE(Text("SEXTANT_SEED=", seed));
    Prng prng(seed);
    Stage stage{.endpoints = cluster_->ComputeEndpoints(),
                .idle_limit = absl::Milliseconds(100),
                .is_binlog = cluster_->is_binlog(),
                .first_key = first_key};
    std::vector<std::unique_ptr<RandomSession>> sessions;
    for (int i = 0; i < kSessions; ++i) {
      sessions.push_back(std::make_unique<RandomSession>(&stage, i, prng.Next()));
    }
    for (auto& session : sessions) session->Start();
    AwaitCommits(stage, 50);
    for (const std::string& end : cluster_->UnexpectedEnds()) ADD_FAILURE() << end;
    // A source that lives may answer reads from before its successor's commits.
    ReplaceWriter(/*is_killed=*/cluster_->is_binlog() || !prng.OneIn(3));
    AwaitCommits(stage, 50);
    stage.is_over = true;
    for (auto& session : sessions) session->Join();
    for (const std::string& end : cluster_->UnexpectedEnds()) ADD_FAILURE() << end;

    std::vector<fault::ListTransaction> history;
    for (const auto& session : sessions) {
      history.insert(history.end(), session->history().begin(), session->history().end());
    }
    history.push_back(ReadAll(first_key));
    for (const fault::Anomaly& anomaly : fault::CheckListAppend(history)) {
      ADD_FAILURE() << anomaly.kind << ": " << anomaly.detail;
    }
    std::cout << "seed " << seed << ": " << stage.commits << " commits, " << history.size()
              << " transactions" << std::endl;
    for (int i = 0; i < kSessions && HasFailure(); ++i) {
      std::ofstream(Text(folder_.path(), "/session-", i, ".log")) << sessions[i]->log();
    }
  }

  static void AwaitCommits(const Stage& stage, int64_t more) {
    EXPECT_TRUE(Await([&stage, goal = stage.commits + more] { return stage.commits >= goal; }))
        << "nothing is committed any more";
  }

  // One that lives has to notice that it was replaced.
  void ReplaceWriter(bool is_killed) {
    const std::string old = cluster_->leader();
    if (is_killed) {
      ASSERT_OK(cluster_->Kill({old}));
    }
    ASSERT_OK(cluster_->Promote(cluster_->topology().readers));
    ASSERT_OK(cluster_->Start({old}));
  }

  fault::ListTransaction ReadAll(int64_t first_key) {
    fault::ListTransaction all{.session = kSessions,
                               .invoked = fault::MonotonicNow(),
                               .outcome = fault::Outcome::kCommitted};
    const auto session =
        client::Client(cluster_->ComputeEndpoints()).NewSession({.patience = kPatience});
    for (int64_t key = first_key; key < first_key + Stage::kLists; ++key) {
      const auto list = session->QueryOne("SELECT ifnull(max(v),'') FROM lists WHERE k=?1", {key});
      EXPECT_OK(list.status());
      if (list.ok())
        all.ops.push_back(fault::ListOp::Read(key, fault::ParseList(client::ToText(*list))));
    }
    all.completed = fault::MonotonicNow();
    return all;
  }

  TemporaryFolder folder_;
  std::unique_ptr<fault::FaultCluster> cluster_;
};

TEST_F(RandomSessionsTest, OneOrderExplainsWhatAllWereTold) {
  Up({.readers = 2});
  if (!HasFatalFailure()) PlaySeeds();
}

TEST_F(RandomSessionsTest, LikewiseWhereABinlogIsReplicated) {
  Up({.replicas = 2, .semi_sync_acks = 1});
  if (!HasFatalFailure()) PlaySeeds();
}

}  // namespace
}  // namespace sextant::testing
