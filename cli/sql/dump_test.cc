// .dump, .backup and .restore, and what the sqlite3 shell makes of them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <sstream>
#include <utility>

#include "absl/strings/match.h"
#include "cli/sql/dump_writer.h"
#include "cli/sql/local_database.h"
#include "cli/sql/value_text.h"
#include "common/auth/user_table.h"
#include "tests/support/shell_testing.h"

namespace sextant::cli {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using ::testing::Not;

TEST_F(ShellTest, DumpIsWhatTheSqliteShellDumps) {
  if (!HasSqliteShell()) GTEST_SKIP() << "the sqlite3 shell is not installed";
  const std::string script =
      "create table t(a integer primary key, b text, c real, d blob, \"e f\");\n"
      "insert into t values(1,'x',1.5,x'0102',null),(2,'it''s\nhere',1e300,null,9.1);\n"
      "create index ti on t(b);\ncreate view v as select a from t;\n"
      "create trigger tr after insert on t begin update t set b='z' where a=new.a; select 1; end;\n"
      "create table \"order\"(id integer primary key autoincrement, n);\n"
      "insert into \"order\"(n) values('r\r\n');\n";
  Run(script);
  Sqlite(script);
  EXPECT_EQ(Run(".dump\n"), Sqlite(".dump\n"));
  EXPECT_EQ(Run(".tables\n.dump t\n"), Sqlite(".tables\n.dump t\n"));
}

// Calls a function once, as soon as `text` has been written to it.
class WatchedOutput : public std::stringbuf {
 public:
  WatchedOutput(std::string text, std::function<void()> then)
      : text_(std::move(text)), then_(std::move(then)) {}

 protected:
  std::streamsize xsputn(const char* data, std::streamsize size) override {
    const std::streamsize written = std::stringbuf::xsputn(data, size);
    if (then_ != nullptr && str().find(text_) != std::string::npos) std::exchange(then_, {})();
    return written;
  }

