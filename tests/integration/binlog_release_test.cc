// The traditional path beside the previous release, as during an upgrade: each may follow the
// other, and their folders open. Without that release these tests skip, and say so.
//
// The SQL is such that replicas are easily lost by it.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "absl/strings/str_join.h"
#include "tests/integration/binlog_processes.h"
#include "tests/support/releases.h"

namespace sextant::testing {
namespace {

constexpr const char* kStatements[] = {
    "CREATE TEMP TABLE tt(a); ANALYZE tt",
    "\xef\xbb\xbf"
    "CREATE TABLE marked(a); INSERT INTO marked VALUES(1)",
    "CREATE TABLE w(r REAL, k INTEGER PRIMARY KEY) WITHOUT ROWID;"
    "INSERT INTO w VALUES(1.5, 9007199254740993); DELETE FROM w",
    "CREATE TABLE g(id INTEGER PRIMARY KEY, v AS (a), a, r REAL, u UNIQUE);"
    "INSERT INTO g(a, r, u) VALUES(1, 1, 1), (2, 2, 2)",
    "UPDATE g SET u = 3",  // fails, and is undone
    "CREATE TABLE a(x); INSERT INTO a VALUES(1); ALTER TABLE a ADD COLUMN y DEFAULT 'new';"
    "CREATE TABLE b(x, y DEFAULT 'new'); INSERT INTO b SELECT * FROM a",
    "CREATE TABLE i(id INTEGER PRIMARY KEY)",
    "INSERT OR IGNORE INTO i VALUES(1), ('abc')",  // fails, and leaves nothing
    "BEGIN; UPDATE g SET u = u + 1; ALTER TABLE g ADD COLUMN z DEFAULT 4; DELETE FROM g WHERE a = "
    "1;"
    "CREATE TABLE c AS SELECT * FROM g; COMMIT; ANALYZE; PRAGMA user_version = 5",
};

class BinlogSqlTest : public BinlogTest {
 protected:
  void RunAll() {
    SqlClient client(nodes_[0].address);
    for (const char* sql : kStatements) client.Execute(sql).IgnoreError();
  }
};

class BinlogReleaseTest : public BinlogSqlTest, public ::testing::WithParamInterface<std::string> {
 protected:
  void SetUp() override {
    SKIP_WITHOUT_RELEASE(GetParam());
    std::filesystem::create_directory(release_);
    Unpack("bin.tar.zst", "");
  }
  void Unpack(const char* archive, const char* members) const {
    const CommandResult unpacked = RunCommand(
        Text("tar -C ", release_, " -xf ", ReleaseFolder(GetParam()), "/", archive, " ", members));
    ASSERT_EQ(unpacked.exit_code, 0) << unpacked.errors;
  }

  const std::string release_ = folder_.path() + "/release";
};

TEST_F(BinlogSqlTest, ReplicasFollowWhateverSqlThereIs) {
  Up(/*replicas=*/1, /*acks=*/0);
  RunAll();
  AwaitEqual();
}

TEST_P(BinlogReleaseTest, AnOldReplicaFollowsThisSource) {
  Plan(/*replicas=*/2, /*acks=*/0);
  nodes_[1].binary = release_ + "/bin/sextant-compute-node";
  StartAll();
  RunAll();
  AwaitEqual();
}

// The folders of a released source and its replica; the old source goes on until the new replica
// leads, and follows that.
TEST_P(BinlogReleaseTest, AReleasedClusterIsUpgradedByAFailover) {
  ASSERT_NO_FATAL_FAILURE(Unpack("data.tar.zst", "binlog binlog.expected"));
  Plan(/*replicas=*/1, /*acks=*/1);
  std::filesystem::rename(release_ + "/binlog/source", nodes_[0].folder);
  std::filesystem::rename(release_ + "/binlog/replica-1", nodes_[1].folder);
  nodes_[0].binary = release_ + "/bin/sextant-compute-node";
  StartAll();
  Do(nodes_[0], "CREATE TABLE later(a INTEGER PRIMARY KEY, b); INSERT INTO later VALUES(1, 1)");
  Do(nodes_[0], "UPDATE later SET b = 2");
  ASSERT_EQ(PromoteAnyBut({&nodes_[0]}), &nodes_[1]);
  Do(nodes_[1], "UPDATE later SET b = 3");
  SqlClient client(nodes_[1].address);
  const auto big = client.Execute("SELECT count(*), sum(k), sum(length(v)) FROM big");
  ASSERT_OK(big.status());
  std::string expected;
  std::getline(std::ifstream(release_ + "/binlog.expected"), expected);
  EXPECT_EQ(absl::StrJoin(big->rows.front(), "|"), expected);
  AwaitEqual();
}

INSTANTIATE_TEST_SUITE_P(Releases, BinlogReleaseTest, ::testing::ValuesIn(Releases()),
                         NameOfRelease);

}  // namespace
}  // namespace sextant::testing
