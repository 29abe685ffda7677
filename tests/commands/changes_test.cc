// `sextant changes`, and the stream of the installed library, on real clusters.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <fstream>
#include <future>
#include <sstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "client/change_stream.h"
#include "client/volume.h"
#include "tests/support/await.h"
#include "tests/support/region_command_testing.h"

namespace sextant::cli {
namespace {

using sextant::testing::Await;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Lines = std::vector<nlohmann::ordered_json>;

Lines LinesOf(const std::string& text) {
  Lines lines;
  for (const auto line : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
    lines.push_back(nlohmann::ordered_json::parse(line, nullptr, /*allow_exceptions=*/false));
  }
  return lines;
}

// Without positions, LSNs and times.
std::vector<std::string> Told(const std::string& text) {
  std::vector<std::string> told;
  for (nlohmann::ordered_json& line : LinesOf(text)) {
    if (!line.is_object()) return {text};
    if (line["op"] == "position") continue;
    line.erase("lsn");
    line.erase("time");
    line.erase("position");
    told.push_back(line.dump());
  }
  return told;
}

constexpr char kCommit[] = R"({"op":"commit"})";
constexpr char kOneColumn[] = "CREATE TABLE t(id INTEGER PRIMARY KEY)";

std::string InsertOf(int id) {
  return Text(R"({"op":"insert","table":"t","key":{"id":)", id, R"(},"after":{"id":)", id, "}}");
}

class ChangesCommandTest : public RegionsTest {
 protected:
  // Without regions, the cluster lies in the folder of one.
  void Start(const std::string& flags = "", const std::string& environment = "") {
    const ScopedFailover failover(Failover::kOff);
    ASSERT_TRUE(Succeeds(In("eu", "cluster up", "--segment-size 64MiB " + flags, environment)));
  }
  // Returns the LSN in the last statement's answer. The VDL may be higher already, because the
  // writer also commits in the background.
  std::string Commit(const std::string& sql, const std::string& region = "eu") {
    const Ran ran = RunSql(region, sql, "--show-lsn");
    EXPECT_TRUE(Succeeds(ran));
    const std::string label = "-- lsn ";
    const size_t last = ran.text.rfind(label);
    EXPECT_NE(last, std::string::npos) << ran.text;
    if (last == std::string::npos) return "";
    return std::to_string(std::stoull(ran.text.substr(last + label.size())));
  }
  Ran Changes(const std::string& flags) { return In("eu", "changes", flags); }

  // In the background, until the test ends.
  void Follow(const std::string& flags, const std::string& region = "eu") {
    const Ran started = In(region, "changes", Text(flags, " >", followed(), " 2>&1 & echo $!"));
    ASSERT_TRUE(absl::SimpleAtoi(started.text, &follower_)) << started.text;
    ASSERT_TRUE(AwaitOutput("\n"));
  }
  void TearDown() override {
    if (follower_ > 0) kill(follower_, SIGKILL);
  }
  std::string followed() const { return root_ + "/followed"; }
  std::string Output() const {
    std::ostringstream text;
    text << std::ifstream(followed()).rdbuf();
    return text.str();
  }
  bool AwaitOutput(const std::string& part) const {
    return Await([&] { return Output().find(part) != std::string::npos; });
  }

