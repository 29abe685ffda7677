// An edge on a cluster of processes, whose reader and writer are a region each.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <atomic>
#include <csignal>
#include <fstream>
#include <functional>
#include <nlohmann/json.hpp>
#include <thread>

#include "common/base/text.h"
#include "local-cluster/cluster_state.h"
#include "tests/integration/command.h"
#include "tests/support/await.h"
#include "tests/support/etcd_testing.h"
#include "tests/support/mysql_client.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

using mysql::MysqlClient;
using Json = nlohmann::json;

class EdgeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const CommandResult up = Sextant("cluster up --readers 1 --segment-size 64MiB");
    ASSERT_EQ(up.exit_code, 0) << up.errors;
  }
  void TearDown() override {
    clients_.clear();
    cli::Signal(edge_, SIGTERM).IgnoreError();
    EXPECT_TRUE(cli::WaitForExit(edge_, absl::Minutes(1)));
    Sextant("cluster down --grace-ms 0");
    if (HasFailure()) folder_.Keep();
  }

  CommandResult Sextant(const std::string& command) {
    return RunCommand(Text("SEXTANT_DIR=", dir_, " ", BinaryPath("sextant"), " ", command));
  }
  std::string AddressOf(const std::string& name, const std::string& folder = "") {
    const auto state = cli::LoadState(dir_ + folder);
    for (const cli::NodeState& node : state->nodes) {
      if (node.name == name) return node.listen;
    }
    return "";
  }
  // Reads go near while both regions answer, whatever this machine is busy with.
  void StartEdge(const std::vector<std::string>& more = {}) {
    std::vector<std::string> command = {BinaryPath("sextant-edge-node"),
                                        "--mysql-listen",
                                        "127.0.0.1:0",
                                        "--http-listen",
                                        "127.0.0.1:0",
                                        "--reads-from",
                                        "nearest",
                                        "--order-margin-ms",
                                        "3600000",
                                        "--catch-up-ms",
                                        "10000",
                                        "--region",
                                        "near=" + near_(),
                                        "--region",
                                        "far=" + far_()};
    command.insert(command.end(), more.begin(), more.end());
    const auto launched = cli::Launch({.command = command, .log_file = log_});
    ASSERT_TRUE(launched.ok()) << launched.status();
    edge_ = *launched;
    ASSERT_TRUE(Await([&] { return !Listens("metrics").empty(); }));
    ASSERT_TRUE(Await([&] { return Status()["users"] == "known"; })) << Status().dump(2);
  }
  // "mysql", "http", "metrics", by what the edge says when it starts.
  std::string Listens(const std::string& what) {
    std::ifstream log(log_);
    for (std::string line; std::getline(log, line);) {
      const size_t at = line.find(Text(" ", what, "="));
      if (line.find("edge node listens") == std::string::npos || at == std::string::npos) continue;
      const size_t begin = at + what.size() + 2;
      return line.substr(begin, line.find(' ', begin) - begin);
    }
    return "";
  }
  Json Status() {
    httplib::Client http("http://" + Listens("metrics"));
    http.set_read_timeout(60);
    const httplib::Result result = http.Get("/status");
    return result ? Json::parse(result->body) : Json();
  }
  // The edge knows the users as soon as one region answers, and that may be the far one.
  bool AwaitNearServes() {
    return Await([&] { return Status()["regions"]["near"]["serves"] == true; });
  }
  uint64_t Queries(const std::string& region) {
    return Status()["regions"][region]["queries"].get<uint64_t>();
  }
  MysqlClient& Connect() {
    clients_.push_back(std::make_unique<MysqlClient>(Listens("mysql")));
    EXPECT_EQ(clients_.back()->LogIn().text(), "");
    return *clients_.back();
  }

  TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/cluster", log_ = folder_.path() + "/edge.log";
  std::function<std::string()> near_ = [this] { return AddressOf("reader-1"); };
  std::function<std::string()> far_ = [this] { return AddressOf("writer"); };
  cli::ProcessId edge_;
  std::vector<std::unique_ptr<MysqlClient>> clients_;
};

