// .import and scripts, with files as people have them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/sql/parameters.h"
#include "tests/support/shell_testing.h"

namespace sextant::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST_F(ShellTest, ImportsCsvIntoAnOldAndANewTable) {
  const std::string csv = Write("data.csv", "id,name\n1,\"a, b\"\n2,\"two\nlines\"\n3,\n");
  EXPECT_EQ(Run(Text(".import ", csv,
                     " fresh\nselect id, name = '' from fresh;\n"
                     "create table old(id integer, name);\n.import --skip 1 ",
                     csv, " old\nselect typeof(id), name from old limit 1;\n")),
            "1|0\n2|0\n3|1\ninteger|a, b\n");
  EXPECT_EQ(err_.str(), "");
  Run(Text(".import ", Write("title.csv", "People,\nID,Name\n4,d\n"), " old\n"));
  EXPECT_THAT(err_.str(), HasSubstr("import with --skip 2. Nothing was loaded"));
}

TEST_F(ShellTest, ImportConvertsOrRefusesByTheTypesOfMysql) {
  Run("alter database set mysql_semantics = on;\n"
      "create table bill /*dialect mysql*/ (id int not null, amount decimal(10,2), "
      "twice int as (id * 2), due date, note varchar(3));\n");
  std::string rows =
      "1,1.005,2024-1-5,a\n2,,,\n3,\\N,\\N,\\N\n4,\"1,300.75\",,\n5,1,31/01/"
      "2024,\n6,1,,long\n,1,,\n,,,\n";
  for (int id = 100; id < 300; ++id) rows += Text(id, ",0.499,,\n");  // these travel together
  const std::string csv = Write("bill.csv", rows);
  EXPECT_EQ(Run(Text(".import --empty-rows skip ", csv,
                     " bill\nselect id, quote(amount), quote(due), quote(note) from bill "
                     "where id < 100;\nselect sum(amount) from bill where id >= 100;\n"),
                NoBail()),
            "1|1.01|'2024-01-05'|'a'\n2|NULL|NULL|''\n100.0\n");
  EXPECT_FALSE(result_.ok());
  for (const char* refusal : {"csv:3: [^\n]*'amount'", "csv:4: [^\n]*'amount'",
                              "csv:5: [^\n]*'due'", "csv:6: [^\n]*'note'", "csv:7: [^\n]*id"}) {
    EXPECT_THAT(err_.str(), ::testing::ContainsRegex(refusal));
  }
  EXPECT_THAT(err_.str(), Not(HasSubstr("csv:8:"))) << "an empty row is skipped";
  const std::string nulls = Write("nulls.csv", "3,\\N,\\N,\\N\n");
  EXPECT_EQ(Run(Text(".nullvalue '\\N'\n.import ", nulls,
                     " bill\nselect id from bill where note is null;\n")),
            "3\n");
  EXPECT_EQ(Run(Text("create table plain(a int, b decimal(10,2), c date, d);\n.import ", nulls,
                     " plain\nselect b from plain;\n")),
            "\\N\n")
      << "SQLite's types take any value";
}

constexpr char kBom[] = "\xef\xbb\xbf";

std::string Utf16(const std::string& ascii) {
  std::string text = "\xff\xfe";
  for (char c : ascii) text += {c, '\0'};
  return text;
}

TEST_F(ShellTest, ImportsWhatSpreadsheetsSave) {
  const std::string marked = Write("marked.csv", Text(kBom, "id,name\r\n1,Anna\r\n"));
  const std::string semicolons = Write("semicolons.csv", "id;price\r\n1;1,50\r\n");
  const std::string unicode = Write("unicode.txt", Utf16("id\tname\r\n1\ta, b\r\n"));
  const std::string notes = Write("notes.csv", "note\na;b\nc|d\n");
  EXPECT_EQ(Run(Text(".import ", notes, " notes\nselect * from notes;\n")), "a;b\nc|d\n");
  const std::string blank = Write("blank.csv", "id,name\n1,a\n\n2,b\n  \n");
  EXPECT_EQ(Run(Text(".import ", marked, " marked\nselect id, name from marked;\n")), "1|Anna\n");
  EXPECT_EQ(Run(Text(".separator ;\n.import ", semicolons, " semicolons\n.mode list\n",
                     "select id, price from semicolons;\n")),
            "1|1,50\n");
  EXPECT_EQ(Run(Text(".mode tabs\n.import ", unicode, " unicode\n.mode list\n",
                     "select id, name from unicode;\n")),
            "1|a, b\n");
  EXPECT_EQ(Run(Text(".import ", blank, " blank\nselect * from blank;\n")), "1|a\n2|b\n");
  const std::string named = Write("named.csv", "sep=;\r\nid;price\r\n1;1,50\r\n");
  EXPECT_EQ(Run(Text(".import ", named, " named\nselect id, price from named;\n")), "1|1,50\n");
  const std::string mac = Write("mac.csv", "id,name\r1,\"a\rb\"\r2,c");
  EXPECT_EQ(Run(Text(".import ", mac, " mac\nselect id, length(name) from mac;\n")), "1|3\n2|1\n");
  EXPECT_EQ(err_.str(), "");
}

