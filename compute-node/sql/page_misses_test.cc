// Requests that miss a page: they wait without the write lock or a thread, and take effect once.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "tests/support/await.h"
#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

constexpr char kUpdate[] = "UPDATE big SET n = n + 1 WHERE id = 100 RETURNING n";
constexpr char kSelect[] = "SELECT n FROM big WHERE id = 100";

class PageMissTest : public SessionTest {
 protected:
  PageMissTest() {
    Elsewhere(
        "CREATE TABLE big(id INTEGER PRIMARY KEY, n, filler); CREATE TABLE small(id INTEGER "
        "PRIMARY KEY, v UNIQUE); WITH RECURSIVE c(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM c "
        "WHERE i < 2000) INSERT INTO big SELECT i, 0, zeroblob(900) FROM c");
    EXPECT_TRUE(client_.Run("SELECT * FROM small").ok());  // loads the schema
    EvictBig();
  }
  ~PageMissTest() override {
    volume_.HoldFetches(false);
    testing::Await([this] { return volume_.open_views() == 0; });
  }

  // On other connections, so that SQLite's own cache hides no page from the tested ones.
  std::string Elsewhere(const std::string& script) {
    SqlExecutor other(&volume_, &write_lock_, {.threads = 1});
    const Answer answer = SqlClient(other).Script(script);
    EXPECT_TRUE(answer.ok()) << answer.message();
    return answer.rows();
  }
  void EvictBig() {
    volume_.Evict();
    Elsewhere("INSERT INTO small(v) VALUES('x'); DELETE FROM small WHERE v = 'x'");
  }
  // Returns when the request waits for a page.
  std::future<Answer> StartAndMiss(Request request) {
    volume_.HoldFetches(true);
    const uint64_t before = volume_.counters().fetches;
    std::future<Answer> answer = client_.Start(std::move(request));
    EXPECT_TRUE(testing::Await([&] { return volume_.counters().fetches > before; }));
    return answer;
  }
  Answer Release(std::future<Answer> answer) {
    volume_.HoldFetches(false);
    return answer.get();
  }
  bool HoldsWriteLock() { return client_.session().write_lock_time().has_value(); }
  void MakeQuick(const std::string& sql) {
    EXPECT_TRUE(testing::Await([&] {
      std::future<Answer> answer = client_.Start(sql);
      const bool is_ready = IsReady(answer);
      return answer.get().ok() && is_ready;
    }));
  }
  static Request Atomic(std::vector<std::string> statements) {
    Request request = MakeRequest(std::move(statements));
    request.is_atomic = true;
    return request;
  }

  SqlClient client_{*executor_};
};

TEST_F(PageMissTest, OthersCommitWhileAWriteWaitsForItsPage) {
  std::future<Answer> update = StartAndMiss(MakeRequest({kUpdate}));
  EXPECT_FALSE(HoldsWriteLock());
  EXPECT_EQ(Elsewhere("INSERT INTO small(v) VALUES(1) RETURNING v"), "1;");
  EXPECT_EQ(Release(std::move(update)).rows(), "1;");
  EXPECT_EQ(Elsewhere("SELECT sum(n) FROM big"), "1;");
}

TEST_F(PageMissTest, AnAtomicRequestRunsAgainOnTheNewestStateAndTakesEffectOnce) {
  std::future<Answer> atomic = StartAndMiss(
      Atomic({"SELECT count(*), last_insert_rowid(), changes(), total_changes() FROM small",
              "INSERT INTO small(v) VALUES('mine') RETURNING id", kUpdate}));
  EXPECT_FALSE(HoldsWriteLock());
  Elsewhere("INSERT INTO small(v) VALUES('theirs')");
  const Answer answer = Release(std::move(atomic));
  EXPECT_EQ(answer.rows(), "1|0|0|0;2;1;") << answer.message();
  EXPECT_EQ(client_.Run("SELECT last_insert_rowid(), changes(), total_changes()").rows(), "2|1|2;");
  EXPECT_EQ(Elsewhere("SELECT v FROM small ORDER BY id"), "theirs;mine;");
}

// The base of a new page is first read when the commit is prepared.
TEST_F(PageMissTest, AMissAtTheCommitRestartsToo) {
  for (const bool is_atomic : {false, true}) {
    volume_.Evict(PageNo(std::stoull(Elsewhere("PRAGMA page_count"))));
    Request request = MakeRequest({"INSERT INTO big(filler) VALUES(zeroblob(4500)) RETURNING n"});
    request.is_atomic = is_atomic;
    Elsewhere("SELECT count(*) FROM big");
    std::future<Answer> insert = StartAndMiss(request);
    EXPECT_FALSE(HoldsWriteLock());
    const Answer answer = Release(std::move(insert));
    EXPECT_EQ(answer.rows(), "NULL;") << answer.message();
  }
  EXPECT_EQ(client_.Run("SELECT count(*) FROM big").rows(), "2002;");
  EXPECT_EQ(client_.Run("PRAGMA integrity_check").rows(), "ok;");
}

