// A staged commit is one transaction for all that work from pages: row changes, snapshots, the
// validation of concurrent transactions, and the eraser of free pages.
#include <gmock/gmock.h>

#include <algorithm>
#include <functional>

#include "backup/files/foreign_page_finder.h"
#include "compute-node/sql/space/free_pages.h"
#include "sql/changes/redo_follower.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

// Derives the row changes of each commit, as one text.
class FollowedVolume final : public MemoryVolume,
                             private changes::PageSource,
                             private changes::ChangeSink {
 public:
  static constexpr uint32_t kPageBytes = 1024;

  FollowedVolume() : MemoryVolume({.page_bytes = kPageBytes, .keeps_versions = true}) {}

  absl::StatusOr<Lsn> Append(std::vector<compute::PageWrite> writes) override {
    if (before_append) before_append();
    if (follower_ == nullptr) {
      follower_ = *changes::RedoFollower::Open(this, head(),
                                               {.page_bytes = kPageBytes, .cache_bytes = 32 << 10});
    }
    std::vector<changes::PageRedo> redo;
    for (const compute::PageWrite& write : writes) {
      if (write.after != write.base->bytes) redo.push_back({write.page, true, write.after});
    }
    const Lsn commit = MemoryVolume::Append(writes).value();
    told.emplace_back();
    EXPECT_OK(follower_->Apply(commit, redo, *this));
    return commit;
  }
  compute::PageRef PageAt(Lsn lsn, PageNo page) { return *ReadPage(**OpenView(lsn), page); }
  // The next commit is the first of a new stream.
  void Reconnect() { follower_.reset(); }

  std::vector<std::string> told;
  std::function<void()> before_append;

 private:
  absl::StatusOr<changes::PageBytes> Read(Lsn read_point, PageNo page) override {
    return std::make_shared<const std::string>(PageAt(read_point, page)->bytes);
  }
  absl::Status OnSchema(changes::SchemaChange change) override {
    told.back() += Text(static_cast<int>(change.kind), change.after ? change.after->sql : "");
    for (const auto& origin : change.origins) told.back() += origin ? Text(" ", *origin) : " new";
    return absl::OkStatus();
  }
  absl::Status OnRow(changes::RowChange change) override {
    for (const std::optional<Row>& row : {change.before, change.after}) {
      for (const Value& value : row.value_or(Row())) told.back() += CellText(value) + "|";
      told.back() += ";";
    }
    return absl::OkStatus();
  }

  std::unique_ptr<changes::RedoFollower> follower_;
};

struct FollowedDatabase {
  explicit FollowedDatabase(uint64_t spill_bytes = 8 << 10)
      : executor(&volume, &lock,
                 {.threads = 2,
                  .connection = {.transaction = {.spill_bytes = spill_bytes,
                                                 .max_unstaged_bytes = spill_bytes}}}) {}

  // Returns what each commit of the script tells.
  std::vector<std::string> Tell(const std::string& script) {
    volume.told.clear();
    EXPECT_EQ(client.Script(script).message(), "") << script;
    return volume.told;
  }

  FollowedVolume volume;
  compute::WriteLock lock;
  SqlExecutor executor;
  SqlClient client{executor};
};

// Every tenth row has overflow pages, and `v` lies on the last of them.
constexpr char kFollowedRows[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 400) "
    "INSERT INTO t SELECT i, 7, printf('%.*c', iif(i % 10, 150, 3500), 'x'), 2 FROM n";
constexpr char kFollowedTable[] = "CREATE TABLE t(k INTEGER PRIMARY KEY, old, pad, v);";

void ExpectSameChanges(const std::string& definition) {
  FollowedDatabase staged, plain(64 << 20);
  staged.Tell(definition);
  plain.Tell(definition);
  for (const std::string sql :
       {kFollowedRows, "UPDATE t SET v = 3", "UPDATE t SET v = 4 WHERE k % 10 = 0",
        "UPDATE t SET k = k + 1000 WHERE k % 7 = 1; DELETE FROM t WHERE k % 9 = 4",
        "ALTER TABLE t DROP old; ALTER TABLE t ADD fresh; ALTER TABLE t RENAME pad TO wide",
        "CREATE TABLE u AS SELECT * FROM t ORDER BY k",
        "DROP TABLE u; CREATE INDEX i ON t(wide)"}) {
    SCOPED_TRACE(Text(definition, " ", sql));
    const std::string script = Text("BEGIN; ", sql, "; COMMIT");
    const std::vector<std::string> told = staged.Tell(script);
    ASSERT_GT(told.size(), 2);
    EXPECT_EQ(std::ranges::count(told, ""), std::ssize(told) - 1);
    EXPECT_TRUE(told.back() == plain.Tell(script).at(0));
    // This change is found only by the new parents of the pages that have moved.
    const std::string small = "UPDATE t SET v = v + 10 WHERE k IN (200, 333)";
    EXPECT_TRUE(staged.Tell(small).back() == plain.Tell(small).at(0));
  }
}

