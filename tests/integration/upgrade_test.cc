// A released cluster is upgraded under load to these programs, and back: no acknowledged row is
// lost, and commits go on. Without the release this test skips, and says so.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "cluster/cluster_state.h"
#include "common/base/text.h"
#include "common/testing/status_matchers.h"
#include "common/testing/temporary_folder.h"
#include "tests/integration/command.h"
#include "tests/integration/ledger.h"

namespace sextant::testing {
namespace {

class UpgradeTest : public ::testing::Test {
 protected:
  void TearDown() override {
    Sextant("cluster down");
    if (HasFailure()) folder_.Keep();
  }
  // By this release's command.
  CommandResult Sextant(const std::string& command) {
    return RunCommand(Text(BinaryPath("sextant"), " ", command, " --dir ", directory_));
  }

  // "bin" or "data" of the release, into the test's folder. False: it is not here.
  bool Unpack(const std::string& archive) {
    if (!std::filesystem::exists(release_)) return false;
    const CommandResult unpacked =
        RunCommand(Text("tar -C ", folder_.path(), " -xf ", release_, "/", archive, ".tar.zst"));
    EXPECT_EQ(unpacked.exit_code, 0) << unpacked.errors;
    return true;
  }
  static std::string ReadFile(const std::string& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const std::string release_ = Text(SEXTANT_SOURCE_DIR, "/../shared/releases/2d756be");
  TemporaryFolder folder_;
  std::string directory_ = folder_.path() + "/cluster";
};

TEST_F(UpgradeTest, FromAReleaseAndBackUnderLoad) {
  if (!Unpack("bin")) GTEST_SKIP() << "no release at " << release_;
  const std::string old = folder_.path() + "/bin";
  // With two groups a new writer has the geometry stored as confirmed.
  const CommandResult up = RunCommand(
      Text(old, "/sextant cluster up --segment-size 64MiB --protection-groups 2 --readers 1 --dir ",
           directory_));
  ASSERT_EQ(up.exit_code, 0) << up.errors;
  const auto state = cli::LoadState(directory_);
  ASSERT_OK(state);
  const std::vector<std::string> endpoints = state->ComputeAddresses();
  ASSERT_OK(Ledger::Create(endpoints[0]));
  Ledger ledger(endpoints, /*threads=*/2, Ledger::kLongRest);
  ASSERT_OK(ledger.WaitForProgress(50));

  const std::string next = std::filesystem::path(BinaryPath("sextant")).parent_path().string();
  const CommandResult upgraded = Sextant(Text("cluster upgrade --to ", next));
  ASSERT_EQ(upgraded.exit_code, 0) << upgraded.errors;
  ASSERT_OK(ledger.WaitForProgress(50));
  for (const char* command : {"sql -e 'SELECT 1'", "cluster status", "segment status"}) {
    const CommandResult asked = RunCommand(Text(old, "/sextant ", command, " --dir ", directory_));
    EXPECT_EQ(asked.exit_code, 0) << "the old command: " << command << ": " << asked.errors;
  }
  const CommandResult returned = Sextant("cluster upgrade --back");
  ASSERT_EQ(returned.exit_code, 0) << returned.errors;
  ASSERT_OK(ledger.WaitForProgress(50));
  ledger.Stop();
  EXPECT_OK(ledger.Verify(cli::LoadState(directory_)->writer().listen));
}

// A cluster that the release left behind, with queries and what it answered. One of the traditional
// path: binlog_release_test.cc.
TEST_F(UpgradeTest, WhatAReleaseHasStoredOpensWhole) {
  if (!Unpack("data")) GTEST_SKIP() << "no release at " << release_;
  directory_ = folder_.path() + "/log";
  const CommandResult up = Sextant("cluster up");
  ASSERT_EQ(up.exit_code, 0) << up.errors;
  std::ifstream queries(release_ + "/queries.sql");
  std::string answers;
  for (std::string query; std::getline(queries, query);) {
    answers += Sextant(Text("sql --mode csv -e \"", query, "\"")).output;
  }
  EXPECT_EQ(answers, ReadFile(directory_ + ".expected"));
}

}  // namespace
}  // namespace sextant::testing
