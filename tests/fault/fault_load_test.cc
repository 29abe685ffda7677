// `sextant fault load` on a user's cluster: its verdict on known faults, and what it leaves behind.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include <csignal>
#include <filesystem>

#include "common/base/text.h"
#include "common/file/file.h"
#include "local-cluster/cluster_state.h"
#include "tests/fault/fault_testing.h"
#include "tests/integration/command.h"
#include "tests/support/await.h"

namespace sextant::testing {
namespace {

class FaultLoadTest : public ::testing::Test {
 protected:
  // The user's tables have the names of the load's.
  void Up(const std::string& flags = "--segment-size 1MiB --readers 0") {
    Sextant("cluster up " + flags);
    Sql("CREATE TABLE bank(id INTEGER PRIMARY KEY, balance); INSERT INTO bank VALUES(1, 7), (99, "
        "8);"
        "CREATE TABLE lists AS SELECT 1 k, 2 v; CREATE TABLE registers AS SELECT 3 k, 4 v;"
        "CREATE TABLE payloads AS SELECT 5 k, 6 v");
    before_ = Dump();
  }
  void TearDown() override {
    if (load_.pid != 0) cli::Signal(load_, SIGKILL).IgnoreError();
    Sextant("cluster kill all");
  }

  std::string Line(const std::string& arguments) const {
    return Text("cd ", folder_.path(), " && exec env ", kPatientVerdict, " ", BinaryPath("sextant"),
                " ", arguments);
  }
  std::string Sextant(const std::string& arguments) const {
    const CommandResult result = RunCommand(Line(arguments));
    EXPECT_EQ(result.exit_code, 0) << arguments << ": " << result.output << result.errors;
    return result.output;
  }
  std::string Sql(const std::string& sql) const {
    return Sextant(Text("sql --connect-timeout-ms 60000 -e \"", sql, "\""));
  }
  std::string Dump() const {
    return Sql(
        "SELECT sql FROM sqlite_schema; SELECT * FROM bank; SELECT * FROM lists;"
        "SELECT * FROM registers; SELECT * FROM payloads; PRAGMA integrity_check");
  }

  // The load lasts until az2 has failed, however slow the test is.
  void StartLoad(const std::string& flags = "") {
    std::filesystem::remove(log_);
    const std::string line = Line("fault load --duration 1 --expect-outage az2 " + flags);
    load_ = cli::Launch({.command = {"/bin/sh", "-c", line}, .log_file = log_}).value();
    AwaitOutput("commits/s");
  }
  std::string Output() const { return file::Read(log_).value_or(""); }
  void AwaitOutput(const std::string& words) const {
    EXPECT_TRUE(Await([&] { return Output().find(words) != std::string::npos; })) << Output();
  }
  std::string TableOfLoad(const std::string& name) const {
    const std::string found =
        Sql(Text("SELECT name FROM sqlite_schema WHERE name GLOB '*_", name, "'"));
    return found.substr(0, found.find('\n'));
  }
  void KillZone() const {
    Sextant("cluster kill az2");
    AwaitOutput("az2 may return");
  }
  int AwaitExit() {
    int status = 0;
    waitpid(std::exchange(load_, {}).pid, &status, 0);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
  }
  static void ExpectLastLine(const std::string& output, const std::string& pattern) {
    EXPECT_THAT(output,
                ::testing::ContainsRegex(Text("\nverdict: [^\n]*\n", pattern, "[^\n]*\n$")));
  }
  void ExpectEnd(int exit_code, const std::string& pattern) {
    EXPECT_EQ(AwaitExit(), exit_code);
    ExpectLastLine(Output(), pattern);
  }

