// Cold statements take few round trips, and a write takes them without the write lock.
#include <gtest/gtest.h>

#include "compute-node/sql/guards/crash_book.h"
#include "tests/scout/cold_database.h"

namespace sextant::sql {
namespace {

// The ids of `sparse` were drawn, so its pages lie in no order.
constexpr char kColdTables[] = R"(
  CREATE VIEW n AS WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 20000)
    SELECT i, i * 7919 % 20011 k, i * 2654435761 % 4294967291 r FROM c;
  CREATE TABLE dense(id INTEGER PRIMARY KEY, k INT, a TEXT UNIQUE, n INT NOT NULL, v);
  CREATE TABLE sparse(id INTEGER PRIMARY KEY, k INT REFERENCES dense ON DELETE CASCADE, v);
  CREATE INDEX dense_k ON dense(k); CREATE INDEX sparse_k ON sparse(k);
  INSERT INTO dense SELECT i, k, hex(r), 0, zeroblob(200) FROM n;
  INSERT INTO sparse SELECT r * 1000003, i, zeroblob(200) FROM n;)";
constexpr char kByIndex[] = "SELECT sum(n) FROM dense WHERE k < 1000";

struct ColdTables : ColdDatabase {
  explicit ColdTables(size_t cache_pages = 65536, bool scouts = true)
      : ColdDatabase(1024, cache_pages, scouts) {
    Load(kColdTables);
  }
  ColdVolume::Traffic ExpectBatches(const Statement& statement, uint64_t pages_per_trip) {
    ColdVolume::Traffic traffic = RunCold(statement);
    EXPECT_GT(traffic.pages, 500U) << statement.sql;
    EXPECT_LT(traffic.round_trips, traffic.pages / pages_per_trip)
        << statement.sql << ": " << traffic.pages;
    EXPECT_LT(traffic.unused.size(), traffic.pages / 3) << statement.sql;
    return traffic;
  }
};

TEST(RoundTrips, QueriesFetchTheirPagesInBatches) {
  ColdTables db;
  for (const char* sql :
       {kByIndex, "SELECT sum(length(v)) FROM sparse WHERE k < 1000",
        "SELECT sum(n) FROM (SELECT k FROM n LIMIT 1000) x CROSS JOIN dense ON id = x.k",
        "SELECT sum(n) FROM (SELECT r FROM n WHERE i % 20 = 0) CROSS JOIN dense ON a = hex(r)"}) {
    db.ExpectBatches({sql}, 20);
  }
  db.ExpectBatches({.sql = "SELECT v FROM dense WHERE k < ?", .parameters = {int64_t{1000}}}, 20);
}

TEST(RoundTrips, AStatementMayNeedManyTimesTheCache) {
  ColdTables(512).ExpectBatches({"SELECT sum(n) FROM dense WHERE k < 3000"}, 5);
}

TEST(RoundTrips, ScansNeedNoScoutInEitherDirectionOrBesideAnIndex) {
  ColdTables db(65536, /*scouts=*/false);
  for (const char* sql :
       {"SELECT id FROM sparse ORDER BY id", "SELECT id FROM sparse ORDER BY id DESC",
        "SELECT n FROM dense ORDER BY id DESC"}) {
    EXPECT_EQ(db.ExpectBatches({sql}, 20).peeks, 0U);
  }
  // Each page of the index takes a round trip.
  db.ExpectBatches({"DELETE FROM sparse NOT INDEXED WHERE k % 9 = 0"}, 5);
}

TEST(RoundTrips, WritesFetchTheirPagesWithoutTheLock) {
  ColdTables db;
  db.Load("PRAGMA foreign_keys = ON");
  int under_lock = 0;
  db.volume.on_fetch = [&] { under_lock += db.client.session().write_lock_time() ? 1 : 0; };
  for (const char* sql : {"UPDATE dense SET n = n + 1 WHERE k < 1000",
                          "DELETE FROM dense WHERE k BETWEEN 5000 AND 5500",
                          "INSERT INTO dense(k, a, n) SELECT k, hex(r) || 'x', 0 FROM n LIMIT 1000",
                          "INSERT INTO dense(id, n) SELECT k, 0 FROM n WHERE i < 1000 ON CONFLICT "
                          "DO UPDATE SET n = n + 1"}) {
    db.ExpectBatches({sql}, 20);
    // The commit reads free and new pages, which no scout sees.
    EXPECT_LT(std::exchange(under_lock, 0), 8) << sql;
  }
}