TEST_F(ShellTest, NamesColumnsAsSqliteDoesAndSaysSo) {
  const std::string twice = Write("twice.csv", "id,name,Name\n1,a,b\n");
  const std::string title = Write("title.csv", "Sales 2024,,\nid,name,price\n1,a,2\n");
  EXPECT_EQ(Run(Text(".import ", twice, " twice\nselect name_2, name_3 from twice;\n")), "a|b\n");
  EXPECT_THAT(err_.str(), HasSubstr("twice.csv:1: duplicate column names"));
  EXPECT_EQ(Run(Text(".import --skip 1 ", title, " title\nselect price from title;\n")), "2\n");
  EXPECT_EQ(err_.str(), "");
  Run(Text(".import ", title, " other\n"));
  EXPECT_THAT(err_.str(), HasSubstr("--skip N"));
}

TEST_F(ShellTest, RefusesFilesItWouldMisreadAndLoadsNothingOfThem) {
  const struct {
    const char* text;
    std::string message;
  } files[] = {
      {"id;name\n1;a\n", "run .separator \";\""},
      {"id\tname\n1\ta\n", "run .separator \"\\t\""},
      {"Sales 2024\nid,name\n1,a\n", "bad.csv:2: expected 1 field but found 2"},
      {"# Exported: 2022-08-27\n# Source: shop\nid,name\n1,a\n", "looks like a comment"},
      {"Sales, 2024\nBy region\n\nid,name,city\n1,a,b\n", "omit those lines with --skip N"},
      {"Sales,\n,\nid,name\n1,a\n", "bad.csv:1: this line should name the columns"},
      {"Sales\nBy region\nid;name\n1;a\n", "run .separator \";\""},
      {"# Exported: Aug 27, 2022\nid,name\n1,a\n", "looks like a comment"},
      {"id,name\n1,a\n2,b,extra\n3,c\n", "bad.csv:3: expected 2 fields but found 3"},
      {"id,name\n1,a\n2\n", "bad.csv:3: expected 2 fields but found 1"},
      {"id,name\n1,a\n,\n", "--empty-rows skip or --empty-rows keep"},
      {"id,name\n1,a\n2,\"open\n3,b\n", "bad.csv:3: a quote opens"},
      {"id,name\n1,a\n2,caf\xe9\n", "bad.csv:3 is not valid UTF-8. If the file is Windows-1252"},
      {"id,st\xfc"
       "ck\n1,a\n",
       "iconv -f WINDOWS-1252 -t UTF-8"},
  };
  for (const auto& file : files) {
    const std::string path = Write("bad.csv", file.text);
    for (const std::string& from : {path, "--csv " + path, Text("'|cat ", path, "'")}) {
      EXPECT_EQ(Run(Text(".import ", from, " bad\n.tables\n"), NoBail()), "") << file.text;
      EXPECT_THAT(err_.str(), HasSubstr(file.message));
      EXPECT_THAT(err_.str(), HasSubstr("Nothing was loaded"));
      EXPECT_FALSE(result_.ok());
    }
  }
  const std::string nul = Write("nul.csv", std::string("id,name\n1,a\0b\n", 14));
  EXPECT_EQ(Run(Text(".import ", nul, " bad\n.tables\n"), NoBail()), "");
  EXPECT_THAT(err_.str(), HasSubstr("line 2 has a NUL byte"));
}