 private:
  const std::string text_;
  std::function<void()> then_;
};

TEST_F(ShellTest, ADumpIsOfOneMoment) {
  Run("create table a(cents); create table z(cents);\n"
      "insert into a values(100); insert into z values(100);\n");
  WatchedOutput output("INSERT INTO a", [this] {
    Shell(Options()).RunText("begin; update a set cents = 99; update z set cents = 101; commit;");
  });
  std::ostream out(&output);
  ShellOptions options = Options();
  options.out = &out;
  Shell shell(options);
  shell.RunText(".dump");
  EXPECT_THAT(output.str(), HasSubstr("INSERT INTO z VALUES(100);\n"));
  EXPECT_FALSE(shell.runner().in_transaction());
  EXPECT_EQ(Run("select cents from z;\n"), "101\n");
  // In a transaction it is what that sees.
  EXPECT_THAT(Run("begin; delete from a; insert into a values(1);\n.dump a\nrollback;\n"),
              HasSubstr("INSERT INTO a VALUES(1);\n"));
}

TEST_F(ShellTest, HalfADumpLoadsNothing) {
  Run("create table a(x); insert into a values(1); create table b(x); insert into b values(1);\n");
  WatchedOutput output("INSERT INTO a", [this] { StopServing(); });
  std::ostream out(&output);
  ShellOptions options = Options();
  options.out = &out;
  Shell shell(options);
  shell.RunText(".dump");
  EXPECT_THAT(output.str(), ::testing::EndsWith("ROLLBACK; -- due to errors\n"));
  EXPECT_FALSE(shell.result().ok());
  Serve();
}

// Tables of every module that has rows of its own or an index over those of others.
constexpr char kVirtualTables[] =
    "CREATE VIRTUAL TABLE own using fts5(title, body, prefix='2 3');\n"
    "insert into own(own, rank) values('rank', 'bm25(10.0,5.0)');\n"
    "insert into own(rowid, title, body) values(7, 'Tea', 'it''s hot'), (9, 'Soup', "
    "'two\nlines');\n"
    "create table recipe(id integer primary key, title);\n"
    "insert into recipe values(3, 'Pancakes');\n"
    "create virtual table another using fts5(title, content='recipe', content_rowid='id');\n"
    "insert into another(another) values('rebuild');\n"
    "create virtual table four using fts4(title, languageid=\"lid\");\n"
    "insert into four(docid, title, lid) values(5, 'x y', 3);\n"
    "create virtual table box using rtree(id, x0, x1, +label text);\n"
    "insert into box values(1, 0.1, 0.2, 'one'), (2, -1e10, 2e10, 'two');\n"
    "create virtual table words using fts5vocab(own, row);\n"
    // The name is like that of a shadow table, and is none.
    "create table own_notes(a); insert into own_notes values('mine');\n"
    "create trigger after_recipe after insert on recipe begin\n"
    "  insert into another(rowid, title) values(new.id, new.title); end;\n";
constexpr char kVirtualQueries[] =
    "select rowid, * from own where own match 'hot'; select rowid, * from own where title = "
    "'Soup';\n"
    "select k, v from own_config where k = 'rank';\n"
    "insert into recipe values(4, 'Waffles');\n"
    "select rowid, title from another where another match 'pancakes OR waffles';\n"
    "select docid, title, lid from four where four match 'y' and lid = 3;\n"
    "select * from box where x1 > 0; select term from words; select * from own_notes;\n"
    "select count(*) from sqlite_schema;\n";

TEST_F(ShellTest, DumpsOfVirtualTablesLoadHereAndInSqlite) {
  if (!HasSqliteShell()) GTEST_SKIP() << "the sqlite3 shell is not installed";
  Sqlite(kVirtualTables);
  const std::string theirs = Sqlite(".dump\n");
  ASSERT_THAT(theirs, HasSubstr("writable_schema"));
  const std::string expected = Sqlite(kVirtualQueries);
  ASSERT_THAT(expected, HasSubstr("4|Waffles\n"));

  EXPECT_EQ(Run(theirs), "");
  EXPECT_EQ(err_.str(), "");
  const std::string ours = Run(".dump\n");
  EXPECT_THAT(ours, Not(HasSubstr("writable_schema")));
  EXPECT_EQ(Run(kVirtualQueries), expected);

  fs::remove(root_ + "/theirs.db");
  EXPECT_EQ(Sqlite(ours), "");
  EXPECT_EQ(Sqlite(kVirtualQueries), expected);
}

TEST_F(ShellTest, AnIndexWithoutItsTextsIsNamed) {
  if (!HasSqliteShell()) GTEST_SKIP() << "the sqlite3 shell is not installed";
  const std::string script =
      "create virtual table bare using fts5(a, content='');\n"
      "insert into bare(rowid, a) values(3, 'gone');\ncreate table t(x);\n";
  Sqlite(script);
  EXPECT_EQ(Run(Sqlite(".dump\n"), NoBail()), "");
  EXPECT_THAT(err_.str(), HasSubstr("bare: cannot be filled"));
  EXPECT_EQ(Run("select count(*) from t; select count(*) from bare;\n"), "0\n0\n");
  // The sqlite3 shell can have it all.
  Run("insert into bare(rowid, a) values(3, 'gone');\n");
  const std::string ours = Run(".dump\n");
  fs::remove(root_ + "/theirs.db");
  Sqlite(ours);
  EXPECT_EQ(Sqlite("select rowid from bare where bare match 'gone';\n"), "3\n");
}

// Dumps a database that SQLite itself has made, so it may have what a server refuses to create.
class LocalDumpTest : public ::testing::Test {
 protected:
  void Make(const std::vector<std::string>& statements) {
    for (const std::string& sql : statements) ASSERT_TRUE(from_.Run(sql).ok()) << sql;
  }
  // Loads the dump into to_.
  void Copy(const std::vector<std::string>& patterns = {}) {
    const auto query = [this](const std::string& sql, const auto& parameters, const auto& on_row) {
      schema_scans_ += absl::StrContains(sql, "pragma_table_list") ? 1 : 0;
      schema_scans_ += absl::StrContains(sql, "sqlite_schema") ? 1 : 0;
      return from_.Query(sql, parameters, on_row);
    };
    const auto write = [this](const std::string& sql) { EXPECT_TRUE(to_.Run(sql).ok()) << sql; };
    const auto warn = [this](const std::string& line) { warnings_ += line + "\n"; };
    DumpWriter writer(query, write, {.keeps_rowids = true, .warn = warn});
    ASSERT_TRUE(writer.WriteDatabase(patterns).ok());
    ASSERT_TRUE(to_.Run("PRAGMA writable_schema=RESET").ok());
  }
  // The first column of what the copy answers, or its error.
  std::string Ask(const std::string& sql) {
    std::string text;
    const absl::Status status =
        to_.Query(sql, {}, [&](const v1::Row& row) { text += PlainText(row.values(0)) + ";"; });
    return status.ok() ? text : status.ToString();
  }

