// When a transaction that has ended counts as lost.
#include "sql/request/transaction_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "sql/request/outline.h"

namespace sextant::sql {
namespace {

constexpr int kSyntax = 1, kIoError = 10, kUnique = 2067;

Statement Outlined(const std::string& sql) {
  Statement statement{.sql = sql};
  Outline(&statement);
  return statement;
}

TransactionRules After(const std::vector<std::string>& opening) {
  TransactionRules rules;
  for (const std::string& sql : opening) {
    const Statement statement = Outlined(sql);
    rules.Settle(/*is_open=*/true, &statement);
  }
  return rules;
}

// The statement fails with this code, and no transaction is open afterwards.
bool IsLost(TransactionRules rules, const std::string& sql, int sqlite_code = kIoError) {
  const Statement statement = Outlined(sql);
  const Error error{.sqlite_code = sqlite_code, .message = "it failed"};
  rules.Settle(/*is_open=*/false, &statement, &error);
  return rules.is_rolled_back();
}

TEST(TransactionRulesTest, AnyStatementButItsEndCanLoseATransaction) {
  for (const char* sql : {"SELECT 1", "DELETE FROM t", "SAVEPOINT b", "RELEASE a", "ROLLBACK TO a"})
    EXPECT_TRUE(IsLost(After({"BEGIN", "SAVEPOINT a"}), sql)) << sql;
  for (const char* sql : {"COMMIT", "END", "ROLLBACK"}) EXPECT_FALSE(IsLost(After({"BEGIN"}), sql));
  EXPECT_FALSE(IsLost({}, "DELETE FROM t"));
}

TEST(TransactionRulesTest, ToReleaseTheSavepointThatBeganATransactionIsItsCommit) {
  EXPECT_FALSE(IsLost(After({"SAVEPOINT a", "SAVEPOINT b"}), "RELEASE SAVEPOINT \"A\""));
  EXPECT_TRUE(IsLost(After({"SAVEPOINT a", "SAVEPOINT b"}), "RELEASE b"));
  EXPECT_TRUE(IsLost(After({"SAVEPOINT a", "SAVEPOINT a", "ROLLBACK TO a"}), "RELEASE a"));
  EXPECT_FALSE(IsLost(After({"SAVEPOINT a", "SAVEPOINT a", "RELEASE a"}), "RELEASE a"));
  EXPECT_FALSE(
      IsLost(After({"SAVEPOINT a", "SAVEPOINT b", "SAVEPOINT a", "ROLLBACK TO b"}), "RELEASE a"));
}

TEST(TransactionRulesTest, AConstraintIsTheClientsOwnEndUnlessTheServerHasRolledBack) {
  TransactionRules rules = After({"BEGIN"});
  EXPECT_FALSE(IsLost(rules, "INSERT OR ROLLBACK INTO t VALUES(1)", kUnique));
  rules.NoteAbort("because the statement could not be undone");
  EXPECT_TRUE(IsLost(rules, "INSERT INTO t VALUES(1)", kUnique));
  EXPECT_FALSE(IsLost(rules, "COMMIT"));
}

TEST(TransactionRulesTest, AFailedBeginRefusesWhatFollowsUnlessItWasNoSql) {
  EXPECT_TRUE(IsLost({}, "BEGIN"));
  EXPECT_TRUE(IsLost({}, "SAVEPOINT a"));
  EXPECT_FALSE(IsLost({}, "BEGIN WORK", kSyntax));
}

TEST(TransactionRulesTest, ATransactionThatEndsUnnoticedIsLost) {
  TransactionRules rules = After({"BEGIN"});
  const Statement query = Outlined("SELECT 1");
  EXPECT_TRUE(rules.Settle(/*is_open=*/false, &query));
  EXPECT_THAT(std::string(rules.Admit(Verb::kCommit, false).status().message()),
              ::testing::HasSubstr("nothing was committed"));
}

}  // namespace
}  // namespace sextant::sql