  pid_t follower_ = 0;
};

TEST_F(ChangesCommandTest, PrintsRowsAndSchemaChangesExactly) {
  ASSERT_NO_FATAL_FAILURE(Start());
  const std::string made = Commit("CREATE TABLE t(id INTEGER PRIMARY KEY, v)");
  const std::string filled = Commit(
      "INSERT INTO t VALUES(1, x'00ff'), (2, CAST(x'ff' AS TEXT)), (3, -9e999), (4, 1.0), "
      "(5, 'é' || char(27, 155))");
  const std::string changed =
      Commit("BEGIN; DELETE FROM t WHERE id < 4; UPDATE t SET v = NULL WHERE id = 4; COMMIT");
  Commit("BEGIN; ALTER TABLE t RENAME TO u; ALTER TABLE u ADD w INT DEFAULT 3; COMMIT");
  Commit("CREATE TABLE other(a)");

  const Ran first = Changes(Text("--from ", made, " --to ", filled));
  ASSERT_TRUE(Succeeds(first));
  const Lines lines = LinesOf(first.text);
  ASSERT_EQ(lines.size(), 7) << first.text;
  const std::string start = lines[0].at("position"), end = lines[6].at("position");
  EXPECT_EQ(lines[0].dump(),
            Text(R"({"lsn":)", made, R"(,"op":"position","position":")", start, "\"}"));
  EXPECT_EQ(Changes(Text("--from ", start, " --to ", end)).text, first.text);
  EXPECT_EQ(Changes("--no-follow --from " + start + "0").exit_code, kExitUsage);
  std::vector<std::string> values;
  for (size_t i = 1; i <= 5; ++i) values.push_back(lines[i]["after"]["v"].dump(-1, ' ', true));
  EXPECT_THAT(values, ElementsAre(R"({"blob":"AP8="})", R"({"text":"/w=="})",
                                  R"({"real":"-Infinity"})", "1.0", R"("\u00e9\u001b\u009b")"));
  EXPECT_EQ(lines[6]["lsn"].dump(), filled);

  // A commit has one time, wherever the stream begins.
  const std::string time = lines[6]["time"];
  const Lines from_zero = LinesOf(Changes("--from 0 --to " + time).text);
  EXPECT_EQ(from_zero.back(), lines[6]);
  const std::vector<std::string> rest = Told(Changes("--no-follow --table u --from " + time).text);
  EXPECT_THAT(rest, ElementsAre(HasSubstr(R"("table":"u","change":"create")"), HasSubstr("insert"),
                                HasSubstr("insert"), kCommit));
  EXPECT_THAT(
      Told(Changes("--no-follow --table t --table u --from " + changed).text),
      ElementsAre(
          R"({"op":"schema","table":"u","change":"rename","was":"t"})",
          HasSubstr(R"({"name":"v","type":"","was":"v"},{"name":"w","type":"INT","fill":3})"),
          kCommit));
  EXPECT_THAT(Told(Changes(Text("--from ", filled, " --to ", changed)).text),
              ::testing::Contains(R"({"op":"update","table":"t","key":{"id":4},)"
                                  R"("before":{"id":4,"v":1.0},"after":{"id":4,"v":null}})"));
  EXPECT_EQ(Told(Changes("--copy --no-follow").text).size(), 5);
  EXPECT_EQ(Changes("--copy --no-follow --table U").exit_code, kExitOk);
  EXPECT_THAT(Changes("--copy --no-follow --table u --table w").text, HasSubstr("no table w"));
  EXPECT_NE(Changes("--copy --no-follow --table w").exit_code, kExitOk);

  EXPECT_THAT(Changes("--from 99999999").text, HasSubstr("is not a commit"));
  EXPECT_THAT(Changes(Text("--from ", std::stoull(made) - 1)).text, HasSubstr("is not a commit"));
  EXPECT_EQ(Changes(Text("--from ", changed, " --to ", made)).exit_code, kExitUsage);
  EXPECT_EQ(Changes("--from yesterday").exit_code, kExitUsage);
  EXPECT_EQ(Changes("--copy --no-follow >/dev/full").exit_code, kExitFailed);