  LocalDatabase from_ = *LocalDatabase::Open("", LocalDatabase::Access::kCreate);
  LocalDatabase to_ = *LocalDatabase::Open("", LocalDatabase::Access::kCreate);
  std::string warnings_;
  int schema_scans_ = 0;
};

TEST_F(LocalDumpTest, AUsersTableWithAReservedNameIsDumpedAndInternalOnesAreNamed) {
  Make({"CREATE TABLE _sextant_log(a)", "INSERT INTO _sextant_log VALUES(7)", auth::kMakeUserTable,
        "CREATE TABLE _sextant_position(a)"});
  Copy();
  EXPECT_EQ(Ask("SELECT name FROM sqlite_schema"), "_sextant_log;");
  EXPECT_EQ(Ask("SELECT a FROM _sextant_log"), "7;");
  EXPECT_THAT(warnings_, HasSubstr("the name _sextant_log is reserved"));
  EXPECT_THAT(warnings_, HasSubstr("_sextant_user is left out"));
  EXPECT_THAT(warnings_, HasSubstr("_sextant_position is left out"));
}

TEST_F(LocalDumpTest, AUsersTableThatIsOnlyNamedLikeAnInternalOneIsDumped) {
  Make({"CREATE TABLE f_docsize(a)", "INSERT INTO f_docsize VALUES(1)",
        "CREATE VIRTUAL TABLE f USING fts5(x, columnsize=0)", "CREATE TABLE sextant_shards(a)",
        "INSERT INTO sextant_shards VALUES(2)"});
  Copy();
  EXPECT_EQ(Ask("SELECT a FROM f_docsize UNION ALL SELECT a FROM sextant_shards"), "1;2;");
}

TEST_F(LocalDumpTest, ATemporaryTableIsNamedAndDoesNotReplaceTheRealOne) {
  Make({"CREATE TABLE t(a)", "INSERT INTO t VALUES('main')", "CREATE TEMP TABLE t(a, b)",
        "INSERT INTO t VALUES('temp', 1)"});
  Copy();
  EXPECT_EQ(Ask("SELECT a FROM t"), "main;");
  EXPECT_EQ(warnings_, "Note: temp.t is left out. It is not in main\n");
}

TEST_F(LocalDumpTest, ExternalContentIsKeptAndIndexedAgain) {
  Make({"CREATE TABLE f_content(a)", "INSERT INTO f_content VALUES('word')",
        "CREATE VIRTUAL TABLE f USING fts5(a, content='f_content', columnsize=0)",
        "INSERT INTO f(f) VALUES('rebuild')"});
  Copy();
  EXPECT_EQ(Ask("SELECT a FROM f_content"), "word;");
  EXPECT_EQ(Ask("SELECT rowid FROM f WHERE f MATCH 'word'"), "1;");
}

// VACUUM moves shadow tables before their virtual table.
TEST_F(LocalDumpTest, AContentlessIndexBringsItsShadowTables) {
  Make({"CREATE VIRTUAL TABLE f USING fts5(a, content='')", "CREATE VIRTUAL TABLE g USING fts5(a)",
        "INSERT INTO f(rowid, a) VALUES(3, 'word')", "VACUUM"});
  Copy({"f", "g_data"});
  EXPECT_EQ(Ask("SELECT rowid FROM f WHERE f MATCH 'word'"), "3;");
  EXPECT_THAT(warnings_, HasSubstr("g_data is left out. It is a part of the virtual table g"));
}

TEST_F(LocalDumpTest, RowidsAreKeptAndTheSchemaIsReadOnce) {
  for (int i = 0; i < 10; ++i) {
    Make({Text("CREATE TABLE t", i, "(rowid, b AS (1))"),
          Text("CREATE TABLE w", i, "(a PRIMARY KEY) WITHOUT ROWID"),
          Text("CREATE VIRTUAL TABLE f", i, " USING fts5(a)")});
  }
  Make({"INSERT INTO t0(oid, rowid) VALUES(5, 'x')", "INSERT INTO w0 VALUES(1)"});
  Copy();
  EXPECT_EQ(Ask("SELECT oid || rowid || a FROM t0, w0"), "5x1;");
  EXPECT_EQ(schema_scans_, 2);
  EXPECT_EQ(warnings_, "");
}

TEST_F(ShellTest, EveryCommandThatLeavesTheUsersOutSaysSo) {
  v1::SqlRequest request;
  request.set_manages_users(true);
  request.add_statements()->set_sql(auth::kMakeUserTable);
  const auto calls = *Options().connect();
  calls->Start(request);
  v1::SqlResponse response;
  ASSERT_TRUE(calls->Receive(&response).ok());
  ASSERT_FALSE(response.has_error()) << response.error().message();
  for (const std::string& command : {Text(".tables"), Text(".schema"), Text(".fullschema"),
                                     Text(".dump"), Text(".backup ", root_, "/b.db")}) {
    EXPECT_THAT(Run(command), Not(HasSubstr("_sextant"))) << command;
    EXPECT_THAT(err_.str(), HasSubstr("_sextant_user is left out")) << command;
    EXPECT_TRUE(result_.ok()) << command;
  }
}

TEST_F(ShellTest, ATableWhoseNameResemblesSqlitesIsListed) {
  EXPECT_EQ(Run("create table sqlite3_log(a);\n.tables\n.schema --nosys\n"),
            "sqlite3_log\nCREATE TABLE sqlite3_log(a);\n");
}

TEST_F(ShellTest, TheSchemaStaysUnwritable) {
  Run("pragma writable_schema=on;\nselect 1;\n");
  EXPECT_THAT(err_.str(), HasSubstr("near line 1"));
  Run("pragma writable_schema=on;");
  EXPECT_THAT(err_.str(), HasSubstr("Error"));
}

TEST_F(ShellTest, BacksUpToAnSqliteFileAndLoadsOne) {
  if (!HasSqliteShell()) GTEST_SKIP() << "the sqlite3 shell is not installed";
  Run(kVirtualTables);
  Run("create table t(a, b); insert into t values('a' || char(0) || 'b', x'00ff');\n"
      "pragma user_version=42;\n");
  const std::string file = root_ + "/theirs.db";
  EXPECT_EQ(Run(Text(".backup ", file, "\n")), "");
  EXPECT_TRUE(result_.ok()) << err_.str();
  const std::string query =
      "select hex(a), typeof(a), hex(b) from t; pragma user_version;\n"
      "select title from another where another match 'pancakes'; select * from box;\n";
  const std::string expected = Sqlite(query);
  EXPECT_THAT(expected, HasSubstr("610062|text|00FF\n42\nPancakes\n"));

  // Where one of its tables is there already nothing is loaded.
  EXPECT_EQ(Run(Text("drop table t;\n.restore ", file,
                     "\nselect name from sqlite_schema where name = 't';\n"),
                NoBail()),
            "");
  EXPECT_THAT(err_.str(), HasSubstr("not loaded"));

  ServeEmptyVolume();
  EXPECT_EQ(Run(Text(".restore ", file, "\n", query)), expected);
  EXPECT_TRUE(result_.ok()) << err_.str();
  EXPECT_TRUE(Shell(Options()).RunFile(file).ToString().find(".restore") != std::string::npos);
}

TEST_F(ShellTest, AChildTableIsRestoredBeforeItsParent) {
  const std::string file = root_ + "/keys.db";
  Run(
      Text("create table c(p references p); create table p(id integer primary key);\n"
           "insert into p values(1); insert into c values(1);\n.backup ",
           file, "\n"));
  ServeEmptyVolume();
  EXPECT_EQ(Run(Text("alter database set foreign_keys = on;\n.restore ", file,
                     "\nselect p from c; pragma foreign_keys;\n")),
            "1\n1\n");
  EXPECT_TRUE(result_.ok()) << err_.str();
}

TEST_F(ShellTest, OnlyTheOwnerCanReadACopy) {
  const std::string old = Write("old.sql", "");
  fs::permissions(old, fs::perms{0644});
  Run(Text("create table t(a);\n.backup ", root_, "/b.db\n.once ", root_, "/new.sql\n.dump\n",
           ".output ", old, "\n.dump\n"));
  for (const char* name : {"/b.db", "/new.sql", "/old.sql"}) {
    EXPECT_EQ(fs::status(root_ + name).permissions(), fs::perms{0600}) << name;
  }
}

// Beyond what a message may have, and, as literals, beyond what a statement may.
TEST_F(ShellTest, ValuesOfEverySizeComeOutAndGoInAgain) {
  Run("create table t(a, b);\ninsert into t values(1, randomblob(17000000));\n"
      "insert into t values(2, replace(hex(zeroblob(2000000)), '00', 'it''s'));\n");
  EXPECT_EQ(err_.str(), "");
  const std::string dump = Run(".dump\n");
  EXPECT_TRUE(result_.ok()) << err_.str();
  EXPECT_GT(dump.size(), 40'000'000u);
  ServeEmptyVolume();
  EXPECT_EQ(Run(dump), "");
  EXPECT_EQ(err_.str(), "");
  EXPECT_TRUE(Run(".dump\n") == dump);
  if (!HasSqliteShell()) return;
  Sqlite(dump);
  EXPECT_EQ(Sqlite("select a, typeof(b), length(b) from t;\n"),
            "1|blob|17000000\n2|text|8000000\n");
}

}  // namespace
}  // namespace sextant::cli
