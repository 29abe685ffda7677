// The present programs open everything that a release has stored, give the answers that the release
// gave, and go on writing. The data comes from tests/fixtures and from the folders of the releases.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <ostream>
#include <regex>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/coding.h"
#include "common/base/text.h"
#include "local-cluster/cluster_state.h"
#include "tests/integration/command.h"
#include "tests/support/await.h"
#include "tests/support/releases.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

struct StoredData {
  std::string name;
  std::string archive;
  std::string release;  // whose folder has queries.sql; empty for a fixture, which has its own
  std::vector<std::string> least_kinds = {"log", "binlog"};
};
void PrintTo(const StoredData& data, std::ostream* out) { *out << data.name; }

std::vector<StoredData> AllStoredData() {
  std::vector<StoredData> all;
  const auto add_if_there = [&all](const StoredData& data) {
    if (std::filesystem::exists(data.archive)) all.push_back(data);
  };
  for (const auto& [commit, fixture] : ReleaseFixtures()) {
    all.push_back({"fixture_" + commit, fixture, ""});
    const std::string name = "release_" + commit, folder = ReleaseFolder(commit);
    // `make releases` makes only the folder of the previous release, so only that is ever missed.
    if (commit == PreviousRelease() || std::filesystem::exists(folder)) {
      all.push_back({name, folder + "/data.tar.zst", commit});
    }
    add_if_there({name + "_more",
                  folder + "/more-data.tar.zst",
                  commit,
                  {"machines", "raw", "raw-backup", "unicode"}});
    add_if_there({name + "_branch",
                  folder + "/branch-data.tar.zst",
                  commit,
                  {"branched", "cluster-archive"}});
    add_if_there({name + "_settings",
                  folder + "/settings-data.tar.zst",
                  commit,
                  {"erased", "erased-archive", "unset"}});
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return all;
}

class StoredDataTest : public ::testing::TestWithParam<StoredData> {
 protected:
  void SetUp() override {
    const StoredData& data = GetParam();
    if (!data.release.empty()) {
      SKIP_WITHOUT_RELEASE(data.release);
    }
    const CommandResult unpacked = RunCommand(Text("tar -C ", Path(""), " -xf ", data.archive));
    ASSERT_EQ(unpacked.exit_code, 0) << unpacked.errors;
    std::ifstream file(data.release.empty() ? Path("queries.sql")
                                            : ReleaseFolder(data.release) + "/queries.sql");
    for (std::string query; std::getline(file, query);) queries_.push_back(query);
    ASSERT_FALSE(queries_.empty());
  }
  void TearDown() override {
    if (HasFailure()) folder_.Keep();
  }

  std::string Path(const std::string& name) const { return Text(folder_.path(), "/", name); }
  std::string Contents(const std::string& name) const {
    std::ifstream file(Path(name));
    EXPECT_TRUE(file.is_open()) << name;
    return {std::istreambuf_iterator<char>(file), {}};
  }
  CommandResult Sextant(const std::string& dir, const std::string& command) const {
    return RunCommand(Text(login_, BinaryPath("sextant"), " ", command, " --dir ", Path(dir)));
  }
  void Must(const std::string& dir, const std::string& command) const {
    const CommandResult result = Sextant(dir, command);
    EXPECT_EQ(result.exit_code, 0) << command << ": " << result.errors;
  }
  // The rows, or the error.
  std::string Ask(const std::string& dir, const std::string& sql, const char* flags = "") const {
    const CommandResult result = Sextant(dir, Text("sql ", flags, " -e \"", sql, "\""));
    return result.exit_code == 0 ? result.output : result.errors;
  }
  // Through the writer's MySQL port. The rows, or the error.
  std::string AskMysql(const std::string& dir, const std::string& arguments) const {
    const absl::StatusOr<cli::ClusterState> state = cli::LoadState(Path(dir));
    if (!state.ok()) return state.status().ToString();
    const std::string& address = state->writer().mysql;
    const size_t colon = address.rfind(':');
    const CommandResult result =
        RunCommand(Text("mariadb --no-defaults --default-character-set=utf8mb4 -N -h ",
                        address.substr(0, colon), " -P ", address.substr(colon + 1), arguments));
    return result.exit_code == 0 ? result.output : result.errors;
  }
  void ExpectAllAnswers(const std::string& dir) const {
    std::string answers;
    for (const std::string& query : queries_) answers += Ask(dir, query, "--mode csv");
    EXPECT_EQ(answers, Contents("log.expected"));
  }
  void ExpectWrites(const std::string& dir, const char* flags = "") const {
    EXPECT_EQ(Ask(dir, "CREATE TABLE later(a); INSERT INTO later VALUES(7)", flags), "");
  }
  // The node has both what was stored and what ExpectWrites wrote.
  void ExpectFollows(const std::string& dir, const char* flags, const std::string& expected) const {
    std::string rows;
    EXPECT_TRUE(Await([&] { return (rows = Ask(dir, "SELECT a FROM later", flags)) == "7\n"; }))
        << rows;
    EXPECT_EQ(Ask(dir, queries_[0], flags), Contents(expected));
  }

  // The lineage in such a file (docs/design/formats.md), or 0 if there is no file.
  uint64_t LineageIn(const std::string& name) const {
    if (!std::filesystem::exists(Path(name))) return 0;
    const std::string content = Contents(name);
    std::string_view rest = content, addresses;
    uint64_t hash = 0, format = 0, lineage = 0;
    uint32_t checksum = 0;
    EXPECT_TRUE(GetFixed64(&rest, &hash) && GetSized(&rest, &addresses) &&
                GetFixed32(&rest, &checksum) && GetVarint(&rest, &format) &&
                GetFixed64(&rest, &lineage))
        << name;
    return lineage;
  }

  void CheckLog() const {
    const uint64_t lineage = LineageIn("log/az1-a/LINEAGE");
    Must("log", "cluster up");
    // A node that cannot read the file serves all the same, but draws another lineage.
    if (lineage != 0) {
      EXPECT_EQ(LineageIn("log/az1-a/LINEAGE"), lineage);
    }
    ExpectAllAnswers("log");
    ExpectWrites("log");
    Must("log", "cluster kill all");
  }
  void CheckRestore(const std::string& from) const {
    const std::string dir = from + "-restored";
    Must(dir, "backup restore --from " + Path(from));
    ExpectAllAnswers(dir);
    ExpectWrites(dir);
    Must(dir, "cluster kill all");
  }
  void CheckBinlog() const {
    const ScopedFailover failover(Failover::kShipped);
    Must("binlog", "cluster up");
    EXPECT_EQ(Ask("binlog", queries_[0]), Contents("binlog.expected"));
    ExpectWrites("binlog");
    ExpectFollows("binlog", "--node replica-1", "binlog.expected");
    Must("binlog", "cluster kill all");
  }
  void CheckUsers() {
    using ::testing::HasSubstr;
    login_ = Text("SEXTANT_LOGIN_FILE=", Path("users.admin.login"), " ");
    Must("users", "cluster up");
    ExpectWrites("users");
    login_ = Text("SEXTANT_LOGIN_FILE=", Path("users.reader.login"), " ");
    EXPECT_EQ(Ask("users", queries_[0]), Contents("users.expected"));
    EXPECT_THAT(Ask("users", "DELETE FROM later"), HasSubstr("may not write"));
    login_.clear();
    EXPECT_THAT(Ask("users", queries_[0]), HasSubstr("login"));
    Must("users", "cluster kill all");
  }
  void CheckRegions() const {
    Must("world", "cluster up");
    EXPECT_EQ(Ask("world/eu", queries_[0]), Contents("world.expected"));
    ExpectWrites("world/eu");
    ExpectFollows("world/us", "--node writer", "world.expected");
    Must("world", "cluster down --grace-ms 0");
  }
  void CheckShards() const {
    Must("shards", "cluster up");
    for (const char* shard : {"", "--database shard-1", "--database shard-2"}) {
      EXPECT_EQ(Ask("shards", queries_[0], shard), Contents("shards.expected")) << shard;
    }
    EXPECT_EQ(Ask("shards", "PRAGMA shard_check"), "ok\n");
    ExpectWrites("shards");
    EXPECT_EQ(Ask("shards", "SELECT a FROM later", "--database shard-2"), "7\n");
    EXPECT_EQ(Ask("shards", queries_[0], "--database shop"), Contents("shop.expected"));
    ExpectWrites("shards", "--database shop");
    Must("shards", "cluster kill all");
  }
  // The backup has one shard and keeps the shard keys, so it can be split again.
  void CheckShardsRestore(const std::string& from) const {
    const std::string dir = from + "-restored";
    Must(dir, "backup restore --from " + Path(from));
    EXPECT_EQ(Ask(dir, queries_[0]), Contents("shards.expected"));
    EXPECT_EQ(Ask(dir, "PRAGMA integrity_check"), "ok\n");
    Must(dir, "shard split 0");
    EXPECT_EQ(Ask(dir, queries_[0]), Contents("shards.expected"));
    ExpectWrites(dir);
    Must(dir, "cluster kill all");
  }
  void CheckMysql() const {
    Must("mysql", "cluster up");
    EXPECT_EQ(AskMysql("mysql", " <" + Path("mysql.sql")), Contents("mysql.expected"));
    // The stored definition still draws ids, rounds to the column's scale and ignores case.
    EXPECT_EQ(AskMysql("mysql",
                       " -e \"INSERT INTO item(name, price) VALUES('Later', 7.005);"
                       " SELECT id, price FROM item WHERE name = 'LATER'\""),
              "4\t7.01\n");
    Must("mysql", "cluster kill all");
  }
  void CheckUnicode() {
    using ::testing::HasSubstr;
    const auto ask = [this](const std::string& role, const std::string& input) {
      const std::string login = Contents(Text("unicode.", role, ".login"));
      const size_t colon = login.find(':');
      return AskMysql("unicode",
                      Text(" -u ", login.substr(0, colon), " -p",
                           login.substr(colon + 1, login.find('\n') - colon - 1), input));
    };
    login_ = Text("SEXTANT_LOGIN_FILE=", Path("unicode.admin.login"), " ");
    Must("unicode", "cluster up");
    for (const char* role : {"admin", "reader"}) {
      EXPECT_EQ(ask(role, " <" + Path("unicode.sql")), Contents("unicode.expected")) << role;
    }
    EXPECT_THAT(Sextant("unicode", "user list").output, HasSubstr("expires 2099-01-01"));
    // The stored index is in today's order, and still ignores case and accents.
    EXPECT_EQ(Ask("unicode", "PRAGMA integrity_check"), "ok\n");
    EXPECT_THAT(ask("admin", " -e \"INSERT INTO word VALUES(9, 'UBER')\""), HasSubstr("1062"));
    EXPECT_EQ(ask("admin",
                  " -e \"INSERT INTO word VALUES(9, 'Été');"
                  " SELECT id FROM word WHERE w = 'ete'\""),
              "9\n");
    Must("unicode", "cluster kill all");
    login_.clear();
  }
  // The log has its records, its start and its cursor, and takes another record.
  void ExpectRecords(const std::string& dir, const char* flags = "") const {
    const std::string records = Contents("raw.expected");
    const auto read = [&](const char* more) {
      const CommandResult result = Sextant(dir, Text("log read orders ", more, " ", flags));
      return result.exit_code == 0 ? result.output : result.errors;
    };
    EXPECT_EQ(read(""), records);
    EXPECT_EQ(read("--from 1000 --limit 1"), "record 1001\n");
    EXPECT_THAT(read("--from 999"), ::testing::HasSubstr("trimmed"));
    EXPECT_EQ(read("--cursor billing --limit 1"), "record 1201\n");
    std::ofstream(Path("later")) << "later\n";
    Must(dir, Text("log append orders ", flags, " <", Path("later")));
    EXPECT_EQ(read(""), records + "later\n");
  }
  void CheckRaw() const {
    Must("raw", "cluster up");
    ExpectRecords("raw", "--database events");
    Must("raw", "cluster kill all");
  }
  void CheckRawRestore(const std::string& from) const {
    const std::string dir = from + "-restored";
    Must(dir, "backup restore --from " + Path(from));
    ExpectRecords(dir);
    Must(dir, "cluster kill all");
  }
  void CheckRawImport() const {
    const std::string dir = "raw-imported";
    Must(dir, "cluster up --readers 0");
    Must(dir, "volume import " + Path("raw-export/events.sparse"));
    ExpectRecords(dir);
    Must(dir, "cluster kill all");
  }
  void CheckMachines() const {
    Must("machines", "cluster up");
    EXPECT_EQ(Ask("machines", queries_[0]), Contents("machines.expected"));
    EXPECT_THAT(Sextant("machines", "database show").output,
                ::testing::ContainsRegex("mysql_isolation +on"))
        << "the preset is innodb";
    ExpectWrites("machines");
    // The stored catalog takes a change, and the agents act on it.
    Must("machines", "database create later --readers 0");
    ExpectWrites("machines", "--database later");
    Must("machines", "cluster kill all");
  }
  // The log is still kept for the consumer, and its schema note tells a drop from a rename.
  void CheckNotes() const {
    Must("notes", "cluster up");
    EXPECT_THAT(Sextant("notes", "consumer list").output, ::testing::HasSubstr("server-2"));
    const CommandResult changes =
        Sextant("notes", Text("changes --no-follow --from $(cat ", Path("notes.from"), ")"));
    const std::string expected = Contents("notes.expected");
    // Up to release 0.5.0, only the lines of a database with shards had this field.
    const std::regex added(R"(,"position":"[^"]*")");
    const std::string told = std::regex_search(expected, added)
                                 ? changes.output
                                 : std::regex_replace(changes.output, added, "");
    // The last line is the position at the end, which a new writer moves.
    EXPECT_THAT(told, ::testing::StartsWith(expected.substr(0, expected.rfind('{'))))
        << changes.errors;
    ExpectWrites("notes");
    EXPECT_EQ(Ask("notes", "PRAGMA integrity_check"), "ok\n");
    Must("notes", "cluster kill all");
  }
  void CheckBranches() const {
    Must("branched", "cluster up");
    ExpectBranch("trial");
    if (std::filesystem::exists(Path("early.expected"))) ExpectBranch("early");
    ExpectWrites("branched");  // It would fail if the table of a branch had reached the parent.
    ExpectSharedLog();
    Must("branched", "cluster kill all");
  }
  // The branch knows its parent, and finishes its copy.
  void ExpectBranch(const std::string& name) const {
    const std::string flags = "--database " + name;
    const auto is_copied = ::testing::ContainsRegex(name + " +main [^\n]* copied");
    std::string list;
    EXPECT_TRUE(Await([&] {
      list = Sextant("branched", "branch list").output;
      return ::testing::Value(list, is_copied);
    })) << list;
    EXPECT_EQ(Ask("branched", queries_[0], flags.c_str()), Contents(name + ".expected"));
    EXPECT_EQ(Ask("branched", "PRAGMA integrity_check", flags.c_str()), "ok\n");
    ExpectWrites("branched", flags.c_str());
  }
  // The log has its records with their times, its kind and its retention, and takes a producer.
  void ExpectSharedLog() const {
    using ::testing::HasSubstr;
    const auto run = [this](const std::string& command) {
      const CommandResult result = Sextant("branched", Text("log ", command, " --database events"));
      EXPECT_EQ(result.exit_code, 0) << command << ": " << result.errors;
      return result.output;
    };
    const std::string records = Contents("app.expected");
    EXPECT_EQ(run("read app --since 2020-01-01T00:00:00Z"), records);
    EXPECT_THAT(run("read app --limit 1 --output json"), HasSubstr("\"time\":\"20"));
    const std::string list = run("list --output json");
    EXPECT_THAT(list, HasSubstr("\"shared\": true"));
    EXPECT_THAT(list, HasSubstr("\"max_bytes\": 1073741824"));
    std::ofstream(Path("later")) << "later\n";
    run("append app <" + Path("later"));
    EXPECT_EQ(run("read app"), records + "later\n");
  }
  void CheckClusterRestore() const {
    const std::string dir = "cluster-restored";
    Must(dir, "cluster up --machines 3 --readers 0");
    Must(dir, "cluster restore --from " + Path("cluster-archive"));
    EXPECT_EQ(Ask(dir, queries_[0]), Contents("main.expected"));
    EXPECT_EQ(Ask(dir, queries_[0], "--database shop"), Contents("shop.expected"));
    ExpectWrites(dir);
    ExpectWrites(dir, "--database shop");
    Must(dir, "cluster kill all");
  }
  // Only their marks tell the tables apart, and only MySQL's DECIMAL rounds.
  void CheckDialects() const {
    Must("dialects", "cluster up");
    std::ofstream(Path("row.csv")) << "1,7.005\n";
    for (const char* table : {"of_mysql", "of_sqlite"}) {
      EXPECT_EQ(Ask("dialects", Text(".import --csv ", Path("row.csv"), " ", table)), "");
    }
    EXPECT_EQ(Ask("dialects", "SELECT m.price, s.price FROM of_mysql m, of_sqlite s"),
              "7.01|7.005\n");
    Must("dialects", "cluster kill all");
  }
  // The mark still hides the partial copy, and lets the import be repeated.
  void CheckIncomplete() const {
    Must("incomplete", "cluster up");
    EXPECT_THAT(Ask("incomplete", queries_[0]), ::testing::HasSubstr("has not finished"));
    Must("incomplete", "volume import " + Path("incomplete.db"));
    EXPECT_EQ(Ask("incomplete", queries_[0]), Contents("incomplete.expected"));
    ExpectWrites("incomplete");
    Must("incomplete", "cluster kill all");
  }
  // Old rows keep their implicit value, and a new row must still give one.
  void CheckRequired() const {
    Must("required", "cluster up");
    EXPECT_EQ(AskMysql("required", " -e 'SELECT stock FROM item ORDER BY id'"), "0\n0\n7\n");
    EXPECT_THAT(AskMysql("required", " -e 'INSERT INTO item(id) VALUES (4)'"),
                ::testing::HasSubstr("ERROR 1364"));
    EXPECT_EQ(AskMysql("required", " -e 'INSERT INTO item VALUES (4, 1)'"), "");
    Must("required", "cluster kill all");
  }
  // The statistics and their setting are there, and the erased pages can be used again.
  void ExpectErased(const std::string& dir) const {
    EXPECT_EQ(Ask(dir, queries_[0]), Contents("erased.expected"));
    EXPECT_EQ(Ask(dir, "SELECT count(*) FROM sqlite_stat1 WHERE tbl = 'big'"), "1\n");
    EXPECT_THAT(Sextant(dir, "database show").output,
                ::testing::ContainsRegex("auto_statistics +on"));
    EXPECT_EQ(Ask(dir, "PRAGMA integrity_check"), "ok\n");
    EXPECT_EQ(Ask(dir,
                  "CREATE TABLE later AS SELECT printf('%.*c', 5000000, 'l') AS v;"
                  " SELECT length(v), length(trim(v, 'l')) FROM later; PRAGMA freelist_count;"
                  " PRAGMA integrity_check"),
              "5000000|0\n0\nok\n");
    Must(dir, "cluster kill all");
  }
  void CheckErased() const {
    Must("erased", "cluster up");
    ExpectErased("erased");
  }
  void CheckErasedRestore() const {
    Must("erased-restored", "backup restore --from " + Path("erased-archive"));
    ExpectErased("erased-restored");
  }
  // The database still has no setting, so it keeps and takes rows that the preset refuses.
  void CheckUnset() const {
    Must("unset", "cluster up");
    EXPECT_EQ(AskMysql("unset", " <" + Path("unset.sql")), Contents("unset.expected"));
    EXPECT_EQ(Ask("unset", "SELECT * FROM owner ORDER BY id; SELECT * FROM pet ORDER BY id",
                  "--mode csv"),
              Contents("unset.stored"));
    EXPECT_EQ(
        AskMysql("unset",
                 " -e 'INSERT INTO pet VALUES (7, 8, 400); SELECT age FROM pet WHERE id = 7'"),
        "400\n");
    Must("unset", "cluster kill all");
  }
  // The stored definitions keep their meaning, and follow a change of their tables.
  void CheckConversions() const {
    Must("conversions", "cluster up");
    EXPECT_EQ(AskMysql("conversions", " <" + Path("conversions.sql")),
              Contents("conversions.expected"));
    EXPECT_EQ(Ask("conversions", "PRAGMA integrity_check"), "ok\n");
    EXPECT_EQ(AskMysql("conversions",
                       " -e 'ALTER TABLE t MODIFY n DECIMAL(6, 3);"
                       " UPDATE t SET n = 1.125 WHERE id = 1; SELECT v FROM log;"
                       " SELECT h, shown FROM half WHERE id = 1'"),
              "1.126\n0.5625000\t1.125\n");
    Must("conversions", "cluster kill all");
  }

  TemporaryFolder folder_;
  std::vector<std::string> queries_;
  std::string login_;  // "NAME=VALUE " in the environment of the command
};

TEST_P(StoredDataTest, OpensWhole) {
  std::vector<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator(folder_.path())) {
    if (entry.is_directory()) names.push_back(entry.path().filename());
  }
  EXPECT_THAT(names, ::testing::IsSupersetOf(GetParam().least_kinds));
  for (const std::string& name : names) {
    SCOPED_TRACE(name);
    if (name == "log") {
      CheckLog();
    } else if (name == "archive" || name == "backup") {
      CheckRestore(name);
    } else if (name == "binlog") {
      CheckBinlog();
    } else if (name == "users") {
      CheckUsers();
    } else if (name == "world") {
      CheckRegions();
    } else if (name == "shards") {
      CheckShards();
    } else if (name == "shards-backup" || name == "shards-archive") {
      CheckShardsRestore(name);
    } else if (name == "mysql") {
      CheckMysql();
    } else if (name == "unicode") {
      CheckUnicode();
    } else if (name == "raw") {
      CheckRaw();
    } else if (name == "raw-backup" || name == "raw-archive") {
      CheckRawRestore(name);
    } else if (name == "raw-export") {
      CheckRawImport();
    } else if (name == "machines") {
      CheckMachines();
    } else if (name == "notes") {
      CheckNotes();
    } else if (name == "branched") {
      CheckBranches();
    } else if (name == "cluster-archive") {
      CheckClusterRestore();
    } else if (name == "dialects") {
      CheckDialects();
    } else if (name == "incomplete") {
      CheckIncomplete();
    } else if (name == "required") {
      CheckRequired();
    } else if (name == "erased") {
      CheckErased();
    } else if (name == "erased-archive") {
      CheckErasedRestore();
    } else if (name == "unset") {
      CheckUnset();
    } else if (name == "conversions") {
      CheckConversions();
    } else {
      ADD_FAILURE() << "this test has no check for the stored data " << name;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(, StoredDataTest, ::testing::ValuesIn(AllStoredData()),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace sextant::testing
