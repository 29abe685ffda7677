// SQLite on the VFS, without a network: what transactions see, and what is said when they cannot.
#include "client/extension/vfs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "client/extension/complaint.h"
#include "client/extension/extension.h"
#include "client/extension/fake_source_testing.h"
#include "common/base/text.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::extension {
namespace {

using ::testing::HasSubstr;

// What places lead to, while a test runs.
std::shared_ptr<FakeSource> the_source;

absl::StatusOr<Opened> OpenFake(const Place& place) {
  Opened opened{.database = std::make_shared<Database>(
                    the_source, DatabaseOptions{.hold_after = absl::InfiniteDuration(),
                                                .patience = absl::ZeroDuration()}),
                .endpoints = place.name};
  if (!place.as_of.has_value()) return opened;
  auto held = the_source->Hold(*place.as_of);
  if (!held.ok()) return held.status();
  opened.as_of = *std::move(held);
  return opened;
}

class Connection {
 public:
  explicit Connection(const std::string& uri) {
    rc_ = sqlite3_open_v2(uri.c_str(), &db_,
                          SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_URI, nullptr);
  }
  ~Connection() { EXPECT_EQ(sqlite3_close(db_), SQLITE_OK); }

  int rc() const { return rc_; }
  std::string error() const { return sqlite3_errmsg(db_); }
  // The first value of the last statement, or the error.
  std::string One(const std::string& sql) {
    std::string value;
    const auto take = [](void* to, int, char** columns, char**) {
      *static_cast<std::string*>(to) = columns[0] == nullptr ? "NULL" : columns[0];
      return 0;
    };
    const int rc = sqlite3_exec(db_, sql.c_str(), take, &value, nullptr);
    return rc == SQLITE_OK ? value : error();
  }

 private:
  sqlite3* db_ = nullptr;
  int rc_ = 0;
};

class ExtensionTest : public ::testing::Test {
 protected:
  ExtensionTest() {
    sqlite3* db = nullptr;
    char* message = nullptr;
    EXPECT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
    EXPECT_EQ(Load(db, &message, nullptr, OpenFake), SQLITE_OK_LOAD_PERMANENTLY);
    EXPECT_EQ(sqlite3_close(db), SQLITE_OK);
    the_source = std::make_shared<FakeSource>();
    the_source->Commit("CREATE TABLE t(a INTEGER PRIMARY KEY, b); INSERT INTO t VALUES(1, 'one')");
  }
  ~ExtensionTest() override { the_source = nullptr; }