  // More redo than a message of gRPC may have elsewhere.
  const std::string before = Commit("DROP TABLE u");
  Commit("INSERT INTO other VALUES(randomblob(17000000))");
  EXPECT_EQ(Changes(Text("--no-follow --from ", before, " | grep -c '\"op\":\"commit\"'")).text,
            "1\n");
}

TEST_F(ChangesCommandTest, FollowsAFailoverAndGoesOnFromTheArchive) {
  ASSERT_NO_FATAL_FAILURE(Start("--readers 1", "SEXTANT_RETAIN_S=0 SEXTANT_READER_HOLD_S=2 "));
  Commit(kOneColumn);
  const std::string archive = root_ + "/archive";
  ASSERT_TRUE(Succeeds(In("eu", "backup start --to " + archive)));
  const std::string start = Commit("INSERT INTO t VALUES(0)");
  Commit("INSERT INTO t VALUES(1)");
  Commit("INSERT INTO t VALUES(2)");
  Ran old;
  ASSERT_TRUE(Await([&] {
    old = Changes(Text("--from ", start, " --to ", start));
    return old.exit_code != kExitOk;
  }));
  EXPECT_THAT(old.text, HasSubstr("--archive"));
  EXPECT_EQ(Changes("--from 1 --archive " + archive).exit_code, kExitFailed);

  ASSERT_NO_FATAL_FAILURE(
      Follow(Text("--patience-ms 60000 --from ", start, " --archive ", archive)));
  Commit("INSERT INTO t VALUES(3)");
  ASSERT_TRUE(AwaitOutput(R"("id":3)")) << Output();
  // The row may have come from the archive, before the command has begun to follow the writer.
  EXPECT_TRUE(Await([&] {
    return In("eu", "cluster status").text.find("sextant changes") != std::string::npos;
  }));
  ASSERT_TRUE(Succeeds(In("eu", "promote reader-1")));
  const std::string last = Commit("INSERT INTO t VALUES(4)");
  ASSERT_TRUE(AwaitOutput(last + R"(,"op":"commit")")) << Output();
  EXPECT_THAT(Told(Output()), ElementsAre(InsertOf(1), kCommit, InsertOf(2), kCommit, InsertOf(3),
                                          kCommit, InsertOf(4), kCommit));
}

TEST_F(ChangesCommandTest, GoesOnFromTheCommitThroughWhichTheLogIsCollected) {
  const std::string kept = "SEXTANT_RETAIN_S=1 SEXTANT_COLLECT_LOG=64KiB ";
  ASSERT_NO_FATAL_FAILURE(Start("--readers 0", kept));
  Commit(kOneColumn);
  const uint64_t position = std::stoull(Commit("CREATE TABLE u AS SELECT randomblob(200000)"));
  const auto status = [this] {
    return nlohmann::json::parse(In("eu", "cluster status --output json").text);
  };
  client::Volume volume({status().at("writer").at("address").get<std::string>()});
  const absl::StatusOr<std::unique_ptr<client::ReadPoint>> held = volume.Hold();
  ASSERT_TRUE(held.ok()) << held.status();
  Commit("INSERT INTO t VALUES(1)");
  ASSERT_TRUE(Await([&] {
    auto nodes = status()["nodes"];
    return std::count_if(nodes.begin(), nodes.end(), [position](auto& node) {
             return node["segments"][0]["log_start"] == position;
           }) == 6;
  }));
  // A new writer knows only the commits that the storage nodes still have.
  ASSERT_TRUE(Succeeds(In("eu", "cluster kill writer")));
  ASSERT_TRUE(Succeeds(In("eu", "cluster up", "", kept)));
  EXPECT_THAT(Told(Changes(Text("--no-follow --from ", position)).text),
              ElementsAre(InsertOf(1), kCommit));
}

TEST_F(ChangesCommandTest, RefusesAPositionThatAForcedPromotionHasLost) {
  // A reader that replaced the killed mirror would store the commit that is to be lost.
  const ScopedFailover failover(Failover::kOff);
  ASSERT_TRUE(Up("eu,us", ""));
  const std::string kept = Commit(kOneColumn);
  ASSERT_TRUE(Await([&] { return Region("us")["vdl"].dump() == kept; }));
  ASSERT_NO_FATAL_FAILURE(Follow("--patience-ms 120000 --from " + kept, "us"));
  ASSERT_TRUE(Succeeds(In("us", "cluster kill writer")));
  const std::string lost = Commit("INSERT INTO t VALUES(1)");
  ASSERT_TRUE(AwaitOutput(lost + R"(,"op":"commit")")) << Output();
  ASSERT_TRUE(Succeeds(In("eu", "cluster kill all")));
  ASSERT_TRUE(Succeeds(In("us", "cluster start writer")));
  ASSERT_TRUE(Await([&] { return Run("region promote us --force").exit_code == kExitOk; }));
  Commit("INSERT INTO t VALUES(2)", "us");

  EXPECT_TRUE(AwaitOutput("forced promotion")) << Output();
  const Ran refused = In("us", "changes --from " + lost);
  EXPECT_EQ(refused.exit_code, kExitFailed);
  EXPECT_THAT(refused.text, HasSubstr("forced promotion"));
  EXPECT_THAT(Told(In("us", "changes --no-follow --from " + kept).text),
              ElementsAre(InsertOf(2), kCommit));
}

// The mirror gets the second commit only after the next writer has opened the volume.
TEST_F(ChangesCommandTest, ARegionThatLaggedBehindAFailoverHasTheSameHistory) {
  ASSERT_TRUE(Up("eu,us", "--readers 0"));
  const std::string made = Commit(kOneColumn);
  const std::string first = Commit("INSERT INTO t VALUES(1)");
  ASSERT_TRUE(Await([&] { return Region("us")["vdl"].dump() == first; }));
  ASSERT_TRUE(Succeeds(In("us", "cluster kill writer")));
  Commit("INSERT INTO t VALUES(2)");
  ASSERT_TRUE(Succeeds(In("eu", "cluster kill writer")));
  ASSERT_TRUE(Succeeds(In("eu", "cluster start writer")));
  const std::string last = Commit("INSERT INTO t VALUES(3)");
  const auto epochs = [&](const std::string& region) {
    const auto status = nlohmann::json::parse(In(region, "cluster status --output json").text);
    client::Volume volume({status.at("writer").at("address").get<std::string>()});
    const auto tail = volume.Tail(std::stoull(made));
    std::vector<uint64_t> all;
    all.reserve(3);
    for (int i = 0; i < 3; ++i) all.push_back(tail->Next().value().records.back().epoch);
    return all;
  };
  const std::vector<uint64_t> written_in = epochs("eu");
  ASSERT_TRUE(Succeeds(In("us", "cluster start writer")));
  ASSERT_TRUE(Await([&] { return Region("us")["vdl"].dump() == last; }));
  ASSERT_TRUE(Succeeds(Run("region promote us")));

  EXPECT_THAT(Told(In("us", "changes --no-follow --from " + made).text),
              ElementsAre(InsertOf(1), kCommit, InsertOf(2), kCommit, InsertOf(3), kCommit));
  EXPECT_EQ(epochs("us"), written_in);
}

std::string QueryRestoredFile(const std::string& file, const std::string& sql) {
  const auto add = [](void* rows, int /*count*/, char** values, char** /*names*/) {
    static_cast<std::string*>(rows)->append(values[0] != nullptr ? values[0] : "").append("\n");
    return 0;
  };
  std::string rows;
  sqlite3* database = nullptr;
  sqlite3_open(file.c_str(), &database);
  EXPECT_EQ(sqlite3_exec(database, sql.c_str(), add, &rows, nullptr), SQLITE_OK);
  sqlite3_close(database);
  return rows;
}

// A cluster with regions cannot have branches, so tests/integration/branches_test.py covers those.
TEST_F(ChangesCommandTest, AStagedCommitIsOneTransactionForAllConsumers) {
  const ScopedFailover failover(Failover::kOff);
  ASSERT_TRUE(Up("eu,us", "--readers 1",
                 "SEXTANT_SQL_SPILL_BYTES=65536 SEXTANT_MAX_MTR=256KiB SEXTANT_RETAIN_S=3600 "));
  const std::string archive = root_ + "/archive", file = root_ + "/restored.db";
  const auto restore = [&](const std::string& flags) {
    return Await([&] {
      return Sextant(
                 Text("backup restore --overwrite --from ", archive, " --to ", file, " ", flags))
                 .exit_code == kExitOk;
    });
  };
  Commit("CREATE TABLE t(id INTEGER PRIMARY KEY, v, pad)");
  ASSERT_TRUE(Succeeds(In("eu", "backup start --to " + archive)));
  ASSERT_TRUE(restore(""));
  const std::string before = Commit(
      "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 500) "
      "INSERT INTO t SELECT i, 2, randomblob(1500) FROM n");
  const std::string state = "SELECT sum(v) FROM t; PRAGMA integrity_check";
  const std::string old_rows = "1000\nok\n", new_rows = "1500\nok\n";
  const auto await_readers = [&](const std::string& rows) {
    return AwaitRows("eu", state, "--node reader-1", rows) &&
           AwaitRows("us", state, "--node reader-1", rows);
  };
  ASSERT_TRUE(await_readers(old_rows));
  const std::string after = Commit("UPDATE t SET v = 3, pad = randomblob(1500)");
  ASSERT_TRUE(await_readers(new_rows));

  const std::string inside = Text((std::stoull(before) + std::stoull(after)) / 2);
  const std::string before_switch = Text(std::stoull(after) - 1);
  std::string old_size;
  for (const std::string& lsn : {before, inside, before_switch, after}) {
    const std::string as_of = "--as-of " + lsn, rows = lsn == after ? new_rows : old_rows;
    SCOPED_TRACE(as_of);
    EXPECT_EQ(Sql("eu", state, as_of), rows);
    EXPECT_EQ(Sql("eu", state, as_of + " --node reader-1"), rows);
    EXPECT_EQ(Sql("us", state, as_of + " --node writer"), rows);
    ASSERT_TRUE(restore(as_of));
    EXPECT_EQ(QueryRestoredFile(file, state), rows);
    // Only staging makes the database grow while it has the old rows.
    const std::string size = QueryRestoredFile(file, "PRAGMA page_count");
    EXPECT_NE(size, old_size);
    if (lsn == before) old_size = size;
  }
  const std::vector<std::string> told =
      Told(Changes(Text("--from ", before, " --to ", after)).text);
  ASSERT_EQ(told.size(), 501);
  EXPECT_THAT(told, ::testing::Contains(HasSubstr(R"("op":"update")")).Times(500));
  EXPECT_EQ(told.back(), kCommit);
}

TEST_F(ChangesCommandTest, TheLibraryFollowsUntilItIsCancelled) {
  struct Listener final : client::ChangeListener {
    absl::Status OnSchema(changes::SchemaChange) override { return absl::OkStatus(); }
    absl::Status OnRow(changes::RowChange change) override {
      ids.push_back(std::get<int64_t>(change.after->at(0)));
      return answer;
    }
    absl::Status OnCommit(uint64_t, std::optional<absl::Time>) override {
      ++commits;
      return absl::OkStatus();
    }
    std::vector<int64_t> ids;
    std::atomic<int> commits = 0;
    absl::Status answer;
  } listener;
  ASSERT_NO_FATAL_FAILURE(Start("--edge"));
  Commit(Text(kOneColumn, "; INSERT INTO t VALUES(1)"));
  const auto status = nlohmann::json::parse(In("eu", "cluster status --output json").text);
  const std::string writer = status.at("writer").at("address");

  client::ChangeStream stream({writer}, {.copy = true});
  auto ended = std::async(std::launch::async, [&] { return stream.Run(listener); });
  EXPECT_TRUE(Await([&] { return listener.commits == 1; }));
  Commit("INSERT INTO t VALUES(2)");
  EXPECT_TRUE(Await([&] { return listener.commits == 2; }));
  stream.Cancel();
  EXPECT_TRUE(absl::IsCancelled(ended.get()));
  EXPECT_THAT(listener.ids, ElementsAre(1, 2));

  listener.answer = absl::AbortedError("the listener has had enough");
  EXPECT_EQ(client::ChangeStream({writer}, {.copy = true}).Run(listener), listener.answer);
  const auto state = nlohmann::json::parse(std::ifstream(dir() + "/eu/cluster.json"));
  const std::string edge = state.at("edge").at("listen");
  EXPECT_THAT(Sextant("changes --endpoints " + edge).text, HasSubstr("an edge does not serve"));
}

TEST_F(ChangesCommandTest, RefusesBinlogMode) {
  const ScopedFailover failover(Failover::kShipped);
  ASSERT_TRUE(Succeeds(In("eu", "cluster up --mode binlog --replicas 0")));
  const Ran refused = Changes("");
  EXPECT_EQ(refused.exit_code, kExitFailed);
  EXPECT_THAT(refused.text, HasSubstr("binlog"));
}

}  // namespace
}  // namespace sextant::cli
