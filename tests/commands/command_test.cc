// The `sextant` binary as a user meets it: outputs and exit codes, without and with a cluster.
#include <gmock/gmock.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>

#include "common/rpc/server.h"
#include "sextant/v1/compute.grpc.pb.h"
#include "tests/support/await.h"
#include "tests/support/command_testing.h"
#include "tests/support/temporary_folder.h"

namespace sextant::cli {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(CommandTest, UsageErrorsExitWithTwo) {
  for (const char* arguments :
       {"", "nonsense", "cluster", "cluster up --page-size 5", "sql --mode x", "cluster kill",
        "bench log --clients 0", "--config /nonexistent version", "--config /tmp version"}) {
    EXPECT_EQ(Sextant(arguments).exit_code, kExitUsage) << arguments;
  }
  EXPECT_EQ(Sextant("--help").exit_code, kExitOk);
  EXPECT_THAT(Sextant("version").text, StartsWith("sextant "));
  EXPECT_THAT(Sextant("version").text, HasSubstr(" (SQLite 3."));
}

TEST(CommandTest, TheHelpHasEveryCommandUnderAHeading) {
  const std::string help = Sextant("--help").text;
  EXPECT_THAT(help, HasSubstr("\nRun a cluster:\n  cluster "));
  EXPECT_THAT(help, ::testing::Not(HasSubstr("Subcommands:")));
  EXPECT_THAT(Sextant("cluster --help").text, HasSubstr("\nSubcommands:\n"));
}

// Leaves the first request for its status unanswered, until the client gives it up.
class LateWriter : public v1::ComputeService::Service {
 public:
  grpc::Status GetStatus(grpc::ServerContext* context, const v1::ComputeStatusRequest*,
                         v1::ComputeStatus* status) override {
    if (!was_asked_.exchange(true)) {
      EXPECT_TRUE(sextant::testing::Await([context] { return context->IsCancelled(); }));
    }
    status->mutable_clock();
    status->set_role("writer");
    status->set_phase("open");
    status->mutable_named_consumers()->add_consumers()->set_name("warehouse");
    return grpc::Status::OK;
  }

