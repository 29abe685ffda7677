// SQL by HTTP on a real cluster: as a program without any client library asks, and through a
// failover.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <string>

#include "common/base/text.h"
#include "tests/integration/command.h"
#include "tests/support/await.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;

class HttpTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const CommandResult up = Sextant("cluster up --readers 1 --segment-size 64MiB");
    ASSERT_EQ(up.exit_code, 0) << up.errors;
  }
  void TearDown() override {
    Sextant("cluster down --grace-ms 0");
    if (HasFailure()) folder_.Keep();
  }

  CommandResult Sextant(const std::string& command) {
    return RunCommand(Text("SEXTANT_HTTP_LISTEN=127.0.0.1:0 ", BinaryPath("sextant"), " ", command,
                           " --dir ", folder_.path(), "/cluster"));
  }
  // The port that the node says it has.
  std::string AddressOf(const std::string& node) {
    std::ifstream log(Text(folder_.path(), "/cluster/logs/", node, ".log"));
    std::string line, address;
    while (std::getline(log, line)) {
      const size_t at = line.find(" http=");
      if (at != std::string::npos) address = line.substr(at + 6);
    }
    return address;
  }

  // The answer to one statement, on the stream of `baton` or a new one; its HTTP status is "http".
  Json Ask(const std::string& node, const std::string& sql, const Json& baton = nullptr,
           bool closes = true) {
    httplib::Client client(Text("http://", AddressOf(node)));
    client.set_read_timeout(60);
    Json body = {{"baton", baton}, {"requests", {{{"type", "execute"}, {"stmt", {{"sql", sql}}}}}}};
    if (closes) body["requests"].push_back({{"type", "close"}});
    const httplib::Result result = client.Post("/v2/pipeline", body.dump(), "application/json");
    if (!result) return {{"http", 0}};
    Json answer = Json::parse(result->body);
    answer["http"] = result->status;
    return answer;
  }
  // The first value of the first row, or the error's code.
  std::string One(const std::string& node, const std::string& sql) {
    const Json answer = Ask(node, sql);
    if (answer["http"] != 200) return answer.dump();
    const Json& result = answer["results"][0];
    if (result["type"] == "error") return result["error"]["code"];
    const Json& rows = result["response"]["result"]["rows"];
    return rows.empty() ? "" : rows[0][0]["value"].get<std::string>();
  }
  bool Becomes(const std::string& node, const std::string& sql, const std::string& expected) {
    return Await([&] { return One(node, sql) == expected; });
  }

  TemporaryFolder folder_;
};

TEST_F(HttpTest, WritesReadsAndAFailoverInATransaction) {
  EXPECT_EQ(One("writer", "CREATE TABLE t(a)"), "");
  EXPECT_EQ(One("writer", "INSERT INTO t VALUES(1)"), "");
  EXPECT_TRUE(Becomes("reader-1", "SELECT count(*) FROM t", "1"));
  EXPECT_EQ(One("reader-1", "INSERT INTO t VALUES(2)"), "SQLITE_READONLY");

  const Json begun = Ask("writer", "BEGIN", nullptr, /*closes=*/false)["baton"];
  const Json written = Ask("writer", "INSERT INTO t VALUES(3)", begun, /*closes=*/false)["baton"];
  ASSERT_TRUE(written.is_string());
  const CommandResult promoted = Sextant("promote reader-1");
  ASSERT_EQ(promoted.exit_code, 0) << promoted.errors;
  EXPECT_TRUE(Becomes("reader-1", "INSERT INTO t VALUES(4) RETURNING a", "4"));
  EXPECT_TRUE(Becomes("writer", "INSERT INTO t VALUES(5)", "SQLITE_READONLY"));
  const Json commit = Ask("writer", "COMMIT", written);
  EXPECT_EQ(commit["http"], 400);
  EXPECT_EQ(commit["code"], "STREAM_EXPIRED") << commit;
  EXPECT_THAT(commit["message"], HasSubstr("retry the transaction"));
  EXPECT_EQ(One("reader-1", "SELECT group_concat(a) FROM (SELECT a FROM t ORDER BY a)"), "1,4");
}

}  // namespace
}  // namespace sextant::testing
