// The edge's sessions, directly and behind the MySQL server, on two regions of a node each.
#include "edge-node/sessions/edge_sessions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "client/session_admin.h"
#include "common/base/text.h"
#include "frontend/mysql/mysql_server.h"
#include "tests/support/mysql_client.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/two_nodes_testing.h"

namespace sextant::edge {
namespace {

using client::FakeNode;
using mysql::MysqlClient;
using sql::Answer;
using ::testing::HasSubstr;

// Whether nodes take SQL channels; otherwise links go by gRPC.
// Whether the nodes take SQL channels.
std::string WayOf(const ::testing::TestParamInfo<bool>& info) {
  return info.param ? "Channel" : "Grpc";
}

class EdgeSessionsTest : public ::testing::TestWithParam<bool> {
 protected:
  // `is_late`: the near region has a volume of its own, which is behind for ever.
  explicit EdgeSessionsTest(bool is_late = false, ReadOptions reads = {.from = ReadsFrom::kNearest})
      : near_(std::make_unique<FakeNode>("near", is_late ? &late_ : &volume_, GetParam())),
        far_(std::make_unique<FakeNode>("far", &volume_, GetParam())),
        sessions_(&regions_, &pool_, absl::Seconds(10), reads) {
    near_->Become("reader", 1);
    far_->Become("writer", 1);
    regions_.SetRegion("near", {near_->address()});
    regions_.SetRegion("far", {far_->address()});
    SetRoute({"near", "far"});
    auto server = frontend::StartMysqlServer("127.0.0.1:0", {&sessions_});
    EXPECT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    client_ = std::make_unique<MysqlClient>(server_->address());
    EXPECT_EQ(client_->LogIn().text(), "");
  }
  ~EdgeSessionsTest() override {
    sessions_.EndAll(absl::UnavailableError("the test is over"), absl::ZeroDuration());
    pool_.Stop();
    client_.reset();
    server_.reset();
  }

  void SetRoute(const std::vector<std::string>& regions) {
    regions_.WithRouter([&](Router& router) { router.SetRoute(kEverybody, {.regions = regions}); });
  }
  std::string Sql(const std::string& sql) { return client_->Query(sql).text(); }
  size_t Links(const std::string& region) {
    return regions_.use()[region].nodes.begin()->second.links;
  }

  std::shared_ptr<sql::ClientSession> Open(auth::Role role = auth::Role::kAdmin) {
    return sessions_.Open({.address = "127.0.0.1:1", .login = {.role = role}});
  }
  static Answer Run(sql::ClientSession& session, sql::Request request) {
    const auto sink = std::make_shared<sql::CollectingSink>();
    auto answer = sink->future();
    std::promise<void> finished;
    session.Execute(std::move(request), sink, [&] { finished.set_value(); });
    finished.get_future().wait();
    return answer.get();
  }
  static Answer Run(sql::ClientSession& session, const std::string& sql) {
    return Run(session, sql::MakeRequest({sql}));
  }

