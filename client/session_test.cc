// Sessions against real SqlServices on one volume in memory: two nodes, one of which is the writer
// at a time; nodes that are promoted, killed and silent; and a node that breaks off where it hurts.
#include "client/session.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <thread>

#include "absl/time/clock.h"
#include "client/channel_stream.h"
#include "common/base/text.h"
#include "tests/support/await.h"
#include "tests/support/two_nodes_testing.h"

namespace sextant::client {
namespace {

using ::testing::HasSubstr;

TEST_P(SessionTest, ValuesThereAndBack) {
  const auto session = client_.NewSession();
  const auto reply = session->Execute(
      "SELECT ?, ?, ?, ?, ? AS last",
      {std::monostate{}, int64_t{-5}, 2.5, "grüß", Blob{std::string("\0\xff", 2)}});
  ASSERT_TRUE(reply.ok()) << reply.status();
  const Row expected = {std::monostate{}, int64_t{-5}, 2.5, "grüß", Blob{std::string("\0\xff", 2)}};
  EXPECT_EQ(reply->rows()[0], expected);
  EXPECT_EQ(reply->results[0].columns[4], "last");
  EXPECT_FALSE(session->QueryOne("SELECT 1 WHERE 0").ok());
  EXPECT_EQ(session->Execute("SELEC 1").status().code(), absl::StatusCode::kInvalidArgument);
}

TEST_P(SessionTest, FindsTheWriterThroughAReader) {
  Client by_reader({b_.address()});
  const auto session = by_reader.NewSession();
  ASSERT_TRUE(session->Execute("CREATE TABLE t(a)").ok());
  EXPECT_EQ(session->address(), a_.address());
}

TEST_P(SessionTest, ReadsOnReadersAndWritesOnTheWriter) {
  const auto session = client_.NewSession({.preference = Preference::kReader});
  ASSERT_TRUE(session->Execute("CREATE TABLE t(a)").ok());
  ASSERT_TRUE(session->Execute("INSERT INTO t VALUES(1)").ok());
  EXPECT_EQ(session->address(), a_.address());
  EXPECT_EQ(One(*session, "SELECT count(*) FROM t"), "1");
  // The first question may have been asked before the reader was heard of.
  EXPECT_EQ(session->address(), b_.address());
}

TEST_P(SessionTest, FollowsAPromotion) {
  const auto session = client_.NewSession();
  ASSERT_TRUE(session->Execute("CREATE TABLE t(a)").ok());
  a_.Become("reader", 1);
  b_.Become("writer", 2);
  ASSERT_TRUE(session->Execute("INSERT INTO t VALUES(1)").ok());
  EXPECT_EQ(session->address(), b_.address());
  EXPECT_EQ(session->moves(), 1u);
  EXPECT_EQ(One(*session, "SELECT count(*) FROM t"), "1");
}

TEST_P(SessionTest, NodesTakeChannels) {
  const auto stream =
      OpenChannel(a_.address(), "ipv4:" + a_.address(), absl::Now() + absl::Minutes(1));
  ASSERT_OK(stream);
  EXPECT_TRUE(stream->has_value());
  // Without TLS nobody is heard there.
  if (GetParam() != Way::kChannelByTls) return;
  ASSERT_OK(rpc::UseTls({}));
  const auto plain =
      OpenChannel(a_.address(), "ipv4:" + a_.address(), absl::Now() + absl::Minutes(1));
  ASSERT_OK(plain);
  EXPECT_FALSE(plain->has_value());
}

TEST_P(SessionTest, WaitsForANodeToBecomeTheWriter) {
  const auto session = client_.NewSession();
  ASSERT_TRUE(session->Execute("CREATE TABLE t(a)").ok());
  a_.Kill();
  const int questions = b_.questions();
  std::thread promotion([&] {
    EXPECT_TRUE(sextant::testing::Await([&] { return b_.questions() > questions + 1; }));
    b_.Become("writer", 2);
  });
  const absl::Status inserted = session->Execute("INSERT INTO t VALUES(1)").status();
  promotion.join();
  EXPECT_EQ(inserted, absl::OkStatus());
  EXPECT_EQ(One(*session, "SELECT count(*) FROM t"), "1");
}

TEST_P(SessionTest, ATransactionEndsWithItsNodeAndIsStartedOver) {
  const auto session = client_.NewSession();
  ASSERT_TRUE(session->Execute("CREATE TABLE t(a)").ok());
  ASSERT_TRUE(session->Execute("BEGIN").ok());
  ASSERT_TRUE(session->Execute("INSERT INTO t VALUES(1)").ok());
  a_.Become("reader", 1);
  b_.Become("writer", 2);
  const absl::Status lost = session->Execute("INSERT INTO t VALUES(2)").status();
  EXPECT_EQ(lost.code(), absl::StatusCode::kAborted);
  EXPECT_THAT(std::string(lost.message()), HasSubstr("rolled back"));
  EXPECT_TRUE(InfoOf(lost).is_retriable);
  EXPECT_FALSE(IsOutcomeUnknown(lost));
  int attempts = 0;
  const absl::Status done = session->Transaction([&](Session& s) {
    if (++attempts == 1) {
      b_.Become("reader", 2);
      a_.Become("writer", 3);
    }
    return s.Execute("INSERT INTO t VALUES(3)").status();
  });
  EXPECT_EQ(done, absl::OkStatus());
  EXPECT_EQ(attempts, 2);
  EXPECT_EQ(One(*session, "SELECT group_concat(a) FROM t"), "3");
}

TEST_P(SessionTest, TokensLetOthersReadTheseWrites) {
  const auto writing = client_.NewSession();
  ASSERT_TRUE(writing->Execute("CREATE TABLE t(a)").ok());
  const auto reading = client_.NewSession({.preference = Preference::kReader});
  reading->Observe(writing->token());
  EXPECT_EQ(One(*reading, "SELECT count(*) FROM t"), "0");
  EXPECT_GE(reading->token(), writing->token());
  // One that no node has reached yet: an error in time, not older data.
  reading->Observe(writing->token() + 1000);
  std::atomic<bool> is_answered{false};
  std::thread time([&] {
    while (!is_answered) volume_.ExpireWaits();
  });
  const absl::Status late = reading->Execute("SELECT count(*) FROM t").status();
  is_answered = true;
  time.join();
  EXPECT_EQ(late.code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_THAT(std::string(late.message()), HasSubstr("has not reached LSN"));
}

TEST_P(SessionTest, CancelEndsACall) {
  const auto session = client_.NewSession();
  ASSERT_TRUE(session->Execute("SELECT 1").ok());
  std::atomic<bool> is_ended{false};
  std::thread cancel([&] {
    while (!is_ended) session->Cancel();
  });
  const absl::Status ended =
      session
          ->Execute(
              "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT "
              "count(*) FROM n")
          .status();
  is_ended = true;
  cancel.join();
  EXPECT_EQ(ended.code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(One(*session, "SELECT 1"), "1") << "the session goes on";
}

TEST_P(SessionTest, SaysWhatNodesSayWhereThereIsNoWriter) {
  a_.Become("", 1);
  const auto session = client_.NewSession({.connect_patience = absl::Seconds(1)});
  const absl::Status none = session->Execute("SELECT 1").status();
  EXPECT_EQ(none.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(none.message()), HasSubstr(a_.address()));
  EXPECT_TRUE(InfoOf(none).is_retriable);
}

// Takes one request and breaks the connection off, like a process that dies.
class BreakingService : public v1::SqlService::Service {
 public:
  grpc::Status Session(grpc::ServerContext* context,
                       grpc::ServerReaderWriter<v1::SqlResponse, v1::SqlRequest>* stream) override {
    context->AddInitialMetadata("sextant-session", "open");
    stream->SendInitialMetadata();
    v1::SqlRequest request;
    while (stream->Read(&request)) {
      ++requests;
      if (request.statements(0).sql() != "BEGIN" && request.statements(0).sql() != "SELECT 1") {
        return {grpc::StatusCode::UNAVAILABLE, "broken off"};
      }
      if (request.statements(0).sql() == "SELECT 1" && ++reads < 3) {
        return {grpc::StatusCode::UNAVAILABLE, "broken off"};
      }
      v1::SqlResponse response;
      response.set_id(request.id());
      response.set_in_transaction(request.statements(0).sql() == "BEGIN");
      response.set_is_last(true);
      stream->Write(response);
    }
    return grpc::Status::OK;
  }
  std::atomic<int> requests{0}, reads{0};
};

class BrokenOff : public ::testing::Test {
 protected:
  BrokenOff() {
    int port = 0;
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
    client_ = std::make_unique<Client>(std::vector<std::string>{Text("127.0.0.1:", port)});
  }
  BreakingService service_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<Client> client_;
};

TEST_F(BrokenOff, AWriteIsUnknownAndSentOnce) {
  const auto session = client_->NewSession();
  const absl::Status status = session->Execute("INSERT INTO t VALUES(1)").status();
  EXPECT_TRUE(IsOutcomeUnknown(status)) << status;
  EXPECT_FALSE(InfoOf(status).is_retriable);
  EXPECT_EQ(service_.requests, 1);
}

// It commits as a whole: its savepoint begins no transaction that would end with the connection.
TEST_F(BrokenOff, AnAtomicRequestWithASavepointIsUnknownAndSentOnce) {
  const auto session = client_->NewSession();
  const absl::Status status =
      session->Batch({{.sql = "SAVEPOINT s"}, {.sql = "INSERT INTO t VALUES(1)"}}).status();
  EXPECT_TRUE(IsOutcomeUnknown(status)) << status;
  EXPECT_FALSE(session->in_transaction());
  EXPECT_EQ(service_.requests, 1);
}

TEST_F(BrokenOff, AReadIsRepeated) {
  EXPECT_TRUE(client_->NewSession()->Execute("SELECT 1").ok());
  EXPECT_EQ(service_.requests, 3);
}

TEST_F(BrokenOff, OnlyACommitLeavesATransactionInDoubt) {
  const auto session = client_->NewSession();
  ASSERT_TRUE(session->Execute("BEGIN").ok());
  absl::Status status = session->Execute("INSERT INTO t VALUES(1)").status();
  EXPECT_EQ(status.code(), absl::StatusCode::kAborted) << status;
  EXPECT_FALSE(IsOutcomeUnknown(status));
  ASSERT_TRUE(session->Execute("BEGIN").ok());
  status = session->Execute("COMMIT").status();
  EXPECT_TRUE(IsOutcomeUnknown(status)) << status;
}

TEST_F(BrokenOff, EveryFormOfCommitIsInDoubt) {
  for (const Statement& statement : std::vector<Statement>{
           {"\xEF\xBB\xBF"
            "COMMIT"},
           {"; /* done */ \xEF\xBB\xBF end"},
           {"RELEASE s"},
           {"WORDS OF A LATER SQLITE"},
           {.sql = "SELECT 2;\xEF\xBB\xBF"
                   "COMMIT",
           .is_script = true},
           {.sql = "ROLLBACK /* to start again */; DELETE FROM t", .is_script = true}}) {
    const auto session = client_->NewSession();
    ASSERT_TRUE(session->Execute("BEGIN").ok());
    const int requests = service_.requests;
    const absl::Status status = session->Execute(Request{.statements = {statement}}).status();
    EXPECT_TRUE(IsOutcomeUnknown(status)) << statement.sql << ": " << status;
    EXPECT_EQ(service_.requests, requests + 1) << statement.sql;
  }
}

TEST_F(BrokenOff, AKeywordInAStringDoesNotMakeAWriteRepeatable) {
  const Request request{
      .statements = {{.sql = "SELECT 'begin'", .is_script = true}, {"INSERT INTO t VALUES(1)"}}};
  EXPECT_TRUE(IsOutcomeUnknown(client_->NewSession()->Execute(request).status()));
  EXPECT_EQ(service_.requests, 1);
}

INSTANTIATE_TEST_SUITE_P(Ways, SessionTest, kWays, NameOf);

}  // namespace
}  // namespace sextant::client
