// Reads that run on the thread that brings them: which do, and that nothing is lost by trying.
#include <gtest/gtest.h>

#include <future>

#include "tests/support/await.h"
#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {
namespace {

constexpr char kRead[] =
    "SELECT n, (SELECT b FROM t WHERE a = n) FROM (WITH RECURSIVE c(n) AS (VALUES(1) UNION ALL "
    "SELECT n + 1 FROM c WHERE n < ?1) SELECT n FROM c)";

class QuickReadTest : public SessionTest {
 protected:
  QuickReadTest() {
    client_.Run("CREATE TABLE t(a INTEGER PRIMARY KEY, b)");
    client_.Run("INSERT INTO t VALUES(1, 'one')");
    // A busy machine may take its time.
    EXPECT_TRUE(testing::Await([this] { return IsAnsweredHere(); }));
  }
  static Request Read(int64_t rows) {
    Request request = MakeRequest({kRead});
    request.statements[0].parameters = {rows};
    return request;
  }
  // Before Start returns.
  bool IsAnsweredHere() {
    std::future<Answer> answer = client_.Start(Read(1));
    const bool is_ready = IsReady(answer);
    EXPECT_EQ(answer.get().rows(), "1|one;");
    return is_ready;
  }

  SqlClient client_{*executor_};
};

TEST_F(QuickReadTest, SeesWhatWasCommittedMeanwhile) {
  SqlClient other(*executor_);
  other.Run("UPDATE t SET b = 'uno'");
  EXPECT_EQ(client_.Run(Read(1)).rows(), "1|uno;");
}

TEST_F(QuickReadTest, APageThatIsNotInMemoryKeepsNobodyWaiting) {
  SqlClient other(*executor_);
  other.Run("UPDATE t SET b = 'uno'");
  volume_.HangReads(true);
  std::future<Answer> answer = client_.Start(Read(1));  // returns
  volume_.HangReads(false);
  const Answer read = answer.get();
  EXPECT_EQ(read.rows(), "1|uno;") << read.message();
}

TEST_F(QuickReadTest, ALongOneGivesEachRowOnce) {
  const Answer answer = client_.Run(Read(50'000));
  ASSERT_TRUE(answer.ok()) << answer.message();
  EXPECT_GT(answer.responses, 1);
  int64_t next = 1;
  for (const StatementResult& result : answer.results) {
    for (const Row& row : result.rows) ASSERT_EQ(row[0], Value(next++));
  }
  EXPECT_EQ(next, 50'001);
}

TEST_F(QuickReadTest, IsNoneInATransaction) {
  client_.Run("BEGIN");
  client_.Run("INSERT INTO t VALUES(2, 'two')");
  EXPECT_EQ(client_.Run(Read(2)).rows(), "1|one;2|two;");
  client_.Run("ROLLBACK");
  EXPECT_EQ(client_.Run(Read(2)).rows(), "1|one;2|NULL;");
}

}  // namespace
}  // namespace sextant::sql