TEST_F(ShellTest, TheAdviceOfARefusedImportWorks) {
  const std::string empty = Write("empty.csv", "id,name\n1,a\n,\n");
  EXPECT_EQ(Run(Text(".import --empty-rows skip ", empty, " a\nselect * from a;\n")), "1|a\n");
  EXPECT_EQ(Run(Text(".import --empty-rows keep ", empty, " b\nselect * from b;\n")), "1|a\n|\n");
  const std::string lists = Write("lists.csv", "tags\na;b\nc;d\n");
  EXPECT_EQ(Run(Text(".separator ,\n.import --csv ", lists, " c\nselect * from c;\n")),
            "a;b\nc;d\n");
}

TEST_F(ShellTest, ABrokenImportSaysWhereToGoOn) {
  std::string text = "id\n";
  for (int i = 1; i <= 12'000; ++i) text += Text(i, "\n");
  const std::string path = Write("rows.csv", text + "\xff\n12001\n");
  EXPECT_EQ(Run(Text(".import ", path, " t\n.tables\n"), NoBail()), "")
      << "a file is checked first";
  EXPECT_THAT(err_.str(), HasSubstr("Nothing was loaded"));
  Run(Text(".import '|cat ", path, "' t\n"));
  const std::string next = Text(".import --skip 10001 \"|cat ", path, "\" t");
  EXPECT_THAT(err_.str(), HasSubstr(next));
  Write("rows.csv", text + "12001\n");
  EXPECT_EQ(
      Run(Text(next, "\nselect count(*), count(distinct id), max(cast(id as int)) from t;\n")),
      "12001|12001|12001\n");
}

TEST_F(ShellTest, DecimalCommasDoNotHideAnotherSeparator) {
  const std::string path = Write("prices.csv", "name, first;price\nann;3,5\nbob;4,2\n");
  EXPECT_EQ(Run(Text(".import ", path, " t\n.tables\n"), NoBail()), "");
  EXPECT_THAT(err_.str(), HasSubstr("If ';' separates the fields"));
}

TEST_F(ShellTest, AnImportFailsWithItsCommand) {
  const std::string path = Write("rows.csv", "id\n1\n2\n");
  EXPECT_EQ(Run(Text(".import '|cat ", path, "; exit 3' t\n.tables\n"), NoBail()), "");
  EXPECT_THAT(err_.str(), HasSubstr("the command exited with 3. Nothing was loaded"));
}

// Many rows travel in one INSERT. The table, and what is refused, are as if each had its own.
TEST_F(ShellTest, ImportsAsSqliteDoesWhereRowsAreRefused) {
  if (!HasSqliteShell()) GTEST_SKIP() << "the sqlite3 shell is not installed";
  std::string text;
  for (int i = 0; i < 1500; ++i) text += Text(i % 400 == 399 ? 7 : i, ",", (i * 37) % 1600, "\n");
  const std::string path = Write("rows.csv", text);
  const std::vector<std::string> tables = {
      "t(a INTEGER PRIMARY KEY, b)",
      "t(a UNIQUE ON CONFLICT FAIL, b CHECK(b <> '74'))",
      "t(a UNIQUE ON CONFLICT IGNORE, b)",
      "t(a UNIQUE ON CONFLICT REPLACE, b)",
      "t(a INTEGER PRIMARY KEY, b INTEGER REFERENCES t(a))",
      Text("t(a, b); CREATE TABLE seen(a UNIQUE, b); CREATE TRIGGER g AFTER INSERT ON t BEGIN ",
           "INSERT OR IGNORE INTO seen VALUES(new.a, (SELECT count(*) FROM t)); ",
           "SELECT CASE new.b WHEN '74' THEN RAISE(FAIL, 'no') END; END"),
  };
  for (const std::string& table : tables) {
    const std::string script =
        Text("PRAGMA foreign_keys = ON;\nDROP TABLE IF EXISTS t;\nDROP TABLE IF EXISTS seen;\n",
             "CREATE TABLE ", table, ";\n.import --csv ", path, " t\nSELECT rowid, * FROM t;\n");
    const std::string seen = table.find("seen") == std::string::npos ? "" : "SELECT * FROM seen;\n";
    EXPECT_EQ(Run(script + seen, NoBail()), Sqlite(script + seen)) << table;
  }
}

TEST_F(ShellTest, ScriptsComeWithMarksAndInUtf16) {
  const std::string marked = Write("marked.sql", Text(kBom, ".print marked\nselect 1;\n"));
  const std::string utf16 = Write("utf16.sql", Utf16("select 'utf-16';\r\n"));
  EXPECT_EQ(Run(Text(".read ", marked, "\n.read ", utf16, "\n")), "marked\n1\nutf-16\n");
  EXPECT_EQ(err_.str(), "");
}

TEST_F(ShellTest, ScriptsMayEndTheirLinesWithCr) {
  EXPECT_EQ(Run("-- it's a script\r# it's old\r.print one\rselect -- two\r2\rgo\r"
                "select hex('\r.'); -- data\rselect nothing;\r"),
            "one\n2\n0D2E\n");
  EXPECT_THAT(err_.str(), HasSubstr("near line 8"));
  EXPECT_EQ(Run("select 1;\n-- a comment\rselect 2;\n"), "1\n");
  out_.str("");
  Shell(Options()).RunText("-- a comment\rselect 3;");
  EXPECT_EQ(out_.str(), "3\n");
}

TEST_F(ShellTest, ABinaryFileIsNoScript) {
  Run("create table t(a);\n");
  const std::string binary = Write("binary", std::string("insert into t values(1);\n\x7f"
                                                         "ELF\0\0;\n",
                                                         33));
  Run(Text(".read ", binary, "\n"));
  EXPECT_THAT(err_.str(), HasSubstr("is not a text file: line 2 has a NUL byte"));
  EXPECT_EQ(Run("select count(*) from t;\n"), "0\n");
  const std::string latin = Write("latin.sql", "select 1;\nselect 'caf\xe9';\n");
  Run(Text(".read ", latin, "\n"));
  EXPECT_THAT(err_.str(), HasSubstr(Text("iconv -f WINDOWS-1252 -t UTF-8 ", latin)));
}

TEST_F(ShellTest, AnOpenTransactionAtTheEndIsAnError) {
  const auto warning = [this](const char* text) {
    err_.str("");
    Shell shell(Options());
    shell.RunText(text);
    shell.CheckForOpenTransaction();
    EXPECT_EQ(shell.result().ok(), err_.str().empty());
    return err_.str();
  };
  EXPECT_THAT(warning("create table t(a); begin; insert into t values(1);"), HasSubstr("COMMIT"));
  EXPECT_EQ(warning("begin; insert into t values(1); commit;"), "");
  EXPECT_EQ(warning("begin; select * from t;"), "");
}

TEST(ParametersTest, AreFoundOutsideOfStringsAndComments) {
  EXPECT_EQ(
      ParametersIn("select :a, '?1 :b', \"@c\", `$d`, [:e], ?2 -- :f\n, a$b /* :g */ || @h:i"),
      (std::vector<std::string>{":a", "?2", "@h", ":i"}));
  EXPECT_EQ(ParametersIn("?, ?4, ?, :a, ?1, :a, $b::c"),
            (std::vector<std::string>{"?1", "?2", "?3", "?4", "?5", ":a", "$b::c"}));
  EXPECT_EQ(ParametersIn("'open :a"), std::vector<std::string>{});
}

TEST(ParametersTest, UnicodeTextsOfYoungerDumpsAreBound) {
  v1::SqlStatement statement;
  statement.set_sql(R"(insert into t values(unistr('it''s\u000a\\\+01f600'), 'unistr(''a'')'))");
  BindUnicodeTexts(&statement);
  EXPECT_EQ(statement.sql(), "insert into t values(:sextant_1, 'unistr(''a'')')");
  EXPECT_EQ(statement.named_parameters(0).value().text(), "it's\n\\\xf0\x9f\x98\x80");
  statement.set_sql(R"(select unistr('\zzzz'))");
  BindUnicodeTexts(&statement);
  EXPECT_EQ(statement.sql(), R"(select unistr('\zzzz'))");
}

TEST(ParametersTest, LongLiteralsOfAVeryLongStatementAreBound) {
  const std::string text = std::string(3 << 20, 'a') + "''b";
  v1::SqlStatement statement;
  statement.set_sql(
      Text("insert into t values(1, 'short', '", text, "', X'", std::string(3 << 20, '4'), "')"));
  BindLongLiterals(&statement);
  EXPECT_EQ(statement.sql(), "insert into t values(1, 'short', :sextant_1, :sextant_2)");
  ASSERT_EQ(statement.named_parameters_size(), 2);
  EXPECT_EQ(statement.named_parameters(0).value().text(), std::string(3 << 20, 'a') + "'b");
  EXPECT_EQ(statement.named_parameters(1).value().blob(), std::string(3 << 19, 'D'));
}

}  // namespace
}  // namespace sextant::cli