TEST_F(PageMissTest, AWriteThatKeepsMissingWaitsInTheEnd) {
  SqlExecutor unscouted(&volume_, &write_lock_, {.threads = 1, .connection = {.scouts = false}});
  const Answer answer = SqlClient(unscouted).Run("UPDATE big SET n = n + 1");
  ASSERT_TRUE(answer.ok()) << answer.message();
  EXPECT_EQ(volume_.counters().async_reads, 4u);
  EXPECT_EQ(Elsewhere("SELECT sum(n), max(n) FROM big"), "2000|1;");
}

TEST_F(PageMissTest, MuchWorkIsNotRepeated) {
  const Answer answer = client_.Run(
      Atomic({"WITH RECURSIVE c(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM c WHERE i < 50000) "
              "SELECT count(*) FROM c",
              kUpdate}));
  EXPECT_EQ(answer.rows(), "50000;1;") << answer.message();
  EXPECT_EQ(volume_.counters().async_reads, 0u);
}

TEST_F(PageMissTest, AnOpenTransactionKeepsTheLockAndItsChanges) {
  client_.Run("BEGIN EXCLUSIVE");
  client_.Run("INSERT INTO small(v) VALUES(1)");
  std::future<Answer> update = StartAndMiss(MakeRequest({kUpdate}));
  EXPECT_TRUE(HoldsWriteLock());
  EXPECT_EQ(Release(std::move(update)).rows(), "1;");
  EXPECT_TRUE(client_.Run("COMMIT").ok());
  EXPECT_EQ(Elsewhere("SELECT v FROM small"), "1;");
}

TEST_F(PageMissTest, AWriteAfterASchemaChangeKeepsTheStatistics) {
  constexpr char kPlan[] = "EXPLAIN QUERY PLAN SELECT * FROM big WHERE n = 0 AND id > 1900";
  Elsewhere("CREATE INDEX by_n ON big(n, filler)");
  EXPECT_EQ(client_.Run(kSelect).rows(), "0;");  // EXPLAIN alone does not notice a new schema.
  ASSERT_THAT(client_.Run(kPlan).rows(), HasSubstr("by_n"));
  Elsewhere("ANALYZE");
  volume_.Evict();
  EXPECT_EQ(client_.Run(kUpdate).rows(), "1;");
  EXPECT_THAT(client_.Run(kPlan).rows(), HasSubstr("PRIMARY KEY"));
}

TEST_F(PageMissTest, AWriteThatQueuedBehindASchemaChangeWaitsForTheStatistics) {
  SqlExecutor elsewhere(&volume_, &write_lock_, {.threads = 1});
  SqlClient other(elsewhere);
  ASSERT_TRUE(other.Script("BEGIN EXCLUSIVE; ANALYZE").ok());
  std::future<Answer> update = client_.Start(kUpdate);
  EXPECT_TRUE(testing::Await([this] { return write_lock_.waiting() == 1; }));
  volume_.Evict();
  EXPECT_TRUE(other.Run("COMMIT").ok());
  EXPECT_EQ(update.get().rows(), "1;");
  EXPECT_EQ(volume_.counters().async_reads, 0u);
}

TEST_F(PageMissTest, AWriteWhosePageDoesNotComeFailsAndChangesNothing) {
  volume_.HoldFetches(true);
  Request request = MakeRequest({kUpdate});
  request.timeout = absl::Milliseconds(200);
  const Answer late = client_.RunInTime(request);
  volume_.HoldFetches(false);
  ASSERT_FALSE(late.ok());
  EXPECT_THAT(late.message(), HasSubstr("for page"));
  EXPECT_EQ(late.error.value_or(Error()).code, absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(late.error.value_or(Error()).outcome, Outcome::kNotCommitted);
  EXPECT_EQ(client_.Run(kUpdate).rows(), "1;");
}

TEST_F(PageMissTest, AnInterruptEndsTheWait) {
  std::future<Answer> update = StartAndMiss(MakeRequest({kUpdate}));
  client_.session().Interrupt(absl::CancelledError("killed"));
  EXPECT_EQ(update.get().message(), "killed");
  volume_.HoldFetches(false);
  EXPECT_EQ(Elsewhere(kSelect), "0;");
}

TEST_F(PageMissTest, AQuickReadWaitsWithoutAWorker) {
  // A busy machine may find a run slow, and then gives the next one to a worker.
  EXPECT_TRUE(testing::Await([this] {
    MakeQuick(kSelect);
    EvictBig();
    const MemoryVolume::Counters before = volume_.counters();
    EXPECT_EQ(Release(StartAndMiss(MakeRequest({kSelect}))).rows(), "0;");
    const MemoryVolume::Counters after = volume_.counters();
    return after.async_reads - before.async_reads == after.fetches - before.fetches;
  }));
}

TEST_F(PageMissTest, AReadBecomesQuickThoughEachRunWaitsForAPage) {
  EXPECT_TRUE(testing::Await([this] {
    EvictBig();
    EXPECT_EQ(Release(StartAndMiss(MakeRequest({kSelect}))).rows(), "0;");
    return volume_.counters().async_reads > 0;
  }));
}

}  // namespace
}  // namespace sextant::sql
