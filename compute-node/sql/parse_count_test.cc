// How often each process parses and classifies the statement of a MySQL client. The linker sends
// all calls of the parser and the classifier through the counters here.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "frontend/dialect/parser.h"
#include "frontend/mysql/statements.h"
#include "frontend/planetscale/result.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::counted {

std::atomic<int> parses = 0, classifications = 0;

// The assembler's names are those that --wrap gives.
mysql::Tree Parse(mysql::Cursor& cursor) asm("__real_" SEXTANT_PARSE);
mysql::Tree CountParse(mysql::Cursor& cursor) asm("__wrap_" SEXTANT_PARSE);
mysql::Tree CountParse(mysql::Cursor& cursor) {
  ++parses;
  return Parse(cursor);
}

sql::StatementKind Classify(std::string_view sql) asm("__real_" SEXTANT_CLASSIFY);
sql::StatementKind CountClassify(std::string_view sql) asm("__wrap_" SEXTANT_CLASSIFY);
sql::StatementKind CountClassify(std::string_view sql) {
  ++classifications;
  return Classify(sql);
}

sql::StatementKind ClassifyScript(std::string_view sql) asm("__real_" SEXTANT_CLASSIFY_SCRIPT);
sql::StatementKind CountScript(std::string_view sql) asm("__wrap_" SEXTANT_CLASSIFY_SCRIPT);
sql::StatementKind CountScript(std::string_view sql) {
  ++classifications;
  return ClassifyScript(sql);
}

namespace {

struct Counts {
  int parses = 0, classifications = 0;

  static Counts Take() {
    return {counted::parses.exchange(0), counted::classifications.exchange(0)};
  }
  std::string ToText() const { return Text(parses, " parsed, ", classifications, " classified"); }
};

// A compute node. What it does for a request from another process is counted apart.
class Node final : public shard::TestShard {
 public:
  sql::Response Execute(sql::Request request) {
    sql::Answer answer = client_.Run(std::move(request));
    in_transaction_ = answer.in_transaction;
    return {.results = std::move(answer.results), .error = answer.error, .is_last = true};
  }

  sql::Response ExecuteSent(sql::Request request) {
    const Counts of_sender = Counts::Take();
    for (sql::Statement& statement : request.statements) {
      statement.kind = {};
      if (statement.mysql.has_value()) statement.mysql->parsed = nullptr;
    }
    const bool is_of_client = request.statements[0].mysql.has_value();
    sql::Response response = Execute(std::move(request));
    const Counts own = Counts::Take();
    if (is_of_client) counts = own;
    parses = of_sender.parses;
    classifications = of_sender.classifications;
    return response;
  }

  using TestShard::Run;
  shard::Reply Run(const sql::Request& request) override {
    sql::Response response = ExecuteSent(request);
    return {std::move(response.results), std::move(response.error)};
  }
  bool in_transaction() const override { return in_transaction_; }

  Counts counts;  // for the last statement of a MySQL client that was sent

 private:
  sql::MemoryVolume volume_;
  compute::WriteLock write_lock_;
  sql::SqlExecutor executor_{&volume_, &write_lock_, {.threads = 1}};
  sql::SqlClient client_{executor_};
  bool in_transaction_ = false;
};

std::string Insert(int k) {
  return Text("INSERT INTO t VALUES (", k, ", ", 3 * k, ", 'n", k, "')");
}
std::string Update(int k) { return Text("UPDATE t SET p = p + ", k, " WHERE k = ", k); }
std::string Select(int k) { return Text("SELECT p, name FROM t WHERE k = ", k); }

class ParseCountTest : public ::testing::Test {
 protected:
  using Backend = std::function<sql::Response(sql::Request)>;

  void Connect(Backend backend) {
    backend_ = std::move(backend);
    Run("ALTER DATABASE SET mysql_semantics = on");
    Run("CREATE TABLE t(k INT PRIMARY KEY, p INT, name VARCHAR(9))");
  }

  // Returns the counts of the frontend's process.
  std::string Run(const std::string& text) {
    Counts::Take();
    statements_.AddText(text, /*takes_many=*/false);
    while (std::optional<sql::Request> request = statements_.Next()) {
      const sql::Response response = backend_(*std::move(request));
      EXPECT_FALSE(response.error.has_value()) << shard::TextOf(response) << " in " << text;
      rows_ = shard::TextOf(response);
      statements_.Take(response);
    }
    answers_.Take();
    return Counts::Take().ToText();
  }

  Backend backend_;
  planetscale::Result answers_;
  mysql::Statements statements_{mysql::Session(), &answers_};
  std::string rows_;
};

// The first statement of a shape also has its translation classified, which is another text.
TEST_F(ParseCountTest, AtANode) {
  Node node;
  Connect([&](sql::Request request) { return node.Execute(std::move(request)); });
  for (const auto statement : {Insert, Update, Select}) {
    EXPECT_THAT(Run(statement(1)), ::testing::StartsWith("1 parsed")) << statement(1);
    EXPECT_EQ(Run(statement(20)), "1 parsed, 1 classified") << statement(20);
  }
  EXPECT_EQ(rows_, "80|n20;");
}

TEST_F(ParseCountTest, BehindAnEdge) {
  Node node;
  Connect([&](sql::Request request) { return node.ExecuteSent(std::move(request)); });
  for (const auto statement : {Insert, Update, Select}) {
    EXPECT_EQ(Run(statement(1)), "1 parsed, 1 classified") << statement(1);
    EXPECT_EQ(node.counts.parses, 1) << statement(1);
    EXPECT_EQ(Run(statement(20)), "1 parsed, 1 classified") << statement(20);
    EXPECT_EQ(node.counts.ToText(), "0 parsed, 1 classified") << statement(20);
  }
  EXPECT_EQ(rows_, "80|n20;");
}

TEST_F(ParseCountTest, ThroughARouterWithNewLiterals) {
  shard::TestDatabase<Node> database(2);
  shard::RoutedClient router(database.all());
  Connect([&](const sql::Request& request) { return router.Execute(request); });
  Run("PRAGMA shard_key('t.k')");
  for (const auto statement : {Insert, Update, Select}) {
    EXPECT_THAT(Run(statement(1)), ::testing::StartsWith("1 parsed")) << statement(1);
    for (int k = 20; k < 30; ++k) {
      router.shards().TakeCounts();
      EXPECT_EQ(Run(statement(k)), "1 parsed, 1 classified") << statement(k);
      const shard::TestShards::Counts sent = router.shards().TakeCounts();
      // The router computes the rows of an INSERT before it knows their shards.
      EXPECT_EQ(sent.ahead, statement == Insert ? 0 : 1) << statement(k);
      ASSERT_EQ(sent.shards.size(), 1u) << statement(k);
      EXPECT_EQ(database[sent.shards.begin()->value()].counts.ToText(), "0 parsed, 1 classified");
    }
  }
  EXPECT_EQ(rows_, "116|n29;");
}

}  // namespace
}  // namespace sextant::counted
