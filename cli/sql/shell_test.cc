// The shell against a real SqlService on a volume in memory, and against the sqlite3 shell.
#include "cli/sql/shell.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <future>
#include <sstream>

#include "common/base/text.h"
#include "tests/support/shell_testing.h"

namespace sextant::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(WaitLineTest, ShowsTheNodesWorkAndWipesIt) {
  std::ostringstream terminal;
  std::promise<void> drawn;
  int polls = 0;
  const auto describe = [&] {
    if (++polls == 2) drawn.set_value();
    return "committing";
  };
  WaitLine line(&terminal, describe, absl::Milliseconds(1));
  line.Begin();
  drawn.get_future().wait();
  line.End();
  EXPECT_THAT(terminal.str(), ::testing::EndsWith("committing\033[?7h\r\033[K"));
}

TEST_F(ShellTest, RunsAScriptAndPrintsRows) {
  EXPECT_EQ(Run("create table t(a, b);\ninsert into t values(1, 'x'), (2, null);\n"
                "select * from t order by a; select count(*) from t"),
            "1|x\n2|\n2\n");
  EXPECT_TRUE(result_.ok()) << err_.str();
}

TEST_F(ShellTest, RefusesAMysqlDumpBeforeItDropsATable) {
  const std::string rows = "INSERT INTO m VALUES ('a\\nb'); INSERT INTO m VALUES ('c');\n";
  Run("CREATE TABLE m(t); INSERT INTO m VALUES ('plain');");
  for (const std::string title :
       {"-- MySQL dump 10.13\n", "/*M!999999\\- enable the sandbox mode */\n",
        "/*!40101 SET NAMES utf8mb4 */;\r\n"}) {
    for (const ShellOptions& options : {Options(), NoBail()}) {
      Run(title + "DROP TABLE m;\n", options);
      EXPECT_THAT(err_.str(), HasSubstr("is a MySQL dump"));
      EXPECT_FALSE(result_.ok());
      EXPECT_EQ(Run("SELECT t FROM m"), "plain\n");
    }
  }
  ShellOptions allowing = Options();
  allowing.keeps_backslashes = true;
  EXPECT_EQ(Run("-- MariaDB dump 10.19\n" + rows + "SELECT t FROM m", allowing),
            "plain\na\\nb\nc\n");
  EXPECT_EQ(Run("SELECT '\n-- MySQL dump 10.13\n' > '';\n" + rows), "1\n");
  EXPECT_EQ(err_.str(), "");
}

TEST_F(ShellTest, GoesOnAfterErrorsAndNamesTheirLines) {
  EXPECT_EQ(Run("create table t(a unique);\ninsert into t values(1);\n\ninsert into t values(1);\n"
                "insert into t values(2);\nselect * from nope;\n-- comment\nselect a from t;\n",
                NoBail()),
            "1\n2\n");
  EXPECT_THAT(err_.str(), HasSubstr("Error: near line 4: UNIQUE constraint failed: t.a"));
  EXPECT_THAT(err_.str(), HasSubstr("Error: near line 6: no such table: nope"));
  EXPECT_FALSE(result_.ok());
}

TEST_F(ShellTest, AScriptStopsAtItsFirstErrorAndCommitsNothingOfItsTransaction) {
  EXPECT_EQ(Run("create table t(a); select 1;\nselect * from nope;\nselect 2;\n"), "1\n");
  EXPECT_FALSE(result_.ok());
  for (const std::string wrong : {"select * from nope; ", "select '\xff'; ", "\n.nonsense\n"}) {
    const std::string script = "begin; insert into t values(1); " + wrong + "commit;\n";
    Run(script);
    EXPECT_THAT(err_.str(), HasSubstr("its open transaction is rolled back"));
    EXPECT_FALSE(result_.ok());
    ShellOptions at_prompt = Options();
    at_prompt.run.is_typed = true;
    Shell user(at_prompt);
    user.RunText("select * from nope;");
    EXPECT_FALSE(user.is_done()) << "the prompt goes on";
    user.RunText(".read " + Write("read.sql", script));
    EXPECT_FALSE(user.runner().in_transaction());
    EXPECT_EQ(Run("select count(*) from t;"), "0\n");
  }
}

