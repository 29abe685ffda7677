// A Load through HTTP and MySQL's protocol, on a node that gives up its role in the middle.
#include "fault/load/protocols.h"

#include <gtest/gtest.h>

#include "fault/load/load.h"
#include "frontend/http/hrana_handler.h"
#include "frontend/mysql/mysql_server.h"
#include "tests/support/await.h"
#include "tests/support/frontend_testing.h"

namespace sextant::fault {
namespace {

class LoadOverProtocolsTest : public frontend::SqlBehindFrontends {
 protected:
  void SetUp() override {
    Open();
    auto http = frontend::StartHttpServer("127.0.0.1:0", {&hrana_});
    auto mysql = frontend::StartMysqlServer("127.0.0.1:0", {&sessions_});
    ASSERT_TRUE(http.ok() && mysql.ok());
    http_ = *std::move(http);
    mysql_ = *std::move(mysql);
  }
  void Open() { SqlBehindFrontends::Open({.threads = 2}); }

  frontend::HranaHandler hrana_{&sessions_};
  std::unique_ptr<frontend::Server> http_;
  std::unique_ptr<frontend::Server> mysql_;
};

TEST_F(LoadOverProtocolsTest, AFailoverIsExplained) {
  LoadOptions options;
  options.writers = {http_->address()};
  options.open = OpenOverHttp;
  options.doors = {{OpenOverMysql, {mysql_->address()}}};
  ASSERT_TRUE(Load::Prepare(options.writers, absl::Seconds(60), options.open).ok());
  Load load(options);
  load.Start();
  const auto await_more = [&load](int64_t commits) {
    const int64_t target = load.commits() + commits;
    return testing::Await([&] { return load.commits() >= target; });
  };
  EXPECT_TRUE(await_more(100));
  Close();
  Open();
  EXPECT_TRUE(await_more(100));
  load.Stop();
  const auto all = load.ReadAll(absl::Seconds(60));
  EXPECT_TRUE(all.ok()) << all.status();
  for (const Anomaly& anomaly : Judge(load.record(), kBankTotal)) {
    ADD_FAILURE() << anomaly.kind << ": " << anomaly.detail;
  }
}

TEST_F(LoadOverProtocolsTest, AKeptConnectionOutlivesSessionsAndNotWhatTheyLeaveOpen) {
  KeptConnections kept;
  SqlCaller caller(
      {mysql_->address()}, absl::Seconds(60), /*must_write=*/false,
      [&](const auto& address, auto patience) { return kept.Open(address, patience); });
  const auto ask = [&](const std::string& sql) {
    EXPECT_TRUE(caller.Connect(0));
    const SqlAnswer answer = caller.Execute({SqlCaller::Statement(sql)}, /*atomic=*/false);
    if (!answer.ok()) return answer.error;
    return answer.results.at(0).empty() ? "" : answer.results[0][0].at(0);
  };
  const std::string connection = ask("SELECT connection_id()");
  EXPECT_EQ(ask("CREATE TABLE t(x INT)"), "");
  EXPECT_EQ(ask("START TRANSACTION"), "");
  EXPECT_EQ(ask("INSERT INTO t VALUES(1)"), "");
  caller.Disconnect();
  EXPECT_EQ(ask("SELECT count(*) FROM t"), "0");
  EXPECT_EQ(ask("SELECT connection_id()"), connection);
  EXPECT_EQ(kept.lost(), 0);
  Close();  // first, as in a node: it holds the server's connections while SQL runs
  mysql_.reset();
  EXPECT_NE(ask("SELECT 1"), "1");
  EXPECT_EQ(kept.lost(), 1);
}

}  // namespace
}  // namespace sextant::fault
