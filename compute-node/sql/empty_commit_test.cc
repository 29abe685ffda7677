// A commit that changes nothing is a commit, and nobody sees a change.
#include "compute-node/sql/empty_commit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "compute-node/sql/connection.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/query.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

class EmptyCommitTest : public ::testing::Test {
 protected:
  // Whether the volume has a newer LSN by it.
  bool CommitsOne() {
    const Lsn before = volume_.head();
    EXPECT_OK(CommitNothing(&volume_, &write_lock_, absl::Seconds(10)));
    return volume_.head() > before;
  }

  MemoryVolume volume_;
  VolumeVfs vfs_{&volume_};
  compute::WriteLock write_lock_;
};

TEST_F(EmptyCommitTest, EachHasAnLsnAndTheDatabaseStays) {
  EXPECT_FALSE(CommitsOne()) << "there is no database";
  auto connection = Connection::Open(vfs_, {});
  ASSERT_OK(connection);
  (*connection)->file().SetHoldsWriteLock(true);
  sqlite3* const db = (*connection)->db();
  Query(db, "CREATE TABLE t(x); INSERT INTO t VALUES(1)");
  EXPECT_TRUE(CommitsOne());
  EXPECT_TRUE(CommitsOne());
  EXPECT_EQ(Query(db, "INSERT INTO t VALUES(2); SELECT sum(x) FROM t; PRAGMA integrity_check"),
            "3\nok\n");
  EXPECT_TRUE(CommitsOne());
}

}  // namespace
}  // namespace sextant::sql