TEST_F(ShellTest, ADumpThatIsMarkedAsFailedIsAnError) {
  Run("BEGIN TRANSACTION;\nCREATE TABLE a(v);\nROLLBACK; -- due to errors\n");
  EXPECT_THAT(err_.str(), HasSubstr("is incomplete"));
  EXPECT_FALSE(result_.ok());
  EXPECT_EQ(Run("BEGIN;\nCREATE TABLE a(v);\nROLLBACK;\n.tables\n"), "");
  EXPECT_TRUE(result_.ok());
}

TEST_F(ShellTest, ATransientErrorInATransactionStopsTheScriptAndRollsBack) {
  Run("alter database set concurrent_transactions = on;\n"
      "create table t(id integer primary key, n); insert into t values(1, 0), (2, 0);\n");
  Shell holder(Options());
  holder.RunText("begin; update t set n = 5 where id = 2;");
  const std::string locked = "select n from t where id = 2 for update nowait;\n";
  const std::string csv = Write("row.csv", "3,1\n");
  std::string many;
  for (int i = 0; i < 300; ++i) many += "update t set n = n + 1 where id = 1;\n";
  for (const std::string& between :
       {std::string(".print\n"), many, Text(".import ", csv, " t\n")}) {
    Run(Text("begin;\nupdate t set n = 1 where id = 1;\n", between, locked,
             "commit;\ninsert into t values(4, 1);\n"),
        NoBail());
    EXPECT_THAT(err_.str(), HasSubstr("its open transaction is rolled back"));
    EXPECT_TRUE(absl::IsUnavailable(result_)) << result_;
    EXPECT_EQ(Run("select sum(n) from t;\n"), "0\n");
  }
  EXPECT_EQ(Run(locked + "select 'next';\n", NoBail()), "next\n")
      << "outside a transaction it goes on";
  ShellOptions at_prompt = Options();
  at_prompt.run.is_typed = true;
  Shell user(at_prompt);
  user.RunText("begin concurrent; update t set n = 1 where id = 1;" + locked + "commit;");
  EXPECT_TRUE(user.runner().in_transaction()) << "a user may repeat the statement";
}

TEST_F(ShellTest, ManyStatementsTravelInGroupsAndKeepTheirOrder) {
  std::string script = "create table t(a integer primary key);\n";
  for (int i = 1; i <= 2000; ++i) {
    script += Text("insert into t values(", i % 100 == 0 ? 1 : i, ");\n");  // every 100th fails
  }
  script += "select count(*), sum(a) from t;\n";
  EXPECT_EQ(Run(script, NoBail()), Text(1980, "|", 2001000 - 100 * 210, "\n"));
  const std::string errors = err_.str();
  EXPECT_EQ(std::count(errors.begin(), errors.end(), '\n'), 20);
  EXPECT_THAT(errors, HasSubstr("near line 101:"));
  EXPECT_THAT(errors, HasSubstr("near line 2001:"));
}

TEST_F(ShellTest, TransactionsSpanGroups) {
  std::string script = "create table t(a);\nbegin;\n";
  for (int i = 0; i < 1000; ++i) script += "insert into t values(1);\n";
  EXPECT_EQ(Run(script + "rollback;\nselect count(*) from t;\n"), "0\n");
  EXPECT_EQ(Run("drop table t;\n" + script + "commit;\nselect count(*) from t;\n"), "1000\n");
}

TEST_F(ShellTest, DotCommands) {
  EXPECT_EQ(
      Run("create table b(x);\ncreate table a(y);\ncreate index i on a(y);\n.tables\n.indexes\n"
          ".schema b\n.mode csv\n.headers on\nselect 1 as one, 'a b' as two;\n.print done\n"
          ".status\n.quit\nselect 'never';\n"),
      "a  b\ni\nCREATE TABLE b(x);\none,two\r\n1,\"a b\"\r\ndone\nall is well\n");
  EXPECT_TRUE(result_.ok()) << err_.str();
  Run(".nonsense\n.mode nonsense\n.mode\n", NoBail());
  EXPECT_THAT(err_.str(), HasSubstr("there is no command .nonsense"));
  EXPECT_THAT(err_.str(), HasSubstr("there is no mode 'nonsense'"));
  EXPECT_FALSE(result_.ok());
}