class MirroredRegionsTest : public EdgeTest {
 protected:
  void SetUp() override {
    const CommandResult up = Sextant("cluster up --regions eu,us --readers 0 --segment-size 64MiB");
    ASSERT_EQ(up.exit_code, 0) << up.errors;
    near_ = [this] { return AddressOf("writer", "/us"); };
    far_ = [this] { return AddressOf("writer", "/eu"); };
  }
};

TEST_F(MirroredRegionsTest, OneConnectionOutlivesAChangeOfTheRegionThatWrites) {
  StartEdge();
  MysqlClient& client = Connect();
  ASSERT_EQ(client.Query("CREATE TABLE t(id INT PRIMARY KEY)").text(), "");
  int written = 0;
  const auto write_and_count = [&] {
    ASSERT_TRUE(Await([&] {  // while no region writes, an error that says so is all right
      const mysql::Reply reply = client.Query(Text("INSERT INTO t VALUES(", written + 1, ")"));
      EXPECT_THAT(reply.error, ::testing::AnyOf(0, 1205)) << reply.message;
      return reply.error == 0;
    }));
    ASSERT_EQ(client.Query("SELECT count(*) FROM t").text(), Text(++written, ";"));
  };
  for (const char* next : {"us", "eu"}) {
    std::atomic<bool> is_over = false;
    std::thread promotion([&] {
      const CommandResult promoted = Sextant(Text("region promote ", next));
      EXPECT_EQ(promoted.exit_code, 0) << promoted.errors;
      is_over = true;
    });
    while (!is_over && !HasFatalFailure()) write_and_count();
    promotion.join();
    for (int i = 0; i < 5; ++i) write_and_count();
  }
  EXPECT_GT(Queries("near"), 0u);
}

TEST_F(EdgeTest, OneConnectionOutlivesTheNodesOfBothRegions) {
  StartEdge();
  ASSERT_TRUE(AwaitNearServes());
  MysqlClient& client = Connect();
  ASSERT_EQ(client.Query("CREATE TABLE t(id INT PRIMARY KEY)").text(), "");
  int written = 0;
  // While nobody writes, an error that says so is all right.
  const auto write = [&] {
    return Await([&] {
             const mysql::Reply reply =
                 client.Query(Text("INSERT INTO t VALUES(", written + 1, ")"));
             EXPECT_THAT(reply.error, ::testing::AnyOf(0, 1205)) << reply.message;
             return reply.error == 0;
           }) &&
           ++written > 0;
  };
  const auto count = [&] { return client.Query("SELECT count(*) FROM t").text(); };
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(write());
    ASSERT_EQ(count(), Text(written, ";")) << "it reads what it wrote";
  }
  const uint64_t near = Queries("near"), far = Queries("far");
  EXPECT_GE(near, 20u);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(count(), Text(written, ";"));
  EXPECT_EQ(Queries("near"), near + 10);
  EXPECT_EQ(Queries("far"), far);

  ASSERT_EQ(Sextant("cluster kill reader-1").exit_code, 0);
  for (int i = 0; i < 10; ++i) {
    ASSERT_EQ(count(), Text(written, ";"));
    ASSERT_TRUE(write());
  }
  ASSERT_EQ(Sextant("cluster start reader-1").exit_code, 0);
  ASSERT_TRUE(AwaitNearServes());
  EXPECT_EQ(count(), Text(written, ";"));

  // The reader takes the writer's place, once it could.
  ASSERT_TRUE(Await([&] {
    const Json status = Json::parse(Sextant("cluster status --output json").output, nullptr, false);
    return status.is_object() && !status["next_writer"].is_null();
  }));
  ASSERT_EQ(Sextant("cluster kill writer").exit_code, 0);
  EXPECT_EQ(count(), Text(written, ";"));
  ASSERT_TRUE(write());
  EXPECT_EQ(count(), Text(written, ";"));
  EXPECT_EQ(Status()["regions"]["near"]["writes"], true);
}

