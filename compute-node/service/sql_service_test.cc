// SqlService over a real gRPC channel, on a volume in memory.
#include "compute-node/service/sql_service.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include "shards/router/router_backend.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::server {
namespace {

using ::testing::HasSubstr;

v1::SqlRequest MakeRequest(const std::string& sql, bool is_script = false) {
  v1::SqlRequest request;
  v1::SqlStatement* statement = request.add_statements();
  statement->set_sql(sql);
  statement->set_script(is_script);
  return request;
}

class SqlServiceTest : public ::testing::Test {
 protected:
  SqlServiceTest() {
    grpc::ServerBuilder builder;
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
    stub_ = v1::SqlService::NewStub(server_->InProcessChannel({}));
  }
  ~SqlServiceTest() override {
    Close();
    server_->Shutdown(std::chrono::system_clock::now() + std::chrono::seconds(5));
  }
  void Open() {
    executor_ =
        std::make_unique<sql::SqlExecutor>(&volume_, &write_lock_, sql::SqlOptions{.threads = 2});
    service_.Attach(executor_.get());
  }
  void Close() {
    service_.Detach(absl::UnavailableError("this node is shutting down"));
    executor_.reset();
  }
  v1::SqlResponse Batch(const v1::SqlRequest& request) {
    grpc::ClientContext context;
    v1::SqlResponse response;
    const grpc::Status status = stub_->Batch(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response;
  }

  sql::MemoryVolume volume_;
  compute::WriteLock write_lock_;
  SqlService service_;
  std::unique_ptr<sql::SqlExecutor> executor_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<v1::SqlService::Stub> stub_;
};

// These shards keep each call waiting until the gate opens, and then fail it.
class GatedShards final : public shard::Shards {
 public:
  explicit GatedShards(std::shared_future<void> gate) : gate_(std::move(gate)) {}

  std::vector<shard::Reply> Run(shard::Scope /*scope*/, std::vector<shard::Call> calls) override {
    gate_.wait();
    std::vector<shard::Reply> replies(calls.size());
    for (shard::Reply& reply : replies) {
      reply.error = sql::ErrorFromStatus(absl::InternalError("gated"), /*is_retriable=*/false);
    }
    return replies;
  }
  void BeginRequest(const sql::Request& /*request*/) override {}
  void UseMap(const shard::ShardMap& /*map*/) override {}
  bool SendAhead(shard::Call /*call*/) override { return false; }
  bool AwaitAhead(absl::Duration /*patience*/) override { return false; }
  shard::Reply ReceiveAhead() override { return {}; }
  void EndCut() override {}
  std::optional<sql::Error> Commit() override { return std::nullopt; }
  void Rollback() override {}
  void UseSettings(std::vector<sql::Statement> /*settings*/) override {}
  shard::Reply RunLockCall(sql::Statement /*call*/) override { return {}; }