TEST_F(ShellTest, ReadsOtherFilesAndWritesToOthers) {
  const std::string inner = Write("inner.sql", "select 'inner';\nselect * from nope;");
  const std::string output = root_ + "/out.txt";
  EXPECT_EQ(Run(Text(".read ", inner, "\n.output ", output,
                     "\nselect 'hidden';\n.output\nselect 'end';\n"),
                NoBail()),
            "inner\nend\n");
  EXPECT_THAT(err_.str(), HasSubstr("near line 2: no such table"));
  std::ifstream file(output);
  EXPECT_EQ(std::string(std::istreambuf_iterator<char>(file), {}), "hidden\n");
}

TEST_F(ShellTest, AWriteThatANodeRefusedToBeginIsNotInDoubt) {
  Shell shell(NoBail());
  shell.RunText("create table t(a);");
  StopServing();
  shell.RunText("insert into t values(1);");
  EXPECT_TRUE(shell.is_done());
  EXPECT_THAT(err_.str(), Not(HasSubstr("UNKNOWN")));
  EXPECT_TRUE(absl::IsUnavailable(shell.result())) << shell.result();
  Serve();
}

TEST_F(ShellTest, StopsWhereTheServerHasEndedATransaction) {
  StopServing();
  Serve(/*idle_write_limit=*/absl::Milliseconds(20));
  Run("create table t(a);");
  for (const char* rest : {"insert into t values(2); commit; insert into t values(3);",
                           "commit; insert into t values(3);"}) {
    Shell shell(NoBail());
    shell.RunText("begin; insert into t values(1);");
    EXPECT_EQ(Run("insert into t values(4); select count(*) from t where a = 1;"), "0\n");
    shell.RunText(rest);
    EXPECT_TRUE(shell.is_done());
    EXPECT_THAT(err_.str(), HasSubstr("was rolled back after 20ms"));
    EXPECT_FALSE(shell.result().ok());
  }
  EXPECT_EQ(Run("select group_concat(a) from t;"), "4,4\n");
}

TEST_F(ShellTest, StopsWhereATransactionCouldNotBegin) {
  Run("create table t(a);");
  Shell holding(Options());
  holding.RunText("begin; insert into t values(1);");
  ShellOptions options = NoBail();
  options.run.timeout_ms = 20;
  EXPECT_EQ(Run("begin;\ninsert into t values(2);\ncommit;\nselect 1;\n", options), "");
  EXPECT_THAT(err_.str(), HasSubstr("near line 1"));
  EXPECT_FALSE(result_.ok());
}

TEST_F(ShellTest, RefusesWhatARequestCannotCarry) {
  EXPECT_EQ(Run("select 1;\nselect '\xff';\nselect 2;\n", NoBail()), "1\n2\n");
  EXPECT_THAT(err_.str(), HasSubstr("near line 2: the statement is not valid UTF-8"));
}

TEST_F(ShellTest, TemporaryTablesAreGoneWithTheirSession) {
  Run("create table temp.a(x);\ncreate temp table b(x);\n");
  EXPECT_EQ(Run("select count(*) from temp.sqlite_schema;\n"), "0\n");
}

TEST_F(ShellTest, ShowsLsns) {
  ShellOptions options = Options();
  options.run.show_lsn = true;
  Run("create table t(a);\n", options);
  EXPECT_THAT(err_.str(), HasSubstr("-- lsn "));
  Run("insert into missing values(1);\n", options);
  EXPECT_THAT(err_.str(), HasSubstr("no such table"));
  EXPECT_THAT(err_.str(), ::testing::Not(HasSubstr("-- lsn ")));
}

}  // namespace
}  // namespace sextant::cli