TEST_F(EdgeTest, HttpReadsNearAndWhatItsClientWrote) {
  StartEdge();
  ASSERT_TRUE(AwaitNearServes());
  httplib::Client http("http://" + Listens("http"));
  http.set_read_timeout(60);
  const auto ask = [&](const std::string& sql) {
    const Json body = {
        {"requests", {{{"type", "execute"}, {"stmt", {{"sql", sql}}}}, {{"type", "close"}}}}};
    const httplib::Result result = http.Post("/v2/pipeline", body.dump(), "application/json");
    return result ? Json::parse(result->body)["results"][0] : Json();
  };
  EXPECT_EQ(ask("CREATE TABLE t(a)")["type"], "ok");
  for (int i = 1; i <= 20; ++i) {
    EXPECT_EQ(ask("INSERT INTO t VALUES(1)")["type"], "ok");
    EXPECT_EQ(ask("SELECT count(*) FROM t")["response"]["result"]["rows"][0][0]["value"], Text(i));
  }
  EXPECT_GE(Queries("near"), 20u);
  const Json planetscale = {{"query", "SELECT count(*) FROM t"}, {"session", nullptr}};
  const httplib::Result result =
      http.Post("/psdb.v1alpha1.Database/Execute", planetscale.dump(), "application/json");
  ASSERT_TRUE(result);
  EXPECT_THAT(result->body, ::testing::HasSubstr("\"rows\"")) << result->body;
}

TEST_F(EdgeTest, ARouteChangesUnderLoadWithoutAReconnect) {
  SKIP_WITHOUT_ETCD();
  edge::EtcdProcess etcd;
  const auto route = [&](const std::string& command) {
    const CommandResult did = Sextant(Text("route ", command, " --etcd ", etcd.address()));
    EXPECT_EQ(did.exit_code, 0) << did.errors;
  };
  route("set '*' near far");
  StartEdge({"--etcd", etcd.address()});
  ASSERT_TRUE(Await([&] { return Status()["routes"].contains("*"); })) << Status().dump(2);
  ASSERT_EQ(Connect().Query("CREATE TABLE t(a)").text(), "");
  std::atomic<bool> is_over{false};
  std::atomic<int> statements{0};
  std::vector<std::thread> load;
  for (int i = 0; i < 3; ++i) {
    load.emplace_back([&, client = &Connect()] {
      while (!is_over) {
        EXPECT_EQ(client->Query("SELECT 1").text(), "1;");
        EXPECT_EQ(client->Query("INSERT INTO t VALUES(1)").text(), "");
        ++statements;
      }
    });
  }
  MysqlClient& client = Connect();
  for (const std::string region : {"far", "near", "far"}) {
    const std::string other = region == "far" ? "near" : "far";
    route(Text("set '*' ", region));
    ASSERT_TRUE(Await([&] { return Status()["routes"]["*"]["regions"] == Json{region}; }));
    const int so_far = statements;
    ASSERT_TRUE(Await([&] { return statements > so_far + 20; }));
    const uint64_t before = Queries(region);
    EXPECT_EQ(client.Query("SELECT 2").text(), "2;");
    EXPECT_GT(Queries(region), before);
  }
  is_over = true;
  for (std::thread& thread : load) thread.join();

  // A region that comes while clients are connected.
  route("set '*' moon");
  ASSERT_TRUE(Await([&] { return Status()["routes"]["*"]["regions"] == Json{"moon"}; }));
  EXPECT_EQ(client.Query("SELECT 3").error, 1205);
  route(Text("set-region moon ", AddressOf("reader-1")));
  EXPECT_TRUE(Await([&] { return client.Query("SELECT 3").text() == "3;"; }));
  EXPECT_EQ(Queries("moon"), 1u);

  etcd.Kill();
  EXPECT_TRUE(Await([&] { return !Status()["etcd"]["lost_for_s"].is_null(); }));
  EXPECT_EQ(client.Query("SELECT 4").text(), "4;");
  EXPECT_EQ(Connect().Query("SELECT 5").text(), "5;");
}

}  // namespace
}  // namespace sextant::testing