TEST(StagedConsumersTest, OnlyTheSwitchTellsChangesAndTheyAreThoseOfAnOrdinaryCommit) {
  for (const char* mode : {"NONE", "INCREMENTAL"}) {
    for (const char* table : {kFollowedTable, "CREATE TABLE t(k TEXT PRIMARY KEY, old, pad, v)",
                              "CREATE TABLE t(k INT PRIMARY KEY, old, pad, v) WITHOUT ROWID"}) {
      ExpectSameChanges(Text("PRAGMA auto_vacuum = ", mode, "; ", table));
    }
  }
}

TEST(StagedConsumersTest, AStreamThatBeginsJustBeforeTheSwitchIsToldAllRows) {
  FollowedDatabase database;
  database.Tell(Text(kFollowedTable, kFollowedRows));
  database.volume.before_append = [&] { database.volume.Reconnect(); };
  EXPECT_EQ(std::ranges::count(database.Tell("UPDATE t SET v = 3").back(), ';'), 2 * 400);
}

// The leaves that the queries have read keep their bytes and their LSNs, as free pages.
TEST(StagedConsumersTest, AConcurrentTransactionConflictsOnlyIfItsResultHasChanged) {
  for (const std::string column : {"v", "old"}) {
    FollowedDatabase database;
    database.Tell(Text("CREATE TABLE other(a);", kFollowedTable, kFollowedRows));
    SqlClient other(database.executor);
    ASSERT_TRUE(other.Run("BEGIN CONCURRENT").ok());
    ASSERT_EQ(other.Run("SELECT v FROM t WHERE k = 200").rows(), "2;");
    ASSERT_GT(database.Tell(Text("UPDATE t SET ", column, " = 3")).size(), 2);
    EXPECT_EQ(other.Run("SELECT sum(v) FROM t").rows(), "800;");
    Answer answer = other.Run("INSERT INTO other VALUES(1)");
    if (answer.ok()) answer = other.Run("COMMIT");
    EXPECT_EQ(answer.ok() ? SQLITE_OK : answer.error->sqlite_code,
              column == "v" ? SQLITE_BUSY_SNAPSHOT : SQLITE_OK);
  }
}

// The eraser searches without the write lock, and finds staged pages in the free list.
TEST(StagedConsumersTest, TheEraserSparesPagesThatTheSwitchHasTakenWithoutWritingThem) {
  FollowedDatabase database;
  FollowedVolume& volume = database.volume;
  database.Tell(Text(kFollowedTable, kFollowedRows));
  std::optional<FreePages> eraser;
  FreePages::Found found{};
  volume.before_append = [&] {
    eraser.emplace(&volume, [&](Lsn after) { return volume.PagesChangedAfter(after); });
    for (found = FreePages::Found::kNothingYet; found == FreePages::Found::kNothingYet;) {
      found = eraser->Find({.settled = volume.head(), .min_bytes = 1}).value();
    }
  };
  database.Tell("UPDATE t SET v = 3");
  volume.before_append = nullptr;
  ASSERT_EQ(found, FreePages::Found::kPages);
  EXPECT_OK(eraser->Erase());
  EXPECT_EQ(database.client.Script("PRAGMA integrity_check; SELECT sum(v) FROM t").rows(),
            "ok;1200;");
}

TEST(StagedConsumersTest, NothingIsStagedOverAnUnfinishedImport) {
  FollowedDatabase database;
  const PageNo page(backup::kImportNotePage);
  std::string note(backup::kImportNote);
  note.resize(FollowedVolume::kPageBytes);
  ASSERT_OK(database.volume.Append({{page, database.volume.PageAt(Lsn(), page), note}}));
  EXPECT_THAT(database.client.Run("CREATE TABLE t AS SELECT zeroblob(100000)").message(),
              ::testing::HasSubstr("import"));
  EXPECT_EQ(database.volume.told.size(), 1);
}

}  // namespace
}  // namespace sextant::sql
