// What MySQL's clients are told about a transaction whose session ends near its commit.
#include "frontend/mysql/statements.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "frontend/planetscale/result.h"

namespace sextant::mysql {
namespace {

class TransactionEnd : public ::testing::Test {
 protected:
  // Runs a statement. If it needs the SQL session, that answers with `response`.
  std::string Run(const std::string& text, sql::Response response = {.in_transaction = true}) {
    statements_.AddText(text, /*takes_many=*/false);
    response.is_last = true;
    while (statements_.Next().has_value()) statements_.Take(response);
    return answers_.Take();
  }
  static sql::Response ShutdownAt(size_t statement) {
    return {.error = sql::Error{.code = absl::StatusCode::kUnavailable,
                                .message = "the node stops",
                                .statement_index = statement}};
  }

  planetscale::Result answers_;
  Statements statements_{Session(), &answers_};
};

TEST_F(TransactionEnd, AnImplicitCommitIsNotReportedAsRolledBack) {
  Run("SET autocommit = 0");
  for (const char* committing : {"BEGIN", "CREATE TABLE u(a INT)"}) {
    Run("INSERT INTO t VALUES(1)");
    const std::string answer = Run(committing, ShutdownAt(1));
    EXPECT_THAT(answer, ::testing::HasSubstr("before this statement is committed"));
    EXPECT_THAT(answer, ::testing::Not(::testing::HasSubstr("rolled back")));
    EXPECT_FALSE(statements_.is_in_transaction());
  }
  Run("INSERT INTO t VALUES(1)");
  EXPECT_THAT(Run("BEGIN", ShutdownAt(0)), ::testing::HasSubstr("rolled back"));
}

// The edge answers so when it loses the node.
TEST_F(TransactionEnd, AReleaseWithAnUnknownOutcomeStaysUnknown) {
  Run("SAVEPOINT s");
  sql::Response lost = ShutdownAt(0);
  lost.error->outcome = sql::Outcome::kUnknown;
  lost.in_transaction = lost.is_rolled_back = true;
  EXPECT_THAT(Run("RELEASE s", lost), ::testing::HasSubstr("errno 1180"));
  EXPECT_THAT(Run("COMMIT"), ::testing::HasSubstr("errno 1180"));
}

TEST_F(TransactionEnd, ARollbackSucceedsWhenTheEdgeLosesTheNode) {
  Run("BEGIN");
  sql::Response lost = ShutdownAt(0);
  lost.error->code = absl::StatusCode::kAborted;
  lost.in_transaction = lost.is_rolled_back = true;
  EXPECT_THAT(Run("ROLLBACK", lost), ::testing::Not(::testing::HasSubstr("errno")));
  EXPECT_FALSE(statements_.is_in_transaction());
  Run("BEGIN");
  EXPECT_THAT(Run("COMMIT", lost), ::testing::HasSubstr("errno 1213"));
}

}  // namespace
}  // namespace sextant::mysql