TEST(RoundTrips, SoDoesAnAtomicRequest) {
  ColdTables db;
  db.Load("SELECT 1 FROM dense LIMIT 1");
  db.volume.EmptyCache();
  int under_lock = 0;
  db.volume.on_fetch = [&] { under_lock += db.client.session().write_lock_time() ? 1 : 0; };
  Request request = MakeRequest({"SELECT 1", "UPDATE dense SET n = n + 1 WHERE k < 1000"});
  request.is_atomic = true;
  EXPECT_EQ(db.client.Run(request).message(), "");
  EXPECT_LE(under_lock, 1);
}

TEST(RoundTrips, AWriteBeyondItsShareOrInATransactionIsScoutedToo) {
  const Statement update{"UPDATE dense SET n = n + 1 WHERE k < 1000"};
  ColdTables db(2048);
  db.ExpectBatches(update, 20);
  for (const char* begin : {"BEGIN IMMEDIATE", "BEGIN CONCURRENT"}) {
    db.Load(begin);
    db.ExpectBatches(update, 20);
    db.Load("COMMIT");
  }
  EXPECT_EQ(db.client.Run("SELECT DISTINCT n FROM dense WHERE k < 1000").rows(), "3;");
}

TEST(RoundTrips, AScoutTakesNoRandomNumbersFromATransactionThatIsReplayed) {
  ColdTables db;
  db.Load("BEGIN CONCURRENT");
  db.RunCold({"UPDATE dense SET n = random() % 1000 WHERE k < 1000"});
  const std::string sum = db.client.Run(kByIndex).rows();
  EXPECT_TRUE(SqlClient(db.executor).Run("DELETE FROM sparse WHERE k = 1").ok());
  db.Load("COMMIT");
  EXPECT_EQ(db.client.Run(kByIndex).rows(), sum);
}

TEST(RoundTrips, TheWatchCountsPagesAndWaits) {
  ColdTables db(65536, /*scouts=*/false);
  const PageCosts before = db.watch.page_costs();
  const ColdVolume::Traffic traffic = db.RunCold({kByIndex});
  EXPECT_EQ(db.watch.page_costs().fetched_pages - before.fetched_pages, traffic.pages);
  EXPECT_NEAR(db.watch.page_costs().waits - before.waits, traffic.round_trips,
              20);  // Scans do not wait.
}

TEST(RoundTrips, ATextInTheCrashBookIsNotScouted) {
  constexpr char kCrashed[] = "SELECT sum(n) FROM dense WHERE k < 777";
  ASSERT_TRUE(CrashBook::Open(-1));
  ColdTables db;
  EXPECT_GT(db.RunCold({kCrashed}).peeks, 0U);
  const RunningSql running(kCrashed);
  ASSERT_TRUE(CrashBook::Note());
  EXPECT_EQ(db.RunCold({kCrashed}).peeks, 0U);
}

// Each is small on real rows, where n is never NULL.
TEST(RoundTrips, AScoutThatWouldNeverEndOrFillTheMemoryDoesNotFailItsStatement) {
  ColdTables db;
  for (const char* sql :
       {"WITH RECURSIVE c(x) AS (SELECT n + 0 FROM dense WHERE k < 50 UNION ALL SELECT x FROM c "
        "WHERE x IS NULL) "
        "SELECT count(*) FROM c",
        "WITH RECURSIVE c(x) AS (SELECT n + 0 FROM dense WHERE k < 50 UNION ALL SELECT x FROM c "
        "WHERE x IS NULL) "
        "INSERT INTO sparse(v) SELECT zeroblob(ifnull(x, 200000)) FROM c",
        "SELECT length(hex(zeroblob(ifnull(n + 0, 200000000)))) FROM dense WHERE k < 50"}) {
    EXPECT_GT(db.RunCold({sql}).peeks, 0U);
  }
}

}  // namespace
}  // namespace sextant::sql