  const ScopedFailover failover_{Failover::kShipped};
  TemporaryFolder folder_;
  const std::string log_ = folder_.path() + "/load.log";
  cli::ProcessId load_;
  std::string before_;
};

TEST_F(FaultLoadTest, NoFaultCommandChangesTheUsersDatabase) {
  Up("--segment-size 1MiB");
  EXPECT_THAT(Sextant("fault load --duration 1 --run-dir sextant-report-1"),
              ::testing::HasSubstr("verdict: everything is explained"));
  EXPECT_TRUE(std::filesystem::exists(folder_.path() + "/sextant-report-1/history.jsonl"));
  EXPECT_EQ(Dump(), before_);

  StartLoad();
  KillZone();
  Sextant("cluster start az2");
  ExpectEnd(0, "PASSED: 0 commits lost, longest pause");
  EXPECT_EQ(Dump(), before_);

  StartLoad();
  ASSERT_TRUE(cli::Signal(load_, SIGTERM).ok());
  ExpectEnd(128 + SIGTERM, "FAILED: the run was interrupted");
  EXPECT_EQ(Dump(), before_);

  Sextant("fault list");
  ExpectLastLine(Sextant("fault run az-outage --duration 1"), "PASSED: 0 commits lost");
  EXPECT_TRUE(std::filesystem::exists(folder_.path() + "/sextant-report-2/report.html"));
  EXPECT_EQ(Dump(), before_);
}

TEST_F(FaultLoadTest, TheClientsFollowAWriterThatTheEndpointsLack) {
  Up("--segment-size 1MiB --readers 1");
  const cli::ClusterState state = cli::LoadState(folder_.path() + "/sextant-data").value();
  StartLoad("--clients 1 --endpoints " + state.writer().listen);
  Sextant("promote reader-1");
  KillZone();
  Sextant("cluster start az2");
  ExpectEnd(0, "PASSED: 0 commits lost");
  EXPECT_EQ(Dump(), before_);
}

TEST_F(FaultLoadTest, ItWorksInBinlogModeAndWithShards) {
  for (const char* flags : {"--mode binlog", "--shards 2 --readers 0"}) {
    if (!before_.empty()) Sextant("cluster kill all");
    std::filesystem::remove_all(folder_.path() + "/sextant-data");
    Up(flags);
    ExpectLastLine(Sextant("fault load --duration 1 --clients 1"), "PASSED");
    EXPECT_EQ(Dump(), before_);
  }
}

// A slow machine may add reasons to these failures, but cannot take one away.
TEST_F(FaultLoadTest, AKillThatDoesNotHappenFails) {
  Up();
  const CommandResult run =
      RunCommand(Line("fault load --duration 1 --clients 1 --expect-outage az2 --max-pause-s 3"));
  EXPECT_EQ(run.exit_code, 1);
  ExpectLastLine(run.output, "FAILED: .*nothing was tested");
  ExpectLastLine(RunCommand(Line("fault load --expect-outage az9")).output,
                 "FAILED: .*the zones are: az1, az2, az3");
}

TEST_F(FaultLoadTest, AZoneThatDoesNotReturnFailsAndPreventsTheNextTest) {
  Up();
  StartLoad("--clients 1 --recovery-timeout-s 3");
  KillZone();
  ExpectEnd(1, "FAILED: a copy is incomplete");
  EXPECT_EQ(Dump(), before_);
  const CommandResult next = RunCommand(Line("fault load --expect-outage az3 --max-pause-s 1"));
  EXPECT_EQ(next.exit_code, 1);
  ExpectLastLine(next.output, "FAILED: nothing was tested");
}

TEST_F(FaultLoadTest, TwoDeadZonesFailAlthoughTheyReturn) {
  Up();
  StartLoad("--clients 1");
  Sextant("cluster kill az1 az3");
  AwaitOutput("no write quorum");
  Sextant("cluster start az1 az3");
  KillZone();
  Sextant("cluster start az2");
  ExpectEnd(1, "FAILED: the writer lost its write quorum");
}

TEST_F(FaultLoadTest, ALostCommitFails) {
  Up();
  StartLoad();
  const std::string lists = TableOfLoad("lists");
  ASSERT_TRUE(Await([&] { return Sql("SELECT sum(length(v)) > 100 FROM " + lists) == "1\n"; }));
  Sql("DELETE FROM " + lists);
  KillZone();
  Sextant("cluster start az2");
  ExpectEnd(1, "FAILED: .* [0-9]+ or more commits lost");
}

TEST_F(FaultLoadTest, DeletesThatDoNotLastFail) {
  Up();
  EXPECT_TRUE(Await([&] {  // The load runs into it once it reads what it has deleted.
    StartLoad();
    const std::string table = TableOfLoad("registers");
    Sql(Text("CREATE TRIGGER back AFTER DELETE ON ", table, " BEGIN INSERT INTO ", table,
             " VALUES(old.k, old.v); END"));
    KillZone();
    Sextant("cluster start az2");
    return AwaitExit() == 1;
  }));
  EXPECT_THAT(Output(), ::testing::HasSubstr("not-linearizable"));
}

}  // namespace
}  // namespace sextant::testing