 private:
  std::atomic<bool> was_asked_ = false;
};

TEST(CommandTest, AWriterThatIsLateIsAskedAgain) {
  LateWriter writer;
  const auto server = rpc::Server::Start({.metrics_listen = ""}, {&writer}, nullptr);
  ASSERT_TRUE(server.ok()) << server.status();
  const Ran listed = Sextant(Text("consumer list --endpoints ", (*server)->address()));
  EXPECT_EQ(listed.exit_code, kExitOk);
  EXPECT_THAT(listed.text, HasSubstr("warehouse"));
}

TEST(CommandTest, TheConfigFileIsReadWholeOrRefused) {
  const sextant::testing::TemporaryFolder folder;
  const std::string path = folder.path() + "/sextant.yaml";
  std::ofstream(path) << "# settings\rdir: /nonexistent/named\r";
  EXPECT_THAT(Sextant(Text("--config ", path, " cluster status")).text,
              HasSubstr("no cluster in /nonexistent/named"));
  std::ofstream(path) << "timeout-ms: 1\ntimeout_ms: 2\n";
  const Ran repeated = Sextant(Text("--config ", path, " version"));
  EXPECT_EQ(repeated.exit_code, kExitUsage);
  EXPECT_THAT(repeated.text, HasSubstr("in line 1 and in line 2"));
}

TEST(CommandTest, NoClusterAndNobodyThere) {
  EXPECT_EQ(Sextant("cluster status --dir /nonexistent").exit_code, kExitFailed);
  EXPECT_THAT(Sextant("sql --dir /nonexistent -e 'select 1'").text,
              HasSubstr("sextant cluster up"));
  // Port 1 is nobody's. The commands wait for it side by side.
  std::map<std::string, std::future<Ran>> runs;
  for (const char* command : {"sql -e 'select 1' --endpoints", "cluster status --endpoints",
                              "volume show --endpoints", "bench sql --endpoints", "ping"}) {
    runs[command] = std::async(std::launch::async,
                               [command] { return Sextant(Text(command, " 127.0.0.1:1")); });
  }
  for (auto& [command, ran] : runs) EXPECT_EQ(ran.get().exit_code, kExitUnavailable) << command;
}

TEST(CommandTest, SaysWhatWouldBeRight) {
  const struct {
    std::string arguments, said;
  } cases[] = {
      {"", "cluster"},
      {"cluster", "status"},
      {"cluster statsu", "did you mean 'status'?"},
      {"cluster restart", "run `down` and `up`"},
      {"cluster stop", "`down` stops all nodes"},
      {"status", "did you mean 'cluster status'?"},
      {"--dir x cluster status", "sextant cluster status --dir x"},
      {"cluster status --clients 8", "`sextant cluster status` does not take --clients 8"},
      {"cluster status --endpoints localhost", "has no port: write HOST:PORT"},
      {"ping localhost:99999", "99999 is not a valid port (1 to 65535)"},
      {"cluster status --interval-ms 0", "must be a number above 0, not 0"},
      {"fault run nonsense --clients 2", "sextant fault list"},
      {"cluster up --protection-groups 100000000 --dir /nonexistent", "from 1 to 4096"},
      {"sql --as-of -1e30d", "is too far from now"},
      {"log read a --since -1e30d", "is too far from now"},
      {"postgres restore data --as-of -1e30d", "is too far from now"},
      {"user renew ada --expires 1e30d", "is too far from now"},
      {"region relay --latency 1e30d", "is not a duration such as 80ms"},
  };
  for (const auto& [arguments, said] : cases) {
    const Ran ran = Sextant(arguments);
    EXPECT_EQ(ran.exit_code, kExitUsage) << arguments;
    EXPECT_THAT(ran.text, HasSubstr(said)) << arguments;
  }
  EXPECT_EQ(Sextant("--version").text, Sextant("version").text);
}

// Every verb that has these flags, whatever its noun.
TEST(CommandTest, AFlagBeatsTheEnvironment) {
  for (const char* verb :
       {"cluster status", "cluster down", "cluster start all", "cluster kill all", "volume show",
        "segment status", "binlog status", "bench sql", "fault load", "promote", "sql -e x"}) {
    const Ran ran =
        Sextant(Text(verb, " --dir /nonexistent/flag"), "SEXTANT_DIR=/nonexistent/env ");
    EXPECT_THAT(ran.text, HasSubstr("/nonexistent/flag")) << verb;
  }
  const Ran ran =
      Sextant("cluster status --endpoints 127.0.0.1:2", "SEXTANT_ENDPOINTS=127.0.0.1:1 ");
  EXPECT_THAT(ran.text, HasSubstr("127.0.0.1:2"));
}

TEST(CommandTest, CompletionIsAScript) {
  EXPECT_EQ(Sextant("completion bash | bash -n").exit_code, kExitOk);
  EXPECT_THAT(Sextant("completion bash").text,
              HasSubstr("\"sextant cluster up --mode\") words=\"log binlog\""));
  EXPECT_THAT(Sextant("completion bash").text, HasSubstr("\"sextant cluster up\") words="));
}

TEST_F(ClusterCommandTest, ALifeOfACluster) {
  const nlohmann::json up = Json("cluster up", "--segment-size 16MiB --protection-groups 2");
  EXPECT_EQ(up["serving"], true);
  EXPECT_EQ(up["nodes"].size(), 9u) << "six storage nodes, a writer and two readers";
  const std::string endpoint = up["endpoint"];
  EXPECT_EQ(Sextant(Text("ping ", endpoint)).exit_code, kExitOk);

  EXPECT_EQ(Run("sql",
                "-e 'create table t(a, b)' -e \"insert into t values(1, 'x, y'), (2, null)\" "
                "-e 'select * from t' --mode csv")
                .text,
            "1,\"x, y\"\n2,\n");
  EXPECT_EQ(Run("sql", "-e 'select a from t' --output json").text, "[{\"a\":1},\n{\"a\":2}]\n");
  EXPECT_EQ(Run("sql", "-e 'select * from nope'").exit_code, kExitFailed);

  const nlohmann::json status = Json("cluster status");
  EXPECT_EQ(status["writer"]["phase"], "open");
  EXPECT_EQ(status["volume"]["protection_groups"], 2);
  ASSERT_EQ(status["nodes"].size(), 6u);
  for (const auto& node : status["nodes"]) EXPECT_EQ(node["segments"].size(), 2u);
  EXPECT_TRUE(sextant::testing::Await([&] {
    const Ran remote = Sextant(Text("cluster status --endpoints ", endpoint));
    return remote.text.find("az3-b") != std::string::npos;
  }));

  const nlohmann::json volume = Json("volume show");
  EXPECT_EQ(volume["segment_bytes"], 16 << 20);
  EXPECT_THAT(Run("volume tail", "--no-follow").text, HasSubstr("CPL"));

  EXPECT_EQ(Run("cluster pause", "az1").exit_code, kExitOk);
  EXPECT_EQ(Json("cluster status")["nodes"][0]["process"], "paused");
  EXPECT_EQ(Run("sql", "-e 'insert into t values(3, 3)'").exit_code, kExitOk);
  EXPECT_THAT(Run("cluster start", "az1-a").text, HasSubstr("sextant cluster resume az1-a"));
  EXPECT_EQ(Run("cluster resume", "az1").exit_code, kExitOk);
  EXPECT_EQ(Run("binlog status").exit_code, kExitFailed);
  EXPECT_THAT(Run("completion nodes").text, HasSubstr("az3-b"));

  EXPECT_EQ(Run("cluster kill", "writer reader-1 reader-2").exit_code, kExitOk);
  EXPECT_EQ(Run("sql", "-e 'select 1'").exit_code, kExitUnavailable);
  EXPECT_EQ(Json("cluster status")["writer"]["process"], "stopped");
  EXPECT_EQ(Run("cluster start", "writer").exit_code, kExitOk);
  EXPECT_EQ(Run("sql", "-e 'select count(*) from t'").text, "3\n");

  EXPECT_EQ(Run("cluster down").exit_code, kExitOk);
  EXPECT_THAT(Run("cluster up", "--segment-size 32MiB").text, HasSubstr("16MiB, not 32MiB"));
  EXPECT_EQ(Json("cluster up")["endpoint"], endpoint);
  EXPECT_EQ(Run("sql", "-e 'select sum(a) from t'").text, "6\n");
}

TEST_F(ClusterCommandTest, ALifeOfTheTraditionalPath) {
  const ScopedFailover failover(Failover::kShipped);
  EXPECT_EQ(Run("cluster up", "--mode binlog --replicas 1 --semi-sync-acks 2").exit_code,
            kExitUsage);
  EXPECT_EQ(Json("cluster up", "--mode binlog")["nodes"].size(), 3u);
  EXPECT_EQ(Run("sql", "-e 'create table t(a); insert into t values(1)'").exit_code, kExitOk);
  EXPECT_EQ(Json("cluster status")["writer"]["name"], "source");
  EXPECT_EQ(Json("cluster status")["readers"].size(), 2u);
  EXPECT_THAT(Run("binlog dump").text, HasSubstr("TABLE t(a)"));
  EXPECT_THAT(Run("volume show").text, HasSubstr("has no volume"));

  EXPECT_EQ(Run("cluster kill", "source").exit_code, kExitOk);
  EXPECT_EQ(Json("promote")["role"], "binlog-source");
  EXPECT_EQ(Run("sql", "-e 'insert into t values(2)'").exit_code, kExitOk);
  EXPECT_EQ(Run("cluster start", "source").exit_code, kExitOk);
  EXPECT_EQ(Run("sql", "-e 'select sum(a) from t'").text, "3\n");
  const nlohmann::json status = Json("cluster status");
  EXPECT_NE(status["writer"]["name"], "source");
  EXPECT_EQ(status["binlog"]["tenure"], 2);
}

TEST_F(ClusterCommandTest, TheTwoPathsAreCompared) {
  const ScopedFailover failover(Failover::kShipped);
  const nlohmann::json report =
      Json("compare", Text("--clients 2 --seconds 0.5 --warmup 0.1 --rows 100 --failures 1 ",
                           "--json-file ", root_, "/compare.json"));
  EXPECT_EQ(Run("compare", "--followers 1").exit_code, kExitUsage);
  ASSERT_EQ(report["paths"].size(), 3u);
  for (const auto& path : report["paths"]) {
    EXPECT_GT(path["commits"], 0) << path;
    EXPECT_GT(path["network_bytes_per_commit"], 0) << path;
    EXPECT_GT(path["disk_bytes_per_commit"], 0) << path;
    EXPECT_EQ(path["restart_ms"].size(), 1u) << path;
    EXPECT_EQ(path["failover_ms"].size(), 1u) << path;
    if (path["path"] != "async") {
      EXPECT_EQ(path["lost_at_failover"], 0) << path;
    }
  }
  EXPECT_TRUE(fs::exists(root_ + "/compare.json"));
}

TEST_F(ClusterCommandTest, BenchmarksReportWhatTheyMeasured) {
  const ScopedFailover failover(Failover::kOff);
  const Ran up = Sextant("cluster up --segment-size 64MiB --dir " + dir());
  ASSERT_EQ(up.exit_code, kExitOk) << up.text;
  for (const char* bench : {"bench log", "bench sql"}) {
    const nlohmann::json report = Json(bench, "--clients 4 --seconds 0.5 --warmup 0.1");
    EXPECT_GT(report["commits"], 0) << bench;
    EXPECT_EQ(report["errors"], 0) << bench;
    EXPECT_GT(report["latency_us"]["p50"], 0) << bench;
    EXPECT_GE(report["latency_us"]["max"], report["latency_us"]["p99"]) << bench;
    EXPECT_GT(report["server"]["redo_bytes_per_commit"], 0) << bench;
  }
  EXPECT_EQ(Run("sql", "-e '.tables'").text, "");  // the benchmark's table is gone
  EXPECT_EQ(Run("bench log", "--pages 1000000 --value-bytes 5000 2>&1").exit_code, kExitUsage);

  Run("sql", "-e 'CREATE TABLE sextant_bench(id INTEGER PRIMARY KEY, value BLOB)'");
  Run("sql", "-e 'INSERT INTO sextant_bench VALUES (1, 41 + 1)'");
  EXPECT_EQ(Run("bench sql", "--seconds 0.1 --warmup 0").exit_code, 0);
  EXPECT_NE(Run("sql", "-e 'SELECT value FROM sextant_bench'").text.find("42"), std::string::npos);
}

}  // namespace
}  // namespace sextant::cli