 private:
  const std::shared_future<void> gate_;
};

TEST_F(SqlServiceTest, AClientThatWaitsForAShardLeavesRoomForAReader) {
  std::promise<void> gate, finished;
  shard::RouterBackends routers([opened = gate.get_future().share()](const sql::SessionClient&) {
    return std::make_unique<GatedShards>(opened);
  });
  service_.sessions().SetRouters(&routers);
  executor_ = std::make_unique<sql::SqlExecutor>(&volume_, &write_lock_,
                                                 sql::SqlOptions{.threads = 2, .max_sessions = 1});
  service_.Attach(executor_.get());
  const auto waiter = service_.sessions().Open({});
  waiter->Execute(sql::MakeRequest({"PRAGMA shard_key('t.id')"}),
                  std::make_shared<sql::CollectingSink>(), [&] { finished.set_value(); });
  EXPECT_TRUE(service_.sessions().Open({})->Connect().ok());
  gate.set_value();
  finished.get_future().wait();
  EXPECT_TRUE(sql::Eventually([&] { return executor_->open_sessions() == 1; }));
  EXPECT_TRUE(absl::IsResourceExhausted(service_.sessions().Open({})->Connect()));
  waiter->Release();
  routers.Stop(absl::CancelledError());
  service_.sessions().SetRouters(nullptr);
}

TEST_F(SqlServiceTest, UnavailableUntilTheVolumeIsOpen) {
  grpc::ClientContext context;
  v1::SqlResponse response;
  grpc::Status status = stub_->Batch(&context, MakeRequest("SELECT 1"), &response);
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_THAT(status.error_message(), HasSubstr("not open"));
  EXPECT_EQ(context.GetServerTrailingMetadata().count("sextant-unanswered"), 1u);
  grpc::ClientContext stream_context;
  auto stream = stub_->Session(&stream_context);
  EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
  Open();
  EXPECT_EQ(Batch(MakeRequest("SELECT 1")).results(0).rows(0).values(0).integer(), 1);
}

TEST_F(SqlServiceTest, AClientsParameterGivesAShardNoOrders) {
  Open();
  v1::SqlRequest request = MakeRequest("SELECT 1");
  request.mutable_statements(0)->add_named_parameters()->set_name("sextant shard");
  EXPECT_EQ(Batch(request).error().message(), "the statement has no parameter sextant shard");
}

TEST_F(SqlServiceTest, NoTextIsTakenForControlData) {
  Open();
  v1::SqlRequest addressed = MakeRequest("SELECT 1");
  v1::NamedValue* const volume = addressed.mutable_statements(0)->add_named_parameters();
  volume->set_name("sextant volume");
  volume->mutable_value()->set_integer(0);
  v1::SqlRequest lock = MakeRequest("PRAGMA named_lock = call");
  lock.mutable_statements(0)->add_parameters()->set_integer(v1::LockCall::IS_FREE);
  lock.mutable_statements(0)->add_parameters()->set_text("x");
  for (int i = 0; i < 2; ++i) lock.mutable_statements(0)->add_parameters()->set_integer(0);
  v1::SqlRequest note = MakeRequest("DROP /*mysql TRUNCATE t*/ TABLE IF EXISTS u");
  note.mutable_statements(0)->mutable_mysql();
  v1::SqlRequest failing = MakeRequest("SELECT mysql_fail('mysql:1406 too long')");

  EXPECT_EQ(Batch(addressed).error().message(), "the statement has no parameter sextant volume");
  EXPECT_THAT(Batch(lock).error().message(), HasSubstr("has 0 parameters"));
  EXPECT_FALSE(Batch(note).has_error());
  EXPECT_EQ(Batch(failing).error().message(), "too long");
  EXPECT_EQ(Batch(failing).error().mysql_number(), 1406);
}

TEST_F(SqlServiceTest, AStepThatIsUnknownOrForNoShardIsRefused) {
  Open();
  v1::SqlRequest request = MakeRequest("");
  v1::ShardStep* const step = request.mutable_statements(0)->mutable_step();
  EXPECT_THAT(Batch(request).error().message(), HasSubstr("are for one shard"));
  request.mutable_shard();
  step->set_kind(static_cast<v1::ShardStep::Kind>(99));
  grpc::ClientContext context;
  const auto stream = stub_->Session(&context);
  stream->Write(request);
  v1::SqlResponse response;
  EXPECT_FALSE(stream->Read(&response));
  EXPECT_THAT(stream->Finish().error_message(), HasSubstr("does not understand the field step"));
}

TEST_F(SqlServiceTest, ValuesThereAndBack) {
  Open();
  v1::SqlRequest request = MakeRequest("SELECT ?, ?, ?, ?, ?, CAST(x'ff' AS TEXT)");
  request.set_id(77);
  v1::SqlStatement* statement = request.mutable_statements(0);
  statement->add_parameters()->set_null(true);
  statement->add_parameters()->set_integer(-5);
  statement->add_parameters()->set_real(2.5);
  statement->add_parameters()->set_text("grüß");
  statement->add_parameters()->set_blob(std::string("\0\xff", 2));
  const v1::SqlResponse response = Batch(request);
  EXPECT_EQ(response.id(), 77u);
  EXPECT_TRUE(response.is_last());
  const v1::Row& row = response.results(0).rows(0);
  EXPECT_TRUE(row.values(0).null());
  EXPECT_EQ(row.values(1).integer(), -5);
  EXPECT_EQ(row.values(2).real(), 2.5);
  EXPECT_EQ(row.values(3).text(), "grüß");
  EXPECT_EQ(row.values(4).blob(), std::string("\0\xff", 2));
  EXPECT_EQ(row.values(5).blob(), "\xff") << "text that is no UTF-8 goes as bytes";
}

TEST_F(SqlServiceTest, ARowThatAClientDoesNotTakeLeavesItsSessionWhole) {
  Open();
  grpc::ClientContext context;
  auto stream = stub_->Session(&context);
  const auto ask = [&stream](const v1::SqlRequest& request) {
    EXPECT_TRUE(stream->Write(request));
    v1::SqlResponse response;
    EXPECT_TRUE(stream->Read(&response));
    return response;
  };
  ask(MakeRequest("BEGIN"));
  const v1::SqlResponse refused = ask(MakeRequest("SELECT zeroblob(20000000)"));
  EXPECT_EQ(refused.error().code(), static_cast<uint32_t>(absl::StatusCode::kResourceExhausted));
  EXPECT_THAT(refused.error().message(), HasSubstr("substr()"));
  EXPECT_LT(refused.ByteSizeLong(), 1000u);
  EXPECT_TRUE(refused.in_transaction());
  v1::SqlRequest request = MakeRequest("SELECT zeroblob(20000000)");
  request.set_takes_pieces(true);
  v1::SqlResponse piece = ask(request);
  size_t bytes = piece.piece().size();
  while (piece.has_more_pieces() && stream->Read(&piece)) bytes += piece.piece().size();
  EXPECT_GT(bytes, 20'000'000u);
}

TEST_F(SqlServiceTest, SessionKeepsItsTransactionAcrossRequests) {
  Open();
  grpc::ClientContext context;
  auto stream = stub_->Session(&context);
  const auto ask = [&stream](const v1::SqlRequest& request) {
    EXPECT_TRUE(stream->Write(request));
    v1::SqlResponse response;
    EXPECT_TRUE(stream->Read(&response));
    EXPECT_TRUE(response.is_last());
    return response;
  };
  ask(MakeRequest("CREATE TABLE t(a UNIQUE)"));
  EXPECT_TRUE(ask(MakeRequest("BEGIN")).in_transaction());
  EXPECT_EQ(ask(MakeRequest("INSERT INTO t VALUES(1)")).results(0).changes(), 1);
  const v1::SqlResponse error = ask(MakeRequest("INSERT INTO t VALUES(1)"));
  EXPECT_EQ(error.error().code(), static_cast<uint32_t>(absl::StatusCode::kAlreadyExists));
  EXPECT_TRUE(error.in_transaction());
  const v1::SqlResponse commit = ask(MakeRequest("COMMIT"));
  EXPECT_FALSE(commit.has_error()) << commit.error().message();
  EXPECT_EQ(commit.commit_lsn(), volume_.head().value());
  stream->WritesDone();
  EXPECT_TRUE(stream->Finish().ok());
  EXPECT_EQ(Batch(MakeRequest("SELECT count(*) FROM t")).results(0).rows(0).values(0).integer(), 1);
}

TEST_F(SqlServiceTest, RequestsMayBeSentAhead) {
  Open();
  Batch(MakeRequest("CREATE TABLE t(a)"));
  grpc::ClientContext context;
  auto stream = stub_->Session(&context);
  constexpr uint64_t kRequests = 100;
  std::thread writer([&stream] {
    for (uint64_t i = 1; i <= kRequests; ++i) {
      v1::SqlRequest request = MakeRequest(Text("INSERT INTO t VALUES(", i, ")"));
      request.set_id(i);
      stream->Write(request);
    }
    stream->WritesDone();
  });
  v1::SqlResponse response;
  uint64_t answered = 0;
  while (stream->Read(&response)) EXPECT_EQ(response.id(), ++answered);
  writer.join();
  EXPECT_EQ(answered, kRequests);
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(SqlServiceTest, LargeResultsComeInManyResponses) {
  Open();
  grpc::ClientContext context;
  auto stream = stub_->Session(&context);
  stream->Write(
      MakeRequest("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20000) "
                  "SELECT i, hex(randomblob(100)) FROM n"));
  stream->WritesDone();
  v1::SqlResponse response;
  int rows = 0, responses = 0;
  bool is_last = false;
  while (stream->Read(&response)) {
    ++responses;
    is_last = response.is_last();
    for (const v1::StatementResult& result : response.results()) rows += result.rows_size();
  }
  EXPECT_EQ(rows, 20000);
  EXPECT_GT(responses, 10);
  EXPECT_TRUE(is_last);
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(SqlServiceTest, ClientsThatGoAwayLeaveNothingBehind) {
  Open();
  Batch(MakeRequest("CREATE TABLE t(a)"));
  {
    grpc::ClientContext context;
    auto stream = stub_->Session(&context);
    stream->Write(MakeRequest("BEGIN; INSERT INTO t VALUES(1)", /*is_script=*/true));
    v1::SqlResponse response;
    ASSERT_TRUE(stream->Read(&response));
    stream->Write(
        MakeRequest("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) "
                    "INSERT INTO t SELECT i FROM n"));
    context.TryCancel();
    EXPECT_FALSE(stream->Finish().ok());
  }
  EXPECT_FALSE(Batch(MakeRequest("INSERT INTO t VALUES(2)")).has_error());
  EXPECT_EQ(Batch(MakeRequest("SELECT sum(a) FROM t")).results(0).rows(0).values(0).integer(), 2);
  EXPECT_TRUE(sql::Eventually([this] { return executor_->open_sessions() == 0; }));
}

TEST_F(SqlServiceTest, StoppingAnswersWhoeverIsConnected) {
  Open();
  grpc::ClientContext context;
  auto stream = stub_->Session(&context);
  stream->Write(MakeRequest("BEGIN; CREATE TABLE t(a)", /*is_script=*/true));
  v1::SqlResponse response;
  ASSERT_TRUE(stream->Read(&response));
  Close();
  EXPECT_EQ(volume_.open_views(), 0u);
  // The COMMIT is not run, and the stream's end says so.
  stream->Write(MakeRequest("COMMIT"));
  EXPECT_FALSE(stream->Read(&response));
  EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(context.GetServerTrailingMetadata().count("sextant-unanswered"), 1u);
}

TEST_F(SqlServiceTest, ADetachedServiceEndsIdleSessionsAndSaysThatNothingWasLost) {
  Open();
  grpc::ClientContext context;
  auto stream = stub_->Session(&context);
  v1::SqlResponse response;
  ASSERT_TRUE(stream->Write(MakeRequest("BEGIN; CREATE TABLE t(a)", /*is_script=*/true)));
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_TRUE(response.in_transaction());
  service_.Detach(absl::UnavailableError("this node was promoted"));
  // The server ends it by itself, and with it the transaction.
  EXPECT_FALSE(stream->Read(&response));
  const grpc::Status end = stream->Finish();
  EXPECT_EQ(end.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_THAT(end.error_message(), HasSubstr("promoted"));
  EXPECT_EQ(context.GetServerTrailingMetadata().count("sextant-unanswered"), 1u);
  service_.AwaitUnused(absl::InfiniteDuration());
  executor_->Stop();
  grpc::ClientContext late;
  EXPECT_THAT(stub_->Session(&late)->Finish().error_message(), HasSubstr("promoted"));
  Open();
  EXPECT_EQ(Batch(MakeRequest("SELECT count(*) FROM sqlite_schema"))
                .results(0)
                .rows(0)
                .values(0)
                .integer(),
            0);
}

TEST_F(SqlServiceTest, ADetachedServiceStopsARunningStatementWithTheReason) {
  Open();
  grpc::ClientContext context;
  auto stream = stub_->Session(&context);
  ASSERT_TRUE(stream->Write(MakeRequest(
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n")));
  v1::SqlRequest second = MakeRequest("SELECT 2");
  ASSERT_TRUE(stream->Write(second));
  const absl::Status why = absl::UnavailableError("this node was promoted");
  service_.Detach(why);
  executor_->CloseSessions(why);
  v1::SqlResponse response;
  // The first is answered if it was begun; the second never was, and the client is told.
  if (stream->Read(&response)) {
    EXPECT_THAT(response.error().message(), HasSubstr("promoted"));
    EXPECT_TRUE(response.error().is_retriable());
    EXPECT_FALSE(stream->Read(&response));
  }
  EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
}

}  // namespace
}  // namespace sextant::server