  static constexpr char kUri[] = "file:host:1?vfs=sextant";
};

TEST_F(ExtensionTest, EachTransactionReadsTheNewestCommit) {
  Connection db(kUri);
  EXPECT_EQ(db.One("SELECT b FROM t"), "one");
  the_source->Commit("UPDATE t SET b = 'two'");
  EXPECT_EQ(db.One("SELECT b FROM t"), "two");
  the_source->Commit("ALTER TABLE t ADD COLUMN c DEFAULT 'new'");
  EXPECT_EQ(db.One("SELECT c FROM t"), "new");
}

TEST_F(ExtensionTest, ATransactionStaysAtItsReadPoint) {
  the_source->Commit("CREATE TABLE u(a); INSERT INTO u VALUES(1)");
  Connection db(kUri);
  EXPECT_EQ(db.One("BEGIN; SELECT a FROM t"), "1");
  the_source->Commit("UPDATE u SET a = 2; UPDATE t SET a = 2");
  // The page of u was not read before.
  EXPECT_EQ(db.One("SELECT u.a || t.a FROM t, u"), "11");
  EXPECT_EQ(db.One("COMMIT; SELECT u.a || t.a FROM t, u"), "22");
}

TEST_F(ExtensionTest, NothingIsFetchedAgainWhileNothingHasChanged) {
  Connection db(kUri);
  EXPECT_EQ(db.One("SELECT b FROM t WHERE a = 1"), "one");
  const int reads = the_source->reads();
  EXPECT_EQ(db.One("SELECT b FROM t WHERE a = 1"), "one");
  EXPECT_EQ(the_source->reads(), reads + 1);  // whether something has
}

TEST_F(ExtensionTest, ANodeThatLagsIsNotBelieved) {
  Connection db(kUri);
  the_source->Commit("UPDATE t SET b = 'two'");
  EXPECT_EQ(db.One("SELECT b FROM t"), "two");
  the_source->Show(10);
  EXPECT_EQ(db.One("SELECT b FROM t"), "disk I/O error");
  EXPECT_THAT(db.One("SELECT sextant_error()"), HasSubstr("has not reached that LSN yet"));
  the_source->Show(20);
  EXPECT_EQ(db.One("SELECT b FROM t"), "two");
}

TEST_F(ExtensionTest, ReadsAsOfAMomentForEver) {
  the_source->Commit("UPDATE t SET b = 'two'");
  Connection db(Text(kUri, "&as_of=10"));
  EXPECT_EQ(db.One("SELECT b FROM t"), "one");
  the_source->Commit("UPDATE t SET b = 'three'");
  EXPECT_EQ(db.One("SELECT b FROM t"), "one");
}

TEST_F(ExtensionTest, OpeningSaysWhyItFails) {
  Connection unknown(Text(kUri, "&asof=10"));
  EXPECT_EQ(unknown.rc(), SQLITE_CANTOPEN);
  EXPECT_THAT(unknown.error(), HasSubstr("there is no parameter asof"));
  the_source->FailReads(absl::UnavailableError("nobody is there"));
  Connection silent(kUri);
  EXPECT_THAT(silent.error(), HasSubstr("nobody is there"));
}

TEST_F(ExtensionTest, AReadPointThatIsGoneIsAnError) {
  the_source->Commit("CREATE TABLE u(a); INSERT INTO u VALUES(1)");
  Connection db(kUri);
  EXPECT_EQ(db.One("BEGIN; SELECT a FROM t"), "1");
  the_source->Commit("UPDATE u SET a = 2");
  the_source->ForgetBelow(30);
  EXPECT_EQ(db.One("SELECT a FROM u"), "disk I/O error");
  EXPECT_EQ(LastComplaint(), "snapshot too old");
  EXPECT_EQ(db.One("SELECT a FROM u"), "2");  // SQLite has ended the transaction
}

TEST_F(ExtensionTest, WritingIsRefusedAndSaysWhereToWrite) {
  Connection db(kUri);
  for (const char* sql : {"DELETE FROM t", "CREATE TABLE v(a)", "BEGIN IMMEDIATE", "VACUUM"}) {
    EXPECT_EQ(db.One(sql), "attempt to write a readonly database") << sql;
    EXPECT_THAT(LastComplaint(), HasSubstr("sextant sql --endpoints host:1"));
  }
  EXPECT_EQ(db.One("PRAGMA journal_mode = WAL"), "delete");
  EXPECT_EQ(db.One("SELECT count(*) FROM t"), "1");
}

TEST_F(ExtensionTest, TemporaryTablesAndLocalFilesAreWritten) {
  testing::TemporaryFolder folder;
  Connection db(kUri);
  EXPECT_EQ(db.One("PRAGMA temp_store = FILE; CREATE TEMP TABLE x AS SELECT * FROM t;"
                   "SELECT b FROM x"),
            "one");
  EXPECT_EQ(db.One(Text("ATTACH 'file:", folder.path(), "/local.db?vfs=unix&mode=rwc' AS local;",
                        "CREATE TABLE local.copy AS SELECT * FROM t; SELECT b FROM local.copy")),
            "one");
}

TEST_F(ExtensionTest, IsAttachedToOtherDatabases) {
  Connection db("file::memory:");
  EXPECT_EQ(db.One(Text("ATTACH '", kUri, "' AS far; SELECT b FROM far.t")), "one");
}

TEST_F(ExtensionTest, ScansAreReadAhead) {
  the_source->Commit(
      "WITH RECURSIVE n(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)"
      "INSERT INTO t SELECT i, printf('%01000d', i) FROM n");
  Connection db(kUri);
  EXPECT_EQ(db.One("SELECT sum(length(b)) FROM t"), "1999003");
  EXPECT_GT(the_source->ranges(), 0);
  EXPECT_LT(the_source->reads(), 20);
}

TEST_F(ExtensionTest, ADescendingScanOfScatteredPagesIsReadAhead) {
  the_source->Commit(
      "WITH RECURSIVE n(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)"
      "INSERT INTO t(rowid, b) SELECT 2 + i * 7919 % 2003, printf('%01000d', i) FROM n");
  Connection db(kUri);
  EXPECT_EQ(db.One("SELECT sum(length(b)) FROM (SELECT b FROM t ORDER BY rowid DESC LIMIT 9999)"),
            "1999003");
  EXPECT_LT(the_source->reads(), 20);
}

}  // namespace
}  // namespace sextant::extension
