// A scout obeys each limit of its order, and its pages are well formed.
#include <gtest/gtest.h>

#include "compute-node/sql/guards/sql_budget.h"
#include "compute-node/sql/scout/scout.h"
#include "compute-node/sql/scout/stand_ins.h"
#include "tests/scout/cold_database.h"

namespace sextant::sql {
namespace {

class ScoutLimitTest : public ::testing::Test {
 protected:
  ScoutLimitTest() { db_.Load("CREATE TABLE t(v); INSERT INTO t VALUES(1)"); }

  changes::PageBytes Read(PageNo page) {
    const compute::PageRef ref =
        *db_.volume.ReadPage(**db_.volume.OpenView(db_.volume.head()), page);
    return {ref, &ref->bytes};
  }
  ScoutReport Scout(const std::string& sql) {
    statement_.sql = sql;
    return pool_.Run(order_);
  }

  static constexpr char kEndless[] = "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i FROM c) ";
  ColdDatabase db_{4096, 64, false};
  ScoutPool pool_;
  ScoutedStatement statement_;
  ScoutOrder order_{.statement = statement_,
                    .read = [this](PageNo page, bool /*may_wait*/) { return Read(page); },
                    .is_cancelled = [] { return false; },
                    .max_work = 1'000'000'000,
                    .max_memory_bytes = 4 << 20};
};

TEST_F(ScoutLimitTest, ItsWorkIsLimited) {
  order_.max_work = 1000;
  EXPECT_LE(Scout(Text(kEndless, "SELECT count(*) FROM c")).work, 1001);
}

TEST_F(ScoutLimitTest, ACancellationEndsIt) {
  order_.is_cancelled = [calls = 0]() mutable { return ++calls >= 100; };
  EXPECT_NEAR(Scout(Text(kEndless, "SELECT count(*) FROM c")).work, 100, 2);
}

TEST_F(ScoutLimitTest, ItsMemoryIsLimitedAndHiddenFromTheStatementsWatch) {
  const MemoryWatch watch([] {
    ADD_FAILURE() << "the watch was asked";
    return false;
  });
  const std::string insert = Text(kEndless, "INSERT INTO t SELECT zeroblob(100000) FROM c LIMIT ");
  EXPECT_FALSE(Scout(insert + "60").is_complete);
  EXPECT_TRUE(Scout(insert + "20").is_complete);
}

TEST_F(ScoutLimitTest, ItsChangesReachNeitherTheVolumeNorItsNextRun) {
  const Lsn head = db_.volume.head();
  EXPECT_TRUE(Scout("UPDATE t SET v = 'no JSON'").is_complete);
  EXPECT_TRUE(Scout("SELECT json(v) FROM t").is_complete);
  EXPECT_EQ(db_.volume.head(), head);
}

TEST_F(ScoutLimitTest, ItFollowsChangesOfTheSchema) {
  EXPECT_FALSE(Scout("SELECT w FROM t").is_complete);
  db_.Load("ALTER TABLE t ADD COLUMN w");
  EXPECT_TRUE(Scout("SELECT w FROM t").is_complete);
}

TEST_F(ScoutLimitTest, NoOverflowPageBeginsAsATreesPageDoes) {
  StandIns stand_ins(*Read(PageNo(0)), StandIns::kNulls);
  for (uint64_t page = 7; page < UINT32_MAX; page += 1 << 24) {
    EXPECT_FALSE(
        changes::Node::Parse(0, std::make_shared<std::string>(stand_ins.Make(PageNo(page))), 4096)
            .ok());
  }
}

}  // namespace
}  // namespace sextant::sql
