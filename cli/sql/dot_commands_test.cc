// Dot commands, held against those of the sqlite3 shell, and the pure parts under them.
#include "cli/sql/dot_commands.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <fstream>
#include <iterator>

#include "cli/sql/cell_lines.h"
#include "cli/sql/error_place.h"
#include "cli/sql/import_source.h"
#include "cli/sql/pager.h"
#include "tests/support/shell_testing.h"

namespace sextant::cli {
namespace {

using ::testing::HasSubstr;

constexpr char kSchema[] =
    "create table t(a integer primary key, b text unique);\n"
    "create table \"my table\"(x, y, a_rather_long_name text not null default 'abc, def', "
    "another_long_one numeric(10,5) check (another_long_one > 0), primary key(x,y)) without "
    "rowid;\n"
    "CREATE TABLE 'quoted' (a);\ncreate table u(x, y);\ncreate index ux on u(x);\n"
    "create view v as select * from t;\ncreate temp table tt(z);\n"
    "create trigger tr after insert on t begin select 1; end;\n"
    "insert into t values(1,'one'),(2,'two words and a\ttab'),(3,null);\n"
    "attach ':memory:' as other;\ncreate table other.o(q);\n";

TEST_F(ShellTest, CommandsPrintWhatTheSqliteShellPrints) {
  if (!HasSqliteShell()) GTEST_SKIP() << "the sqlite3 shell is not installed";
  const char* const scripts[] = {
      ".tables\n.tables t%\n.indexes\n.indices u\n",
      ".schema\n.schema --indent\n.schema t\n.schema other.o\n",
      ".dump t u\n.dump t%\n.dump --data-only t\n.dump --preserve-rowids u\n",
      ".changes on\ninsert into u values(1,2);\nselect 1;\n.changes off\n",
      ".eqp on\nselect * from t where b = 'one';\n.eqp off\n",
      "explain query plan select * from t join u on x = a where b in (select y from u) order by "
      "y;\n",
      ".width 10 -4\n.mode column\nselect * from t;\n.width\nselect * from t;\n",
      ".mode box --wrap 5\nselect * from t;\n.mode qbox --ww --wrap 9\nselect * from t;\n.mode\n",
      ".headers on\n.mode insert u\nselect * from t;\n.mode tcl\nselect * from t;\n.mode html\n"
      "select '<b>', a from t;\n.mode ascii\nselect * from t;\n",
      // Each way to ask for CSV ends lines in its own.
      ".mode csv\nselect 1, 'a b';\n.separator ;\nselect 1, 2;\n.mode list\n.separator ,\n"
      "select 1, 2;\n.mode csv\n.separator , \\n\nselect 1, 2;\n",
      ".parameter set :a 5\n.parameter set @long 'two words'\n.parameter list\n"
      "select :a, @long, $c, ?, ?9;\n.parameter clear\n.parameter list\n",
      ".nullvalue NONE\n.echo on\nselect null;\n.print a\\tb \"c\\td\" 'e\\tf' \"\\101\"\n",
      "# a comment\nselect 1\ngo\nselect 2\n/\n",
  };
  for (const char* script : scripts) {
    ServeEmptyVolume();
    std::filesystem::remove(root_ + "/theirs.db");
    EXPECT_EQ(Run(std::string(kSchema) + script), Sqlite(std::string(kSchema) + script)) << script;
    const bool matches_temp_table = std::string(script).find(".dump t%") != std::string::npos;
    EXPECT_EQ(err_.str(),
              matches_temp_table ? "Note: temp.tt is left out. It is not in main\n" : "")
        << script;
  }
}

TEST_F(ShellTest, ExplainIsIndentedAsInTheSqliteShell) {
  if (!HasSqliteShell()) GTEST_SKIP() << "the sqlite3 shell is not installed";
  const std::string script =
      "explain with recursive n(i) as (select 1 union all select i + 1 from n where i < 9) "
      "select i, (select count(*) from n m where m.i < n.i) from n group by i order by 2;\n";
  EXPECT_EQ(Run(script), Sqlite(script));
  ShellOptions options = Options();
  options.run.print.mode = "json";  // is for programs
  EXPECT_THAT(Run("explain query plan select 1;\n", options), HasSubstr("\"detail\":"));
}

TEST_F(ShellTest, OutputGoesToFilesAndCommands) {
  const std::string file = root_ + "/once.txt";
  EXPECT_EQ(Run(Text(".once --bom ", file, "\nselect 'file';\nselect 'screen';\n.output |cat > ",
                     file, ".2\nselect 'piped';\n.output\n.shell exit 3\n")),
            "screen\n");
  EXPECT_THAT(err_.str(), HasSubstr("ended with 3"));
  const auto text = [](const std::string& path) {
    std::ifstream stream(path);
    return std::string(std::istreambuf_iterator<char>(stream), {});
  };
  EXPECT_EQ(text(file),
            "\xef\xbb\xbf"
            "file\n");
  EXPECT_EQ(text(file + ".2"), "piped\n");
}

TEST_F(ShellTest, SaysWhatDoesTheSameAsACommandThatIsNotHere) {
  for (const char* command : {"open x.db", "excel", "load x", "recover", "vfsname"}) {
    Run(Text(".", command, "\n"));
    EXPECT_THAT(err_.str(), HasSubstr("there is no command .")) << command;
    EXPECT_EQ(err_.str().find(".help lists them"), std::string::npos) << command;
  }
  Run(".exit 3\n");
  EXPECT_TRUE(result_.ok());
}

TEST_F(ShellTest, ErrorsShowTheirPlace) {
  Run("create table t(a);\nselect a,\n  nosuch from t;\n");
  EXPECT_THAT(err_.str(), HasSubstr("Error: near line 2: no such column: nosuch\n"
                                    "  select a,   nosuch from t;\n"
                                    "              ^--- error here\n"));
}

TEST(ErrorPlaceTest, IsWhereTheGrammarBreaksOrANameStands) {
  const auto offset = [](const std::string& sql, const std::string& message) {
    return static_cast<int>(ErrorOffset(sql, message).value_or(-1));
  };
  EXPECT_EQ(offset("select 1 +;\n", "near \";\": syntax error"), 10);
  EXPECT_EQ(offset("create trigger r after insert on t begin selec 1; end;",
                   "near \"selec\": syntax error"),
            41);
  EXPECT_EQ(offset("select 't.b', \"t\".[b] from t", "no such column: t.b"), 14);
  EXPECT_EQ(offset("select b from t where b = 1", "no such column: b"), 7);
  // One of the two may be right.
  EXPECT_EQ(offset("select b from t where (select b from u)", "no such column: b"), -1);
  EXPECT_EQ(offset("select 1", "UNIQUE constraint failed: t.a"), -1);
}

TEST(ErrorPlaceTest, LongStatementsAreCutAroundIt) {
  const std::string sql = std::string(100, 'x') + "\xc3\xa9 y" + std::string(100, 'z');
  EXPECT_EQ(ShowPlace(sql, 103),
            Text("  ", std::string(47, 'x'), "\xc3\xa9 y", std::string(27, 'z'), "\n  ",
                 std::string(35, ' '), "error here ---^"));
}

TEST(CellLinesTest, CountCharactersAndKeepControlsFromTheTerminal) {
  using Lines = std::vector<std::string>;
  EXPECT_EQ(CellLines("a\tb\r\nc\n", 0, false), (Lines{"a       b", "c"}));
  EXPECT_EQ(CellLines("\x1b[2Jx", 0, false), (Lines{"", "[2Jx"}));
  EXPECT_EQ(CellLines("\xc3\xa9\xc3\xa9\xc3\xa9", 2, false),
            (Lines{"\xc3\xa9\xc3\xa9", "\xc3\xa9"}));
  EXPECT_EQ(CellLines("one two", 5, true), (Lines{"one ", "two"}));
  EXPECT_EQ(CellLines("", 5, true), (Lines{""}));
}

TEST(CellLinesTest, KnowHowWideAScreenShowsThem) {
  const std::string text =
      "e\xcc\x81 \xe6\x9d\xb1 \xf0\x9f\x98\x80";  // e with an accent, a CJK sign, an emoji
  EXPECT_EQ(CountCharacters(text), 6u);
  EXPECT_EQ(ScreenWidth(text), 7u);
}

TEST(ScreenMeterTest, TextThatLeavesNoRoomForAPromptGoesToThePager) {
  const auto is_beyond = [](const std::string& text, int rows, int columns) {
    ScreenMeter meter(rows, columns);
    meter.Add(text);
    return meter.IsBeyond();
  };
  EXPECT_FALSE(is_beyond("1\n2\n", 3, 80));
  EXPECT_TRUE(is_beyond("1\n2\n3\n", 3, 80));
  EXPECT_TRUE(is_beyond(std::string(161, 'x') + "\n", 3, 80));  // takes three lines
  EXPECT_FALSE(is_beyond("1\n2\n3\n", 0, 0));                   // nobody knows
}

TEST(ParseImportTest, TakesTheOptionsOfTheSqliteShell) {
  PrintOptions print;
  const auto parse = [&](const std::vector<std::string>& words) {
    return ParseImport(words, print);
  };
  EXPECT_EQ(parse({"f.csv", "t"})->separator, ',');
  const auto source = parse({"--skip", "2", "--schema", "temp", "|cat f", "my t"});
  ASSERT_TRUE(source.ok()) << source.status();
  EXPECT_EQ(source->QuotedTable(), "\"temp\".\"my t\"");
  EXPECT_EQ(source->CommandFrom(7), ".import --skip 7 --schema temp \"|cat f\" \"my t\"");
  EXPECT_EQ(parse({"-ascii", "f", "t"})->row_end, '\x1e');
  print.mode = "tabs";
  EXPECT_EQ(parse({"f", "t"})->separator, '\t');
  EXPECT_EQ(parse({"--csv", "f", "t"})->separator, ',');
  for (const auto& words : std::vector<std::vector<std::string>>{
           {"f"}, {"f", "t", "--skip", "x"}, {"--nosuch", "f", "t"}}) {
    EXPECT_THAT(parse(words).status().ToString(), HasSubstr("usage: .import"));
  }
}

}  // namespace
}  // namespace sextant::cli
