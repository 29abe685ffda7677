// The derived changes, applied to a strict replica, must equal what SQLite itself reads.
#include "sql/changes/redo_follower.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include <iterator>
#include <map>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "sql/changes/btree.h"
#include "sql/changes/table_shape.h"
#include "tests/support/file_history.h"
#include "tests/support/status_matchers.h"

namespace sextant::changes {
namespace {

using sextant::testing::FileHistory;
using sextant::testing::StatusIs;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

using Line = std::vector<std::string>;  // a row, each value as text that tells its type
using Content = std::map<std::string, std::multiset<Line>>;

std::string Show(const sql::Value& value) {
  if (const auto* integer = std::get_if<int64_t>(&value)) return Text(*integer);
  if (const auto* real = std::get_if<double>(&value)) return absl::StrFormat("%.17gr", *real);
  if (const auto* text = std::get_if<std::string>(&value)) return Text("'", *text, "'");
  if (const auto* blob = std::get_if<sql::Blob>(&value)) return Text("x'", blob->bytes, "'");
  return "NULL";
}

Line Show(const sql::Row& row) {
  Line line;
  for (const sql::Value& value : row) line.push_back(Show(value));
  return line;
}

std::multiset<Line> Select(sqlite3* db, const std::string& query) {
  sqlite3_stmt* s = nullptr;
  EXPECT_EQ(sqlite3_prepare_v2(db, query.c_str(), -1, &s, nullptr), SQLITE_OK) << query;
  std::multiset<Line> lines;
  while (sqlite3_step(s) == SQLITE_ROW) {
    sql::Row row(sqlite3_column_count(s));
    for (int i = 0; i < sqlite3_column_count(s); ++i) {
      const int type = sqlite3_column_type(s, i);
      if (type == SQLITE_INTEGER) row[i] = int64_t{sqlite3_column_int64(s, i)};
      if (type == SQLITE_FLOAT) row[i] = sqlite3_column_double(s, i);
      if (type != SQLITE_TEXT && type != SQLITE_BLOB) continue;
      const auto* data = static_cast<const char*>(sqlite3_column_blob(s, i));
      const std::string bytes(data, data + sqlite3_column_bytes(s, i));
      row[i] = type == SQLITE_TEXT ? sql::Value(bytes) : sql::Blob{bytes};
    }
    lines.insert(Show(row));
  }
  sqlite3_finalize(s);
  return lines;
}

std::string Unquoted(const std::string& shown) { return shown.substr(1, shown.size() - 2); }

// By SQLite alone, without the library's shapes.
Content SelectAll(sqlite3* db) {
  Content content;
  for (const Line& table : Select(db, R"(
      SELECT t.name, iif(max(c.pk), '', 'rowid, ') || group_concat('"' || c.name || '"')
      FROM pragma_table_list t, pragma_table_xinfo(t.name) c
      WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite%' AND c.hidden != 2 GROUP BY 1)")) {
    const std::string name = Unquoted(table[0]);
    content[name] = Select(db, Text("SELECT ", Unquoted(table[1]), " FROM \"", name, "\""));
  }
  return content;
}

// Refuses a change that does not fit what it holds.
class Replica final : public ChangeSink {
 public:
  absl::Status OnSchema(SchemaChange change) override {
    constexpr const char* kKinds[] = {"create ", "drop ", "rename ", "alter "};
    log.push_back(kKinds[static_cast<int>(change.kind)] +
                  (change.after ? change.after : change.before)->name);
    std::multiset<Line> rows;
    if (change.before) {
      auto node = content.extract(change.before->name);
      if (node.empty()) return absl::InternalError("no table for " + log.back());
      rows = std::move(node.mapped());
    }
    if (change.kind == SchemaChange::Kind::kAlter) {
      for (const Line& old : std::exchange(rows, {})) {
        Line line;
        for (const std::optional<size_t>& origin : change.origins) {
          line.push_back(origin ? old[*origin] : Show(change.after->columns[line.size()].fill));
        }
        rows.insert(line);
      }
    }
    if (!change.after || content.emplace(change.after->name, rows).second) return absl::OkStatus();
    return absl::InternalError("the name is in use for " + log.back());
  }

  absl::Status OnRow(RowChange change) override {
    const Line before = change.before ? Show(*change.before) : Line();
    const Line after = change.after ? Show(*change.after) : Line();
    log.push_back(Text(change.table->name, " (", absl::StrJoin(before, ","), ") (",
                       absl::StrJoin(after, ","), ")"));
    std::multiset<Line>& rows = content.at(change.table->name);
    if (before == after) return absl::InternalError("no change: " + log.back());
    if (change.before) {
      if (!rows.contains(before)) return absl::InternalError("no such row: " + log.back());
      rows.erase(rows.find(before));
    }
    if (!change.after) return absl::OkStatus();
    const auto has_key = [&](const Line& line) {
      return std::ranges::all_of(change.table->key, [&](size_t i) { return line[i] == after[i]; });
    };
    if (change.before && !has_key(before)) return absl::InternalError("new key: " + log.back());
    const bool has_null =
        std::ranges::any_of(change.table->key, [&](size_t i) { return after[i] == "NULL"; });
    if (!has_null && std::ranges::any_of(rows, has_key)) {
      return absl::InternalError("the key is in use: " + log.back());
    }
    rows.insert(after);
    return absl::OkStatus();
  }

  Content content;
  std::vector<std::string> log;
};

class Followed {
 public:
  explicit Followed(FollowerOptions options = {}) : options_(std::move(options)) {
    options_.page_bytes = history.page_bytes();
    Reopen();
  }
  void Reopen() { follower = *RedoFollower::Open(&history, history.lsn(), options_); }
  // What is told of everything since the last call.
  std::vector<std::string> Tell(const std::string& sql) {
    const FileHistory::Commit commit = history.Run(sql);
    replica.log.clear();
    EXPECT_OK(follower->Apply(commit.lsn, commit.redo(), replica)) << sql;
    return replica.log;
  }

  FileHistory history{512};
  std::unique_ptr<RedoFollower> follower;
  Replica replica;

 private:
  FollowerOptions options_;
};

std::string Numbers(uint64_t count) {
  return Text("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ", count,
              ") ");
}

// Many of them fail, which is part of the test.
std::string RandomStatement(Prng& prng) {
  const auto pick = [&prng](std::initializer_list<std::string> choices) {
    return choices.begin()[prng.Below(choices.size())];
  };
  const std::string t = Text("t", prng.Below(5));
  const std::string other = Text("t", prng.Below(5));
  const std::string extra = Text("c", prng.Below(3));
  const std::string n = Text(prng.Below(300));
  const std::string where =
      pick({Text(" WHERE a = ", n), Text(" WHERE a % 7 = ", n, " % 7"), Text(" WHERE a > ", n),
            Text(" WHERE a BETWEEN ", n, " AND ", n, " + 20"), ""});
  const std::string value =
      pick({"NULL", n, Text(n, ".0"), "-0.0", "9e999", "-9223372036854775808", Text("'", n, "'"),
            "x'00ff'", "CAST(x'ff' AS TEXT)", Text("printf('%.1500c', 'x') || ", prng.Below(3)),
            Text("printf('%.", n, "c', 'y')"), "zeroblob(1100)"});
  switch (prng.Below(24)) {
    case 0:
    case 1:
      return Text("CREATE TABLE ", t,
                  pick({"(a INTEGER PRIMARY KEY, b)", "(a, b REAL)", "(b TEXT, a INT PRIMARY KEY)",
                        "(b, a PRIMARY KEY) WITHOUT ROWID", "(a INT, b, PRIMARY KEY(b, a))",
                        "(a INT, b, PRIMARY KEY(b DESC, a)) WITHOUT ROWID",
                        "(a INTEGER PRIMARY KEY DESC, v AS (a + 1), b, s AS (a * 2) STORED)",
                        "(b ANY, a INTEGER PRIMARY KEY AUTOINCREMENT) STRICT"}));
    case 2:
      return pick({Text("DROP TABLE ", t), Text("CREATE INDEX i", n, " ON ", t, "(b)"),
                   Text("ALTER TABLE ", t, " RENAME TO ", other)});
    case 3:
      return Text("ALTER TABLE ", t, " ADD ", extra, pick({"", " REAL", " TEXT", " INT", " ANY"}),
                  pick({"", " DEFAULT 5", " DEFAULT '7'", " DEFAULT (-1.50)", " DEFAULT word",
                        " DEFAULT x'01'", " DEFAULT TRUE", " DEFAULT (1 + 1)"}));
    case 4:
      return Text("ALTER TABLE ", t,
                  pick({" DROP " + extra, Text(" RENAME ", extra, " TO c", prng.Below(3))}));
    case 5:
      return Text("INSERT OR REPLACE INTO ", t, "(a, b) SELECT a, b FROM ", other, where);
    case 6:
      return Text("UPDATE OR REPLACE ", t, " SET a = ", pick({"a + 1", "NULL", "300 - a"}), where);
    case 7:
      return Text("UPDATE ", t, " SET ", extra, " = ", value, where);
    case 8:
      return "PRAGMA incremental_vacuum(5)";
    case 9:
    case 10:
    case 11:
      return Text("DELETE FROM ", t, where);
    case 12:
    case 13:
    case 14:
    case 15:
    case 16:
      return Text("UPDATE OR IGNORE ", t, " SET b = ", value, where);
    default:
      return Text(Numbers(prng.OneIn(3) ? prng.Below(80) : 1), "INSERT OR REPLACE INTO ", t,
                  "(a, b) SELECT (", n, " + i * 3) % 300, ", value, " FROM n");
  }
}

// SEXTANT_SEED continues with other seeds.
TEST(RedoFollowerTest, PagesThatAreFetchedAheadFollowTheCommitsBetween) {
  Followed followed;
  followed.Tell("PRAGMA auto_vacuum = FULL; CREATE TABLE t(a INTEGER PRIMARY KEY, b)");
  followed.Tell(Numbers(500) + "INSERT INTO t SELECT i, printf('%.50c', 'x') FROM n");
  followed.Reopen();  // with an empty cache
  std::vector<FileHistory::Commit> commits;
  for (const int divisor : {100, 50, 7}) {
    commits.push_back(
        followed.history.Run(Text("UPDATE t SET b = ", divisor, " WHERE a % ", divisor, " = 0")));
  }
  std::vector<PageRedo> all;
  for (const FileHistory::Commit& commit : commits) {
    std::ranges::copy(commit.redo(), std::back_inserter(all));
  }
  followed.follower->Expect(all);
  for (const FileHistory::Commit& commit : commits) {
    EXPECT_OK(followed.follower->Apply(commit.lsn, commit.redo(), followed.replica));
  }
  EXPECT_EQ(followed.replica.content, SelectAll(followed.history.db()));
}

TEST(RedoFollowerTest, RandomTransactionsEqualSelect) {
  const char* const given = std::getenv("SEXTANT_SEED");
  const uint64_t first = given != nullptr ? std::stoull(given) * 6 : 0;
  for (uint64_t seed = first; seed < first + 6; ++seed) {
    Prng prng(seed);
    Followed f({.cache_bytes = seed % 2 == 0 ? size_t{2048} : size_t{1} << 20});
    f.history.Execute(Text("PRAGMA auto_vacuum = ", seed % 3));
    for (int i = 0; i < 200; ++i) {
      std::string script = "BEGIN";
      f.history.Execute(script);
      for (uint64_t count = prng.Between(1, 4); count > 0; --count) {
        const std::string statement = RandomStatement(prng);
        if (f.history.Execute(statement)) script += "; " + statement;
      }
      f.history.Execute("COMMIT");
      if (prng.OneIn(50)) {
        f.history.Execute(Text("PRAGMA auto_vacuum = ", prng.Below(3), "; VACUUM"));
      }
      f.Tell("");
      ASSERT_TRUE(!HasFailure() && f.replica.content == SelectAll(f.history.db()))
          << "seed " << seed << ", commit " << i << ": " << script;
      if (!prng.OneIn(60)) continue;
      f.Reopen();
      Replica copy;
      ASSERT_OK(f.follower->Copy(copy));
      ASSERT_TRUE(copy.content == f.replica.content) << "seed " << seed << ", commit " << i;
    }
  }
}

TEST(RedoFollowerTest, TellsTheNetEffectInAFixedOrder) {
  Followed f;
  EXPECT_THAT(f.Tell("CREATE TABLE z(k TEXT PRIMARY KEY, v); CREATE TABLE a(v);"
                     "INSERT INTO z VALUES('p', 1), ('q', 2), ('r', 3); INSERT INTO a VALUES(0)"),
              ElementsAre("create a", "create z", "a () (1,0)", "z () ('p',1)", "z () ('q',2)",
                          "z () ('r',3)"));
  EXPECT_THAT(f.Tell("INSERT INTO z VALUES('b', 0), ('gone', 0); DELETE FROM z WHERE k = 'gone';"
                     "UPDATE z SET k = 'c' WHERE k = 'q'; REPLACE INTO z VALUES('p', 9), ('r', 3)"),
              ElementsAre("z ('p',1) ('p',9)", "z ('q',2) ()", "z () ('c',2)", "z () ('b',0)"));
  EXPECT_THAT(f.Tell("CREATE INDEX i ON z(v); CREATE VIEW w AS SELECT 1; VACUUM"), IsEmpty());
}

TEST(RedoFollowerTest, SchemaChangesTellNoRowsThatStay) {
  Followed f;
  f.Tell("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b); INSERT INTO t VALUES(1, 2, 3)");
  EXPECT_THAT(f.Tell("ALTER TABLE t ADD c REAL DEFAULT 4"), ElementsAre("alter t"));
  EXPECT_THAT(f.Tell("ALTER TABLE t RENAME TO u"), ElementsAre("rename u"));
  EXPECT_THAT(f.Tell("ALTER TABLE u DROP a"), ElementsAre("alter u"));
  EXPECT_THAT(f.Tell("ALTER TABLE u RENAME b TO x; ALTER TABLE u RENAME TO t"),
              ElementsAre("rename t", "alter t"));
  EXPECT_THAT(f.Tell("DELETE FROM t"), ElementsAre("t (1,3,4r) ()"));
  EXPECT_THAT(f.Tell("DROP TABLE t; CREATE TABLE t(other)"), ElementsAre("drop t", "create t"));
}

TEST(RedoFollowerTest, AnAlterThatTheConsumerRefusesBecomesADropAndACreate) {
  Followed f({.choose_alteration = [](const SchemaChange&) { return Alteration::kNewTable; }});
  f.Tell("CREATE TABLE t(id INTEGER PRIMARY KEY); INSERT INTO t VALUES(1)");
  EXPECT_THAT(f.Tell("ALTER TABLE t ADD c"), ElementsAre("drop t", "create t", "t () (1,NULL)"));
}

TEST(RedoFollowerTest, LeavesOutUsersAndTheTablesOfSqliteAndItsModules) {
  Followed f;
  EXPECT_THAT(
      f.Tell("CREATE TABLE _sextant_user(sha256); INSERT INTO _sextant_user VALUES(1);"
             "CREATE VIRTUAL TABLE f USING fts5(x); INSERT INTO f VALUES('a');"
             "CREATE VIRTUAL TABLE r USING rtree(id, a, b); CREATE TABLE f_node(x); ANALYZE"),
      ElementsAre("create f_node"));
}

TEST(RedoFollowerTest, TellsUsersTablesThatAreOnlyNamedLikeInternalOnes) {
  const std::pair<const char*, const char*> neighbours[] = {
      {"v_content", "fts5(x, content='v_content')"},
      {"v_content", "fts4(x, content=\"v_content\")"},
      {"v_docsize", "fts5(x, columnsize=0)"},
      {"v_docsize", "fts4(x, matchinfo=fts3)"},
      {"v_node", "fts5(rtree)"},
      {"v_stat", "fts3tokenize(simple)"},
      {"sextant_shard_notes", "fts5(x)"},
      {"sextant_shard_commits", "fts5(x)"}};
  for (const auto& [table, module] : neighbours) {
    Followed f;
    EXPECT_THAT(f.Tell(Text("CREATE TABLE ", table, "(x)")), ElementsAre(Text("create ", table)));
    EXPECT_THAT(f.Tell(Text("CREATE VIRTUAL TABLE v USING ", module)), IsEmpty()) << module;
  }
}

TEST(RedoFollowerTest, KeysAreFoundAsSqliteFindsThem) {
  struct Asker final : ChangeSink {
    absl::Status OnSchema(SchemaChange /*change*/) override { return absl::OkStatus(); }
    absl::Status OnRow(RowChange change) override {
      const sql::Row& row = *change.after;
      const auto has = [&](const sql::Row& key) { return *change.keys->Has(*change.table, key); };
      wrong +=
          has({row[0]}) && has({row[0], row[1]}) && !has({row[0], 0.25}) && !has({0.25}) ? 0 : 1;
      ++rows;
      return absl::OkStatus();
    }
    int rows = 0, wrong = 0;
  };
  for (const char* key :
       {"a, b))", "a DESC, b COLLATE RTRIM))", "a COLLATE NOCASE, b DESC))",
        "a COLLATE sextant_uca_900, b))", "a COLLATE NOCASE DESC, b)) WITHOUT ROWID"}) {
    FileHistory history(512);
    history.Run(Text(
        "CREATE TABLE t(a, b, PRIMARY KEY(", key, ";", Numbers(60),
        ", v(x) AS (SELECT i FROM n UNION ALL SELECT i + 0.5 FROM n UNION ALL SELECT CAST(i AS "
        "BLOB) FROM n UNION ALL SELECT char(64 + i) || printf('%.*c', 9 * i, iif(i % 2, ' ', 'x')) "
        "FROM n) INSERT INTO t SELECT p.x, q.x FROM v p, v q WHERE length(q.x) % 30 = 1"));
    Asker asker;
    ASSERT_OK((*RedoFollower::Open(&history, history.lsn(), {.page_bytes = 512}))->Copy(asker));
    EXPECT_GT(asker.rows, 4000) << key;
    EXPECT_EQ(asker.wrong, 0) << key;
  }
}

TEST(RedoFollowerTest, ATableThatIsRenamedIntoTheFilterIsCreated) {
  Followed f({.tables = {"T"}});
  EXPECT_THAT(f.Tell("CREATE TABLE u(id INTEGER PRIMARY KEY); INSERT INTO u VALUES(1)"), IsEmpty());
  EXPECT_THAT(f.Tell("ALTER TABLE u RENAME TO t"), ElementsAre("create t", "t () (1)"));
  EXPECT_THAT(f.Tell("ALTER TABLE t RENAME TO u"), ElementsAre("drop t"));
}

TEST(RedoFollowerTest, WithAPointerMapASmallCommitReadsFewPages) {
  FileHistory history(512);
  history.Run(Text("PRAGMA auto_vacuum = 2; CREATE TABLE t(id INTEGER PRIMARY KEY, v);",
                   Numbers(20000), "INSERT INTO t SELECT i, zeroblob(100) FROM n"));
  const auto follower = RedoFollower::Open(&history, history.lsn(), {.page_bytes = 512});
  const FileHistory::Commit commit = history.Run("UPDATE t SET v = 1 WHERE id = 7777");
  sextant::testing::CountingSink sink;
  ASSERT_OK((*follower)->Apply(commit.lsn, commit.redo(), sink));
  EXPECT_EQ(sink.rows, 1);
  EXPECT_LT(history.reads(), 15);
}

// The pages of a staged commit come from the source, and its rows are not limited by its redo.
TEST(DeriverTest, ALargeChangeTakesFewRoundTripsAndLittleMemory) {
  constexpr size_t kRows = 40000;
  struct RemoteView final : PageView {
    explicit RemoteView(FileHistory* file) : history(*file), lsn(file->lsn()) {}
    absl::StatusOr<PageBytes> Read(PageNo page) override {
      round_trips += std::ranges::count(fetched, page) == 0 ? 1 : 0;
      return history.Read(lsn, page);
    }
    void Prefetch(const std::vector<PageNo>& pages) override {
      ++round_trips;
      fetched = pages;
    }
    FileHistory& history;
    Lsn lsn;
    std::vector<PageNo> fetched;
    size_t round_trips = 0;
  };
  struct HeapSink final : ChangeSink {
    static size_t Heap() { return mallinfo2().uordblks + mallinfo2().hblkhd; }
    absl::Status OnSchema(SchemaChange /*change*/) override { return absl::OkStatus(); }
    absl::Status OnRow(RowChange /*change*/) override {
      if (++rows == kRows / 2) midway = Heap();
      return absl::OkStatus();
    }
    size_t rows = 0, start = Heap(), midway = 0;
  };
  for (const auto& [type, bytes_per_row] : {std::pair("INTEGER", 3), std::pair("TEXT", 11)}) {
    FileHistory history(4096);
    history.Run(Text("CREATE TABLE t(k ", type, " PRIMARY KEY, v, pad);", Numbers(kRows),
                     "INSERT INTO t SELECT i, 2, zeroblob(20) FROM n"));
    RemoteView before(&history);
    const auto deriver = *Deriver::Open(before);
    const FileHistory::Commit commit = history.Run("DELETE FROM t WHERE k = 1; UPDATE t SET v = 3");
    std::vector<PageNo> changed;
    std::ranges::transform(commit.changes, std::back_inserter(changed), &page::PageChange::page);
    RemoteView after(&history);
    HeapSink sink;
    ASSERT_OK(deriver->Step(before, after, changed, sink));
    EXPECT_EQ(sink.rows, kRows);
    EXPECT_LT(sink.midway, sink.start + kRows * bytes_per_row) << type;
    EXPECT_LT(after.round_trips, changed.size() / 5) << type;
  }
}

TEST(RedoFollowerTest, RefusesWhatItCannotRead) {
  FileHistory history(512);
  history.Run("PRAGMA encoding = 'UTF-16le'; CREATE TABLE t(a)");
  EXPECT_THAT(RedoFollower::Open(&history, history.lsn(), {.page_bytes = 512}),
              StatusIs(absl::StatusCode::kUnimplemented, HasSubstr("UTF-16")));

  Followed f;
  const std::string junk(512, 'j');
  EXPECT_THAT(f.follower->Apply(Lsn(1), {{PageNo(0), true, junk}}, f.replica),
              StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("no SQLite database")));
  f.Reopen();
  f.Tell("CREATE TABLE t(a)");
  EXPECT_THAT(
      f.follower->Apply(Lsn(2), {{PageNo(1), true, junk}}, f.replica),
      StatusIs(absl::StatusCode::kDataLoss, HasSubstr("page 2 of the database is damaged")));
}

// With pages of 1 KiB, a page of the pointer map would be the lock page, so SQLite takes the next.
TEST(DatabaseTest, FindsThePointerMapBehindTheLockPage) {
  constexpr uint64_t kLockPage = (1 << 20) + 1;
  struct LargeFile final : PageView {
    absl::StatusOr<PageBytes> Read(PageNo page) override {
      std::string bytes = page == PageNo(0) ? header : std::string(1024, '\0');
      if (page == PageNo(kLockPage)) bytes[4] = 42;  // the first entry of the page behind it
      return std::make_shared<const std::string>(bytes);
    }
    std::string header;
  } file;
  FileHistory history(1024);
  history.Run("PRAGMA auto_vacuum = 1; CREATE TABLE t(a)");
  file.header = **history.Read(history.lsn(), PageNo(0));
  file.header[28] = 1;  // 16 million pages
  const absl::StatusOr<Database> database = Database::Open(file);
  EXPECT_EQ(*database->MappedParent(kLockPage + 1), 0);
  EXPECT_EQ(*database->MappedParent(kLockPage + 2), 42);
}

TEST(TableShapeTest, NeedsNeitherFunctionsNorCollations) {
  const auto shape = ShapeOf("it's", R"(CREATE TABLE "it's"(_rowid_ TEXT COLLATE unknown
      CHECK (unknown(1)), b DEFAULT (unknown()), c AS (unknown(b)) STORED))");
  ASSERT_OK(shape);
  ASSERT_EQ((*shape)->columns.size(), 4);
  EXPECT_EQ((*shape)->columns[0].name, "_rowid__");
  EXPECT_THAT(ShapeOf("t", "CREATE TABLE t("), StatusIs(absl::StatusCode::kDataLoss));
}

}  // namespace
}  // namespace sextant::changes
