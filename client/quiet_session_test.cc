// Sessions that say nothing for long, and what is said where one was lost with all that it had.
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <filesystem>

#include "local-cluster/relay.h"
#include "tests/support/await.h"
#include "tests/support/two_nodes_testing.h"

namespace sextant::client {
namespace {

using ::testing::HasSubstr;

// What a session had beside the data goes with its node. Nothing runs without it unasked.
TEST_P(SessionTest, LostSettingsAndTemporaryTablesAreToldOnce) {
  const auto session = client_.NewSession();
  ASSERT_TRUE(session->Execute("CREATE TABLE t(a INTEGER PRIMARY KEY)").ok());
  uint64_t epoch = 1;
  for (const char* sql : {"PRAGMA foreign_keys=ON", "CREATE TEMP TABLE s(a)", "ATTACH '' AS s"}) {
    ASSERT_TRUE(session->Execute(sql).ok());
    FakeNode& next = a_.is_writer() ? b_ : a_;
    (a_.is_writer() ? a_ : b_).Become("reader", epoch);
    next.Become("writer", ++epoch);
    const absl::Status lost = session->Execute("INSERT INTO t VALUES(NULL)").status();
    EXPECT_EQ(lost.code(), absl::StatusCode::kAborted) << sql << lost;
    EXPECT_THAT(std::string(lost.message()), HasSubstr("temporary tables"));
    EXPECT_FALSE(InfoOf(lost).is_retriable) << "it would run without them";
    EXPECT_FALSE(IsOutcomeUnknown(lost));
    EXPECT_TRUE(session->Execute("INSERT INTO t VALUES(NULL)").ok());
  }
  EXPECT_EQ(One(*session, "SELECT count(*) FROM t"), "3");
}

TEST_P(SessionTest, ALostLastInsertIsNotTakenForNone) {
  const auto session = client_.NewSession();
  ASSERT_TRUE(session->Execute("CREATE TABLE t(a INTEGER PRIMARY KEY)").ok());
  ASSERT_TRUE(session->Execute("INSERT INTO t VALUES(7)").ok());
  a_.Become("reader", 1);
  b_.Become("writer", 2);
  EXPECT_EQ(One(*session, "SELECT count(*) FROM t"), "1") << "asks for nothing that was lost";
  EXPECT_EQ(session->Execute("INSERT INTO t VALUES(last_insert_rowid() + 1)").status().code(),
            absl::StatusCode::kAborted);
  ASSERT_TRUE(session->Execute("INSERT INTO t VALUES(9)").ok());
  EXPECT_EQ(One(*session, "SELECT last_insert_rowid()"), "9");
}

// Whether this process has a connection to that port of loopback.
bool IsConnectedTo(int port) {
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    sockaddr_storage peer = {};
    socklen_t size = sizeof peer;
    const int fd = std::stoi(entry.path().filename());
    if (getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    // The port is at the same place for both families.
    if (ntohs(reinterpret_cast<const sockaddr_in*>(&peer)->sin_port) == port) return true;
  }
  return false;
}

class FarSessionTest : public SessionTest {
 protected:
  void SetUp() override {
    auto relay = fault::Relay::Start();
    ASSERT_TRUE(relay.ok()) << relay.status();
    relay_ = *std::move(relay);
    const auto port = relay_->AddLink("client", "a", a_.address());
    ASSERT_TRUE(port.ok()) << port.status();
    port_ = *port;
    session_ = Client({Text("127.0.0.1:", port_)})
                   .NewSession({.preference = Preference::kOnly, .patience = absl::Seconds(1)});
  }
  void Stall() {
    const fault::Direction stalled{.is_stalled = true, .delay = {}};
    ASSERT_EQ(relay_->Set("client", "a", {.there = stalled, .back = stalled}), absl::OkStatus());
  }
  int port_ = 0;
  std::unique_ptr<fault::Relay> relay_;
  std::unique_ptr<Session> session_;
};

TEST_P(FarSessionTest, AQuietSessionIsNotEndedBySilence) {
  ASSERT_TRUE(session_->Execute("PRAGMA foreign_keys=ON").ok());
  Stall();
  // For longer than an answer is waited for.
  EXPECT_FALSE(
      sextant::testing::Await([&] { return !IsConnectedTo(port_); }, std::chrono::seconds(7)));
  relay_->HealAll();
  EXPECT_EQ(One(*session_, "SELECT foreign_keys FROM pragma_foreign_keys"), "1");
}

TEST_P(FarSessionTest, SilenceInPlaceOfAnAnswerIsNoticed) {
  ASSERT_TRUE(session_->Execute("CREATE TABLE t(a)").ok());
  Stall();
  const absl::Status lost = session_->Execute("INSERT INTO t VALUES(1)").status();
  EXPECT_TRUE(IsOutcomeUnknown(lost)) << lost;
  EXPECT_THAT(std::string(lost.message()), HasSubstr("does not answer"));
}

INSTANTIATE_TEST_SUITE_P(Ways, FarSessionTest, kWays, NameOf);

}  // namespace
}  // namespace sextant::client
