// Large requests in every protocol: they stay off the event loop, and within --sql-memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "frontend/http/hrana_handler.h"
#include "frontend/mysql/mysql_server.h"
#include "frontend/offload.h"
#include "frontend/planetscale/planetscale_handler.h"
#include "tests/support/frontend_testing.h"
#include "tests/support/mysql_client.h"
#include "tests/support/repeated.h"
#include "tests/support/sql/memory_limit.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::frontend {
namespace {

using ::sextant::testing::Repeated;
using ::testing::HasSubstr;

// Notes on which kind of thread a backend is asked for, which each protocol does right after it has
// parsed the request, and refuses it.
class ThreadWatch final : public sql::SessionRegistry {
 public:
  absl::Status CheckServing() override { return absl::OkStatus(); }

  std::atomic<bool> was_on_loop{false};

 private:
  absl::StatusOr<std::shared_ptr<sql::SessionBackend>> OpenBackend(const sql::SessionClient&,
                                                                   bool) override {
    was_on_loop = workers_of_loop != nullptr;
    return absl::UnavailableError("only watching");
  }
};

class LargeRequestsTest : public SqlBehindFrontends {
 protected:
  using Ask = std::function<std::string(const std::string& sql)>;

  // Call it once.
  void Serve(sql::SessionRegistry* sessions) {
    Open();
    hrana_.emplace(sessions);
    planetscale_.emplace(sessions, &*hrana_);
    http_ = StartHttpServer("127.0.0.1:0", {&*planetscale_}).value();
    mysql_ = StartMysqlServer("127.0.0.1:0", {sessions}).value();
  }

  std::unique_ptr<mysql::MysqlClient> Connect() const {
    auto client = std::make_unique<mysql::MysqlClient>(mysql_->address());
    EXPECT_EQ(client->LogIn().text(), "");
    return client;
  }
  std::string Post(const std::string& path, const std::string& body) const {
    httplib::Client client("http://" + http_->address());
    client.set_read_timeout(kPatience);
    const httplib::Result result = client.Post(path, body, "application/json");
    return result ? Text(result->status, " ", result->body) : "no answer";
  }
  std::vector<std::pair<std::string, Ask>> Protocols() const {
    return {
        {"mysql", [this](const std::string& sql) { return Connect()->Query(sql).text(); }},
        {"prepared",
         [this](const std::string& sql) {
           const auto client = Connect();
           const mysql::Reply prepared = client->Prepare(sql);
           return (prepared.error != 0 ? prepared : client->Execute(prepared.statement, {})).text();
         }},
        {"planetscale",
         [this](const std::string& sql) {
           return Post("/psdb.v1alpha1.Database/Execute", Text(R"({"query":")", sql, "\"}"));
         }},
        {"libsql", [this](const std::string& sql) {
           return Post("/v2/pipeline", Text(R"({"requests":[{"type":"execute","stmt":{"sql":")",
                                            sql, R"("}},{"type":"close"}]})"));
         }}};
  }

  ThreadWatch watch_;
  std::optional<HranaHandler> hrana_;
  std::optional<PlanetscaleHandler> planetscale_;
  std::unique_ptr<Server> http_;
  std::unique_ptr<Server> mysql_;
};

TEST_F(LargeRequestsTest, OnlySmallRequestsAreParsedOnTheLoop) {
  Serve(&watch_);
  for (const auto& [name, ask] : Protocols()) {
    ask("SELECT 1");
    EXPECT_TRUE(watch_.was_on_loop) << name;
    ask("SELECT 1 WHERE 1 IN (" + Repeated("1,", kMaxInlineBytes) + "1)");
    EXPECT_FALSE(watch_.was_on_loop) << name;
  }
}

TEST_F(LargeRequestsTest, RequestsBeyondTheBudgetAreRefusedAndSmallOnesPass) {
  Serve(&sessions_);
  const int64_t before = sql::HeapBudget().used();
  const sql::ScopedMemoryLimit limit(before + (4 << 20));
  for (const auto& [name, ask] : Protocols()) {
    // The first is refused while it is read, the second when it is parsed.
    for (const size_t bytes : {4 << 20, 1 << 20}) {
      EXPECT_THAT(ask("SELECT 1 WHERE 1 IN (" + Repeated("1,", bytes / 2) + "1)"),
                  HasSubstr("--sql-memory"))
          << name << bytes;
    }
    EXPECT_THAT(ask("SELECT 1 AS fine"), ::testing::AnyOf("1;", HasSubstr("fine"))) << name;
  }
  EXPECT_TRUE(sql::Eventually([&] { return sql::HeapBudget().used() < before + (1 << 20); }));
}

TEST_F(LargeRequestsTest, ClientsShareTheBudget) {
  Serve(&sessions_);
  const sql::ScopedMemoryLimit limit(sql::HeapBudget().used() + (16 << 20));
  const std::string sql = "SELECT length(_binary'" + std::string(1 << 20, 'x') + "')";
  std::vector<std::unique_ptr<mysql::MysqlClient>> clients;
  mysql::Reply reply;
  while (reply.error == 0 && clients.size() < 16) {
    reply = clients.emplace_back(Connect())->Prepare(sql);
  }
  EXPECT_EQ(reply.error, 1041);
  EXPECT_GT(clients.size(), 4u);
  clients.clear();
  EXPECT_TRUE(sql::Eventually([&] { return Connect()->Prepare(sql).error == 0; }));
}

TEST_F(LargeRequestsTest, CollectedAnswersCountToo) {
  Serve(&sessions_);
  const sql::ScopedMemoryLimit limit(sql::HeapBudget().used() + (4 << 20));
  for (const auto& [name, ask] : Protocols()) {
    const std::string answer =
        ask("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 8000) "
            "SELECT hex(zeroblob(500)) FROM n");
    const bool is_streamed = name == "mysql" || name == "prepared";
    EXPECT_EQ(answer.find("--sql-memory") == std::string::npos, is_streamed) << name;
  }
}

}  // namespace
}  // namespace sextant::frontend
