// Every command that takes a login, run without one, with a wrong one and with too low a role.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <regex>
#include <set>
#include <string>
#include <vector>

#include "common/auth/role.h"
#include "common/base/text.h"
#include "local-cluster/cluster_state.h"
#include "local-cluster/security.h"
#include "tests/integration/command.h"
#include "tests/support/releases.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

struct GuardedCommand {
  std::string verb;
  std::string arguments;
  auth::Role least;  // lower roles are tried, and must be refused
};

const std::vector<GuardedCommand>& GuardedCommands() {
  using enum auth::Role;
  static const std::vector<GuardedCommand> commands = {
      {"cluster status", "", kReader},
      {"cluster status", "--watch", kReader},
      {"cluster upgrade", "--check", kReader},
      {"volume show", "", kReader},
      {"volume tail", "", kAdmin},
      {"volume tail", "--no-follow", kAdmin},
      {"volume export", "out.db", kAdmin},
      {"volume export", "out.db --from-storage", kReader},  // storage nodes know no roles
      {"volume import", "in.db", kReader},                  // reads the file before the log
      {"volume repair", "", kAdmin},
      {"volume repair", "--lost az1-a", kAdmin},
      {"segment status", "", kReader},
      {"segment replace", "--pg 0 --from az1-a --to az1-a --wait", kAdmin},
      {"segment undo", "--pg 0 --from az1-a --wait", kAdmin},
      {"backup start", "--to archive", kAdmin},
      {"backup stop", "", kAdmin},
      {"backup run", "--to backups", kAdmin},
      {"bench log", "--seconds 1 --warmup 0", kAdmin},
      {"bench report", "--short", kAdmin},
      {"bench records", "--seconds 1 --warmup 0", kAdmin},  // this volume is not raw
      {"log append", "orders /dev/null", kAdmin},
      {"log read", "orders", kAdmin},
      {"log list", "", kAdmin},
      {"log trim", "orders --before 1", kAdmin},
      {"log cursor", "orders billing --set 0", kAdmin},
      {"log retention", "orders --remove", kAdmin},
      {"log delete", "orders --yes", kAdmin},
      {"postgres attach", "host=/nonexistent", kAdmin},
      {"postgres restore", "restored", kAdmin},
      {"postgres backup", "", kAdmin},
      {"postgres fetch", "00000002.history fetched", kAdmin},
      {"postgres promote", "host=/nonexistent", kAdmin},
      {"postgres status", "", kAdmin},
      {"postgres delete", "--yes", kAdmin},
      {"bench sql", "--seconds 1 --warmup 0", kWriter},
      {"fault load", "--duration 1", kWriter},
      {"binlog status", "", kAdmin},
      {"binlog list", "", kAdmin},
      {"binlog dump", "", kAdmin},
      {"binlog purge", "--through 1", kAdmin},
      {"promote", "writer", kAdmin},
      {"promote", "", kAdmin},
      {"region list", "", kReader},
      {"region promote", "eu", kReader},  // this cluster has no region to promote
      {"region promote", "eu --force", kReader},
      {"region rejoin", "eu --discard", kReader},
      {"changes", "--copy", kAdmin},
      {"consumer add", "server-2", kAdmin},
      {"consumer list", "", kReader},
      {"consumer remove", "server-2", kReader},  // there is no such consumer
      {"database show", "", kReader},
      {"database set", "foreign_keys=on", kAdmin},
      {"database drop", "shop --yes", kAdmin},
      {"shard list", "", kAdmin},
      {"session list", "", kReader},
      {"session kill", "1", kReader},
      {"sql", "-e 'INSERT INTO t VALUES(1)'", kWriter},
      {"sql", "-e .status", kReader},
      {"sql", "--node writer -e 'SELECT 1'", kReader},
      {"user add", "eve --role admin", kAdmin},
      {"user list", "", kAdmin},
      {"user remove", "ada", kAdmin},
      {"user role", "ada --role reader", kAdmin},
      {"user renew", "ada", kAdmin},
  };
  return commands;
}

std::string HelpOf(const std::string& verb) {
  return RunCommand(Text(BinaryPath("sextant"), " ", verb, " --help")).output;
}

// Adds the verbs at or below `verb` that log in at --endpoints.
void FindGuardedVerbs(const std::string& verb, std::set<std::string>* verbs) {
  const std::string help = HelpOf(verb);
  const size_t list = help.find(" SUBCOMMAND\n");
  if (list == std::string::npos) {
    if (help.find("\n  --endpoints ") != std::string::npos) verbs->insert(verb);
    return;
  }
  const std::regex name("\n  ([a-z][-a-z]*) ");
  for (std::sregex_iterator it(help.begin() + static_cast<long>(list), help.end(), name), end;
       it != end; ++it) {
    FindGuardedVerbs(Text(verb, verb.empty() ? "" : " ", it->str(1)), verbs);
  }
}

TEST(GuardedCommands, TheTableHasEveryVerbThatLogsIn) {
  std::set<std::string> offered, tested;
  FindGuardedVerbs("", &offered);
  for (const GuardedCommand& command : GuardedCommands()) tested.insert(command.verb);
  EXPECT_THAT(tested, ::testing::ContainerEq(offered));
}

class RefusedCommandsTest : public ::testing::Test {
 protected:
  void TearDown() override {
    AsOperator("cluster kill all");
    if (HasFailure()) folder_.Keep();
  }