  sql::MemoryVolume volume_, late_;
  std::unique_ptr<FakeNode> near_, far_;
  // Both are as near, whatever is measured: the route's order counts.
  Regions regions_{{.router = {.margin = absl::Hours(1)}, .catch_up = absl::Minutes(1)}};
  run::WorkerPool pool_{"test", 4};
  EdgeSessions sessions_;
  std::unique_ptr<frontend::Server> server_;
  std::unique_ptr<MysqlClient> client_;
};

TEST_P(EdgeSessionsTest, ReadsGoNearAndWritesFar) {
  EXPECT_EQ(Sql("SELECT 1"), "1;");
  EXPECT_EQ(Links("near"), 1u);
  EXPECT_EQ(Links("far"), 0u);
  EXPECT_EQ(Sql("CREATE TABLE t(id INT AUTO_INCREMENT PRIMARY KEY, a TEXT)"), "");
  EXPECT_EQ(Sql("INSERT INTO t(a) VALUES('x'), ('y')"), "");
  EXPECT_EQ(Links("far"), 1u);
  EXPECT_EQ(Sql("SELECT LAST_INSERT_ID(), ROW_COUNT()"), "1|2;");
  EXPECT_EQ(Sql("SELECT * FROM t"), "1|x;2|y;");
  EXPECT_EQ(Links("near"), 1u) << "one link serves one statement after the other";
}

// Only the writer is sure to have every commit that was acknowledged.
TEST_P(EdgeSessionsTest, AReadCommittedTransactionReadsAtTheWriter) {
  Sql("ALTER DATABASE SET concurrent_transactions = on, mysql_isolation = on");
  Sql("CREATE TABLE t(a INT)");
  Sql("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED");
  const auto is_at_writer = [&] {
    const uint64_t before = regions_.use()["near"].queries;
    EXPECT_EQ(Sql("SELECT count(*) FROM t"), "0;");
    return regions_.use()["near"].queries == before;
  };
  EXPECT_FALSE(is_at_writer());
  Sql("START TRANSACTION READ ONLY");
  EXPECT_FALSE(is_at_writer());
  for (const char* begin : {"BEGIN", "COMMIT AND CHAIN", "SET autocommit = 0", "COMMIT"}) {
    EXPECT_EQ(Sql(begin), "");
    EXPECT_TRUE(is_at_writer()) << begin;
    EXPECT_TRUE(is_at_writer()) << begin;
  }
}

TEST_P(EdgeSessionsTest, TransactionsAndPreparedStatements) {
  Sql("CREATE TABLE t(a INT)");
  EXPECT_EQ(Sql("START TRANSACTION"), "");
  const uint32_t insert = client_->Prepare("INSERT INTO t VALUES(?)").statement;
  EXPECT_EQ(client_->Execute(insert, {"7"}).text(), "");
  EXPECT_EQ(Sql("SELECT a FROM t"), "7;");
  EXPECT_EQ(Sql("ROLLBACK"), "");
  EXPECT_EQ(Sql("SELECT count(*) FROM t"), "0;") << "nor did preparing it run it";
  EXPECT_EQ(client_->Execute(insert, {"8"}).text(), "");
  EXPECT_EQ(Sql("SELECT a FROM t"), "8;");
  EXPECT_EQ(client_->Query("INSERT INTO u VALUES(1)").error, 1146);
}

TEST_P(EdgeSessionsTest, AnswersInManyPartsComeWhole) {
  Sql("CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT)");
  Sql("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) "
      "INSERT INTO t SELECT i, 'xxxxxxxxxxxxxxxxxxxx' FROM n");
  EXPECT_EQ(client_->Query("SELECT * FROM t").rows.size(), 5000u);
}

// A link is used by many: what one wrote on it is nobody else's.
TEST_P(EdgeSessionsTest, NobodySeesWhatOthersDidOnALink) {
  const auto writer = Open();
  Run(*writer, "CREATE TABLE t(a INTEGER PRIMARY KEY)");
  EXPECT_TRUE(Run(*writer, "INSERT INTO t VALUES(77)").ok());
  EXPECT_EQ(Run(*writer, "SELECT last_insert_rowid(), changes()").rows(), "77|1;");
  {
    const auto gone = Open();
    Run(*gone, "INSERT INTO t VALUES(88)");
  }
  SetRoute({"far"});
  EXPECT_EQ(Run(*Open(), "SELECT last_insert_rowid(), changes()").rows(), "0|0;");
  EXPECT_TRUE(Run(*writer, "PRAGMA foreign_keys = ON").ok());
  EXPECT_EQ(Run(*writer, "PRAGMA foreign_keys").rows(), "1;");
  EXPECT_EQ(Run(*Open(), "PRAGMA foreign_keys").rows(), "0;");
}

// Whatever the text of a request says: a view and a default hide the functions.
TEST_P(EdgeSessionsTest, TheNextClientOfALinkStartsAnew) {
  SetRoute({"far"});
  // A new client each time. With this protocol the link is back in the pool before the answer.
  const auto run = [&](const std::string& sql) {
    return Run(*sessions_.Open({.protocol = sql::Protocol::kMysql}), sql);
  };
  Sql("CREATE TABLE t(a INTEGER PRIMARY KEY)");
  run("CREATE TABLE d(a DEFAULT (last_insert_rowid()))");
  run("CREATE VIEW v AS SELECT last_insert_rowid(), changes(), total_changes()");
  const auto write = [&] { EXPECT_TRUE(run("REPLACE INTO t VALUES(1370)").ok()); };
  write();
  EXPECT_EQ(run("SELECT * FROM v").rows(), "0|0|0;");
  write();
  EXPECT_EQ(Sql("SELECT * FROM v"), "0|0|0;");
  write();
  EXPECT_EQ(run("INSERT OR IGNORE INTO t VALUES(1370)").results.at(0).last_insert_rowid, 0);
  write();
  EXPECT_EQ(run("INSERT INTO d DEFAULT VALUES RETURNING a").rows(), "0;");
  Sql("SET max_execution_time = 70000");
  EXPECT_EQ(Sql("PRAGMA max_execution_time"), "70000;");
  EXPECT_EQ(run("PRAGMA max_execution_time").rows(), "0;");
  EXPECT_EQ(Links("far"), 1u) << "all of them have used the same link";
  EXPECT_TRUE(run("PRAGMA max_execution_time = 70000").ok());
  EXPECT_EQ(run("PRAGMA max_execution_time").rows(), "0;");
}

TEST_P(EdgeSessionsTest, KillAndTheTimeLimitReachTheNode) {
  const std::string endless =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
  const std::string id = *client_->Query("SELECT CONNECTION_ID()").rows.at(0).at(0);
  // The node lists the edge's client under the edge's id.
  const auto is_at_node = [&](const std::string& state) {
    const auto list = client::ListSessions(far_->address(), absl::Minutes(1));
    return list.ok() &&
           std::any_of(list->sessions().begin(), list->sessions().end(), [&](const auto& info) {
             return Text(info.id()) == id && info.state() == state && !info.edge().empty();
           });
  };
  const auto kill_endless = [&](const std::string& kill) {
    EXPECT_TRUE(sql::Eventually([&] { return is_at_node("idle in transaction"); }));
    auto running = std::async(std::launch::async, [&] { return Sql(endless); });
    EXPECT_TRUE(sql::Eventually([&] { return is_at_node("running"); }));
    MysqlClient other(server_->address());
    other.LogIn();
    EXPECT_EQ(other.Query(kill + id).text(), "");
    return running.get();
  };
  Sql("CREATE TABLE t(a)");
  Sql("BEGIN");
  Sql("INSERT INTO t VALUES(1)");
  EXPECT_EQ(kill_endless("KILL QUERY "), "1317 the statement was killed by an admin");
  Sql("SET max_execution_time = 20");
  EXPECT_EQ(client_->Query(endless).error, 3024);
  Sql("SET max_execution_time = 0");
  EXPECT_EQ(Sql("SELECT a FROM t"), "1;") << "the transaction has outlived both";
  EXPECT_EQ(kill_endless("KILL "), "1927 the session was killed by an admin");
  EXPECT_TRUE(client_->IsClosed());
  EXPECT_EQ(Run(*Open(), "DELETE FROM t RETURNING a").rows(), "");
}

TEST_P(EdgeSessionsTest, ARoleGoesWithEachRequest) {
  Sql("CREATE TABLE t(a)");
  const Answer refused = Run(*Open(auth::Role::kReader), "INSERT INTO t VALUES(1)");
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error->code, absl::StatusCode::kPermissionDenied) << refused.message();
  EXPECT_TRUE(Run(*Open(auth::Role::kWriter), "INSERT INTO t VALUES(1)").ok());
  EXPECT_EQ(Run(*Open(auth::Role::kReader), "SELECT count(*) FROM t").rows(), "1;");
}

TEST_P(EdgeSessionsTest, AConnectionStaysWhenTheNearRegionGoes) {
  Sql("CREATE TABLE t(a)");
  Sql("INSERT INTO t VALUES(1)");
  EXPECT_EQ(Sql("SELECT a FROM t"), "1;");
  near_->Kill();
  EXPECT_EQ(Sql("SELECT a FROM t"), "1;");
  EXPECT_EQ(Sql("INSERT INTO t VALUES(2)"), "");
}

TEST_P(EdgeSessionsTest, AConnectionStaysWhenAnotherRegionWrites) {
  Sql("CREATE TABLE t(a)");
  far_->Become("reader", 1);
  near_->Become("writer", 2);
  EXPECT_EQ(Sql("INSERT INTO t VALUES(2)"), "");
  far_->Kill();
  EXPECT_EQ(Sql("SELECT a FROM t"), "2;");
  EXPECT_EQ(Sql("INSERT INTO t VALUES(3)"), "");
}

TEST_P(EdgeSessionsTest, ALostTransactionIsToldUntilItsClientEndsIt) {
  Sql("CREATE TABLE t(a)");
  EXPECT_EQ(Sql("BEGIN"), "");
  EXPECT_EQ(Sql("INSERT INTO t VALUES(1)"), "");
  far_->Kill();
  near_->Become("writer", 2);
  EXPECT_EQ(client_->Query("INSERT INTO t VALUES(2)").error, 1213);
  EXPECT_EQ(client_->Query("INSERT INTO t VALUES(3)").error, 1213);
  EXPECT_EQ(Sql("ROLLBACK"), "");
  EXPECT_EQ(Sql("INSERT INTO t VALUES(4)"), "");
  EXPECT_EQ(Sql("SELECT a FROM t"), "4;");
}

// The former writer still answers, with an error of its own.
TEST_P(EdgeSessionsTest, APromotionEndsARunningTransactionWithAConflict) {
  Sql("CREATE TABLE t(a INT)");
  Sql("INSERT INTO t VALUES(1)");
  Sql("BEGIN");
  Sql("INSERT INTO t VALUES(10)");
  auto waiter = std::async(std::launch::async, [&] {
    return client_->Query(
        "WITH RECURSIVE endless(i) AS (SELECT 1 UNION ALL SELECT i FROM endless) SELECT count(*) "
        "FROM endless");
  });
  ASSERT_TRUE(sql::Eventually([&] {
    const auto listed = client::ListSessions(far_->address(), absl::Minutes(1));
    return listed.ok() && listed->DebugString().find("endless") != std::string::npos;
  }));
  far_->Become("reader", 1);
  near_->Become("writer", 2);
  const mysql::Reply reply = waiter.get();
  EXPECT_EQ(reply.error, 1213) << reply.message;
  EXPECT_EQ(client_->Query("COMMIT").error, 1213);
  EXPECT_EQ(Sql("INSERT INTO t VALUES(4)"), "");
  EXPECT_EQ(Sql("SELECT a FROM t"), "1;4;");
}

TEST_P(EdgeSessionsTest, WhereAllAreGoneAnErrorNamesThemAndTheConnectionStays) {
  near_->Kill();
  far_->Kill();
  const mysql::Reply gone = client_->Query("SELECT 1");
  EXPECT_EQ(gone.error, 1205);
  EXPECT_THAT(gone.message, HasSubstr("no region answers: near, far"));
  EXPECT_EQ(client_->Query("CREATE TABLE t(a)").error, 1205);
  constexpr char kPing = '\x0e';
  EXPECT_EQ(client_->Command(kPing, "").text(), "") << "the connection is there";
}

TEST_P(EdgeSessionsTest, ARouteThatChangesCountsFromTheNextStatementOn) {
  EXPECT_EQ(Sql("SELECT 1"), "1;");
  SetRoute({"far"});
  EXPECT_EQ(Sql("SELECT 1"), "1;");
  EXPECT_EQ(Links("far"), 1u);
  SetRoute({});
  EXPECT_THAT(client_->Query("SELECT 1").message, HasSubstr("has no region"));
  regions_.RemoveRegion("near");
  SetRoute({"near", "far"});
  EXPECT_EQ(Sql("SELECT 1"), "1;");
}

INSTANTIATE_TEST_SUITE_P(All, EdgeSessionsTest, ::testing::Bool(), WayOf);

class LateRegionTest : public EdgeSessionsTest {
 protected:
  LateRegionTest() : EdgeSessionsTest(/*is_late=*/true) {}
};

TEST_P(LateRegionTest, ARegionThatHasNotWhatItsClientWroteIsPassedOver) {
  EXPECT_EQ(Sql("SELECT 1"), "1;");
  EXPECT_EQ(Links("far"), 0u);
  Sql("CREATE TABLE t(a)");
  std::future<std::string> read =
      std::async(std::launch::async, [&] { return Sql("SELECT count(*) FROM t"); });
  ASSERT_TRUE(sql::Eventually([&] { return late_.waits() > 0; }));
  late_.ExpireWaits();
  EXPECT_EQ(read.get(), "0;");
  EXPECT_EQ(Sql("SELECT count(*) FROM t"), "0;") << "and is not waited for again";
  MysqlClient other(server_->address());
  EXPECT_EQ(other.LogIn().text(), "");
  EXPECT_EQ(other.Query("SELECT count(*) FROM t").error, 1146) << "who has not seen it reads near";
}

TEST_P(LateRegionTest, WhichWritesAReadOverHttpSees) {
  EdgeSessions by_user(&regions_, &pool_, absl::Seconds(10),
                       {ReadsFrom::kNearest, ReadYourWrites::kUser});
  EdgeSessions all(&regions_, &pool_, absl::Seconds(10),
                   {ReadsFrom::kNearest, ReadYourWrites::kAll});
  const auto works = [&](EdgeSessions& edge, const sql::SessionClient& client, const char* sql) {
    auto answer = std::async(std::launch::async, [&] { return Run(*edge.Open(client), sql); });
    EXPECT_TRUE(sql::Eventually([&] {
      late_.ExpireWaits();
      return answer.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    }));
    return answer.get().ok();
  };
  const auto from = [](const char* user, const char* address) {
    return sql::SessionClient{
        .address = address, .protocol = sql::Protocol::kLibsql, .login = {.user = user}};
  };
  ASSERT_TRUE(works(sessions_, from("ann", "127.0.0.1:1"), "CREATE TABLE t(a)"));
  EXPECT_TRUE(works(sessions_, from("ann", "127.0.0.1:2"), "SELECT * FROM t"));
  EXPECT_FALSE(works(sessions_, from("ann", "127.0.0.2:1"), "SELECT * FROM t"));

  ASSERT_TRUE(works(by_user, from("ann", "127.0.0.1:1"), "CREATE TABLE u(a)"));
  EXPECT_TRUE(works(by_user, from("ann", "127.0.0.2:1"), "SELECT * FROM u"));
  EXPECT_FALSE(works(by_user, from("bob", "127.0.0.1:1"), "SELECT * FROM u"));

  EXPECT_TRUE(works(all, from("bob", "127.0.0.3:1"), "SELECT * FROM u"));
  pool_.Stop();  // its work refers to the edges
}

INSTANTIATE_TEST_SUITE_P(All, LateRegionTest, ::testing::Bool(), WayOf);

// The edge has its default settings, and the near region never gets the table.
class CurrentReadsTest : public EdgeSessionsTest {
 protected:
  CurrentReadsTest() : EdgeSessionsTest(/*is_late=*/true, ReadOptions()) {
    EXPECT_EQ(Sql("CREATE TABLE t(a INT)"), "");
  }
  static bool SeesTable(sql::ClientSession& session) {
    return Run(session, "SELECT * FROM t").ok();
  }
};

TEST_P(CurrentReadsTest, EveryProtocolSeesTheCommitsOfOthers) {
  for (const sql::Protocol protocol :
       {sql::Protocol::kMysql, sql::Protocol::kLibsql, sql::Protocol::kPlanetscale}) {
    const auto session = sessions_.Open({.address = "127.0.0.2:1", .protocol = protocol});
    EXPECT_TRUE(SeesTable(*session));
    EXPECT_TRUE(Run(*session, "BEGIN READ ONLY").ok());
    EXPECT_TRUE(SeesTable(*session));
    EXPECT_TRUE(Run(*session, "COMMIT").ok());
  }
  EXPECT_EQ(regions_.use()["near"].queries, 0u);
}

TEST_P(CurrentReadsTest, ATargetOrAnOwnRouteAsksForACopy) {
  const auto open = [&](const char* user, auth::Target target) {
    auth::Login login{.user = user};
    login.target = target;
    return sessions_.Open({.protocol = sql::Protocol::kMysql, .login = login});
  };
  EXPECT_FALSE(SeesTable(*open("bob", auth::Target::kReplica)));
  // This session sees nothing at the writer, so its token does not make it pass the copy over.
  const auto ann = open("ann", auth::Target::kAny);
  regions_.WithRouter([](Router& router) { router.SetRoute("ann", {.regions = {"near"}}); });
  EXPECT_FALSE(SeesTable(*ann));
  EXPECT_TRUE(SeesTable(*open("ann", auth::Target::kPrimary)));
  EXPECT_TRUE(SeesTable(*open("bob", auth::Target::kAny)));
  regions_.WithRouter([](Router& router) { router.RemoveRoute("ann"); });
  EXPECT_TRUE(SeesTable(*ann));
}

TEST_P(CurrentReadsTest, WithoutAWriterAReadFailsAndNoCopyAnswers) {
  EdgeSessions impatient(&regions_, &pool_, absl::Milliseconds(100));
  far_->Become("reader", 1);
  const Answer answer = Run(*impatient.Open({}), "SELECT 1");
  ASSERT_FALSE(answer.ok());
  EXPECT_EQ(answer.error->code, absl::StatusCode::kDeadlineExceeded) << answer.message();
  pool_.Stop();  // its work refers to the edge
}

TEST_P(CurrentReadsTest, AReadWaitsForTheNextWriter) {
  far_->Become("reader", 1);
  auto read = std::async(std::launch::async, [&] { return Sql("SELECT count(*) FROM t"); });
  ASSERT_TRUE(sql::Eventually(
      [&] { return regions_.Choose({.needs_writer = true}).kind == Decision::kWait; }));
  far_->Become("writer", 2);
  EXPECT_EQ(read.get(), "0;");
  EXPECT_EQ(regions_.use()["near"].queries, 0u);
}

TEST_P(CurrentReadsTest, AnIdleSessionOfAReaderIsNotTakenForOneOfTheWriter) {
  SessionPool pool;
  client::NodeReport reader;
  reader.address = near_->address();
  reader.role = RoleKind::kReader;
  ASSERT_TRUE(pool.Take(reader, /*is_for_reads=*/true, absl::Minutes(1)).ok());
  EXPECT_EQ(pool.TakeIdle(reader.address, /*is_for_reads=*/false), nullptr);
  EXPECT_NE(pool.TakeIdle(reader.address, /*is_for_reads=*/true), nullptr);
}

INSTANTIATE_TEST_SUITE_P(All, CurrentReadsTest, ::testing::Bool(), WayOf);

}  // namespace
}  // namespace sextant::edge