  void StartCluster(const std::string& flags) {
    const CommandResult up = AsOperator("cluster up --secure --readers 1 " + flags);
    ASSERT_EQ(up.exit_code, 0) << up.errors;
    ASSERT_EQ(AsOperator("sql -e 'CREATE TABLE t(a)'").exit_code, 0);
    AddUser("ada", "admin");
    reader_ = AddUser("rita", "reader");
    writer_ = AddUser("wes", "writer");
    const auto state = cli::LoadState(dir_);
    ASSERT_TRUE(state.ok());
    endpoint_ = state->ComputeAddresses().front();
  }
  CommandResult AsOperator(const std::string& command) {
    return RunCommand(Text(operator_program_, " ", command, " --dir ", dir_));
  }
  std::string AddUser(const std::string& name, const std::string& role) {
    const std::string login = AsOperator(Text("user add ", name, " --role ", role)).output;
    return login.substr(0, login.find('\n'));
  }
  CommandResult As(const std::string& login, const std::string& command) {
    return RunCommand(Text("cd ", folder_.path(), " && ", login.empty() ? "" : "SEXTANT_LOGIN=",
                           login, " timeout 60 ", BinaryPath("sextant"), " ", command,
                           " --endpoints ", endpoint_, " --tls-ca ", cli::AuthorityPath(dir_)));
  }

  void ExpectRefused(const GuardedCommand& command, const std::string& login, const char* reason) {
    for (const char* format : {"table", "json"}) {
      const std::string line = Text(command.verb, " ", command.arguments, " --output ", format);
      SCOPED_TRACE(Text(line, " as '", login.substr(0, login.find(':')), "'"));
      const CommandResult result = As(login, line);
      // 3 follows many wrong logins. 4 would claim that something may have changed.
      EXPECT_THAT(result.exit_code, ::testing::AnyOf(1, 3));
      EXPECT_THAT(result.errors, ::testing::ContainsRegex(reason));
      if (command.verb == "binlog status") continue;  // lists each node with its error
      EXPECT_EQ(result.output, "");
    }
  }
  void ExpectRefused(const GuardedCommand& command) {
    ExpectRefused(command, "", "(requires|takes) a login");
    ExpectRefused(command, "ada:wrong", "wrong user or password|too many (failed|wrong) logins");
    if (command.least > auth::Role::kReader) ExpectRefused(command, reader_, "may not");
    if (command.least > auth::Role::kWriter) ExpectRefused(command, writer_, "may not");
  }

  TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/cluster";
  std::string operator_program_ = BinaryPath("sextant");  // starts the servers beside it
  std::string endpoint_;
  std::string reader_, writer_;  // logins
};

TEST_F(RefusedCommandsTest, EveryCommandFailsWithTheReason) {
  ASSERT_NO_FATAL_FAILURE(StartCluster("--segment-size 64MiB"));
  for (const GuardedCommand& command : GuardedCommands()) {
    if (!command.verb.starts_with("binlog")) ExpectRefused(command);
  }
  const CommandResult admitted = As(reader_, "cluster status");
  EXPECT_EQ(admitted.exit_code, 0) << admitted.errors;
  EXPECT_THAT(admitted.output, ::testing::HasSubstr("segments streaming"));
}

TEST_F(RefusedCommandsTest, EveryCommandOfBinlogModeFailsWithTheReason) {
  const ScopedFailover failover(Failover::kShipped);
  ASSERT_NO_FATAL_FAILURE(StartCluster("--mode binlog"));
  for (const GuardedCommand& command : GuardedCommands()) {
    if (command.verb.starts_with("binlog") || command.verb == "cluster status") {
      ExpectRefused(command);
    }
  }
}

TEST_F(RefusedCommandsTest, OnlyTheSqlShellPrintsControlCharacters) {
  const ScopedFailover failover(Failover::kShipped);
  ASSERT_NO_FATAL_FAILURE(StartCluster("--mode binlog"));
  ASSERT_EQ(AsOperator("sql -e 'CREATE TABLE \"a\x1b[2J\"(b)'").exit_code, 0);
  const CommandResult dump = AsOperator("binlog dump");
  EXPECT_THAT(dump.output, ::testing::HasSubstr("a\\x1b[2J"));
  EXPECT_EQ(dump.output.find('\x1b'), std::string::npos);
  EXPECT_THAT(AsOperator("sql -e 'SELECT name FROM sqlite_schema'").output,
              ::testing::HasSubstr("a\x1b[2J"))
      << "query results stay as they are";
}

class RefusedByReleaseTest : public RefusedCommandsTest,
                             public ::testing::WithParamInterface<std::string> {};

TEST_P(RefusedByReleaseTest, StatusCommandsFailWithTheReason) {
  SKIP_WITHOUT_RELEASE(GetParam());
  const std::string archive = ReleaseFolder(GetParam()) + "/bin.tar.zst";
  ASSERT_EQ(RunCommand(Text("tar --zstd -xf ", archive, " -C ", folder_.path())).exit_code, 0);
  operator_program_ = folder_.path() + "/bin/sextant";
  ASSERT_NO_FATAL_FAILURE(StartCluster("--segment-size 64MiB"));
  for (const GuardedCommand& command : GuardedCommands()) {
    if (command.verb.ends_with("status") && command.least == auth::Role::kReader)
      ExpectRefused(command);
  }
  EXPECT_EQ(As(reader_, "cluster status").exit_code, 0);
}

INSTANTIATE_TEST_SUITE_P(Releases, RefusedByReleaseTest, ::testing::ValuesIn(Releases()),
                         NameOfRelease);

}  // namespace
}  // namespace sextant::testing
