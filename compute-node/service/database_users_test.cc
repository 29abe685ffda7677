// Users of a database in memory, at SqlService: who comes in, what they may do, and how it ends.
#include "compute-node/service/database_users.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <list>

#include "backup/files/foreign_page_finder.h"
#include "common/auth/authorization.h"
#include "common/auth/user_table.h"
#include "common/run/await.h"
#include "compute-node/service/sql_service.h"
#include "tests/support/await.h"
#include "tests/support/sql/memory_volume.h"

namespace sextant::server {
namespace {

using ::testing::HasSubstr;

constexpr char kAddUser[] = "INSERT INTO main._sextant_user VALUES(?, ?, ?, ?)";

class DatabaseUsersTest : public ::testing::Test {
 protected:
  using Stream = grpc::ClientReaderWriter<v1::SqlRequest, v1::SqlResponse>;

  DatabaseUsersTest() {
    grpc::ServerBuilder builder;
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
    stub_ = v1::SqlService::NewStub(server_->InProcessChannel({}));
    service_.Attach(&executor_);
    EXPECT_TRUE(testing::Await([this] { return users_.is_known(); }));
  }
  ~DatabaseUsersTest() override {
    const absl::Status why = absl::UnavailableError("this node is shutting down");
    service_.Detach(why);
    executor_.CloseSessions(why);
    service_.AwaitUnused(absl::Seconds(1));
    server_->Shutdown(std::chrono::system_clock::now() + std::chrono::seconds(5));
  }

  static void LogIn(const std::string& login, grpc::ClientContext* context) {
    if (!login.empty()) context->AddMetadata("authorization", *auth::HeaderOf(login));
  }
  // The first value of the last result; or the code's name and the message.
  std::string Ask(const std::string& login, const v1::SqlRequest& request) {
    grpc::ClientContext context;
    LogIn(login, &context);
    v1::SqlResponse response;
    const grpc::Status status = stub_->Batch(&context, request, &response);
    if (!status.ok()) return "refused: " + status.error_message();
    if (response.has_error()) return "error: " + response.error().message();
    const v1::StatementResult& last = response.results(response.results_size() - 1);
    return last.rows_size() > 0 ? last.rows(0).values(0).text() : "done";
  }
  static v1::SqlRequest Request(const std::string& sql, bool manages_users = false) {
    v1::SqlRequest request;
    request.add_statements()->set_sql(sql);
    request.set_manages_users(manages_users);
    return request;
  }
  std::string Ask(const std::string& login, const std::string& sql) {
    return Ask(login, Request(sql));
  }

  // By the session of `login`, so that it counts when this returns.
  void AddUser(const std::string& login, const std::string& name, const std::string& role) {
    const auto stream = Open(login, &manager_.emplace_back());
    const auth::SecretHashes hashes = auth::HashSecret(name + "-secret");
    EXPECT_EQ(Say(stream.get(), Request(auth::kMakeUserTable, true)), "done");
    v1::SqlRequest request = Request(kAddUser, true);
    request.mutable_statements(0)->add_parameters()->set_text(name);
    request.mutable_statements(0)->add_parameters()->set_text(role);
    request.mutable_statements(0)->add_parameters()->set_blob(hashes.sha256);
    request.mutable_statements(0)->add_parameters()->set_blob(hashes.sha1);
    EXPECT_EQ(Say(stream.get(), request), "done");
    manager_.back().TryCancel();
  }
  std::unique_ptr<Stream> Open(const std::string& login, grpc::ClientContext* context) {
    LogIn(login, context);
    return stub_->Session(context);
  }
  static std::string Say(Stream* stream, const v1::SqlRequest& request) {
    v1::SqlResponse response;
    if (!stream->Write(request) || !stream->Read(&response)) {
      return "ended: " + stream->Finish().error_message();
    }
    return response.has_error() ? "error: " + response.error().message() : "done";
  }

  sql::MemoryVolume volume_;
  compute::WriteLock write_lock_;
  DatabaseUsers users_{/*needs_login=*/false, [this] { service_.EndRevoked(); }};
  SqlService service_{&users_};
  sql::SqlExecutor executor_{&volume_, &write_lock_, sql::SqlOptions{.threads = 2}};
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<v1::SqlService::Stub> stub_;
  std::list<grpc::ClientContext> manager_;
};

TEST_F(DatabaseUsersTest, FromTheFirstUserOnEverybodyLogsIn) {
  EXPECT_EQ(Ask("", "CREATE TABLE t(a)"), "done");
  EXPECT_EQ(Ask("any:thing", "INSERT INTO t VALUES('one')"), "done");
  AddUser("", "ada", "admin");
  EXPECT_THAT(Ask("", "SELECT a FROM t"), HasSubstr("requires a login"));
  EXPECT_THAT(Ask("any:thing", "SELECT a FROM t"), HasSubstr("wrong user or password"));
  EXPECT_EQ(Ask("ada:ada-secret", "SELECT a FROM t"), "one");
  EXPECT_EQ(Ask("ada-secret", "SELECT a FROM t"), "one") << "as a token";
}

// A reader or another region gets the commit from the log, and no session of its own announces it.
TEST_F(DatabaseUsersTest, TheFirstUserCountsAsSoonAsTheNodeHasThatCommit) {
  EXPECT_EQ(Ask("", "CREATE TABLE t(a)"), "done");
  const auto added = run::Await<sql::Response>([&](const auto& done) {
    executor_.Batch(
        {.statements = {{.sql = auth::kMakeUserTable},
                        {.sql = "INSERT INTO _sextant_user VALUES('ada', 'admin', '', '')"},
                        {.sql = "INSERT INTO t VALUES('secret')"}},
         .manages_users = true},
        done, "test");
  });
  ASSERT_FALSE(added.error.has_value()) << added.error->message;
  EXPECT_THAT(Ask("", "SELECT a FROM t"), HasSubstr("requires a login"));
}

// As for an import, no session announces the commit that brings both the tables and the users.
TEST_F(DatabaseUsersTest, ADatabaseThatAppearsWithUsersAdmitsNobodyWithoutALogin) {
  grpc::ClientContext reading, writing;
  const auto reader = Open("", &reading), writer = Open("", &writing);
  EXPECT_EQ(Say(reader.get(), Request("SELECT 1")), "done");
  EXPECT_EQ(Say(writer.get(), Request("SELECT 1")), "done");
  const auto added = run::Await<sql::Response>([&](const auto& done) {
    executor_.Batch(
        {.statements = {{.sql = auth::kMakeUserTable},
                        {.sql = "INSERT INTO _sextant_user VALUES('ada', 'admin', '', '')"},
                        {.sql = "CREATE TABLE t(a)"}},
         .manages_users = true},
        done, "test");
  });
  ASSERT_FALSE(added.error.has_value()) << added.error->message;
  const Lsn head = volume_.head();
  EXPECT_NE(Say(writer.get(), Request("INSERT INTO t VALUES(1)")), "done");
  EXPECT_NE(Say(reader.get(), Request("SELECT a FROM t")), "done");
  EXPECT_THAT(Ask("", "INSERT INTO t VALUES(1)"), HasSubstr("requires a login"));
  EXPECT_EQ(volume_.head(), head);
}

TEST_F(DatabaseUsersTest, AClientWithoutALoginOnlyReadsDuringAnImport) {
  const auto write_note = [this](std::string note) {
    const PageNo page(backup::kImportNotePage);
    const compute::PageRef base = *volume_.ReadPage(**volume_.OpenView(volume_.head()), page);
    note.resize(4096);
    return volume_.Append({{page, base, note}}).ok();
  };
  ASSERT_TRUE(write_note(std::string(backup::kImportNote)));
  grpc::ClientContext context;
  const auto stream = Open("", &context);
  EXPECT_EQ(Say(stream.get(), Request("BEGIN IMMEDIATE")), "done");
  EXPECT_FALSE(service_.sessions().FindWriteLockHolder().has_value());
  EXPECT_EQ(Say(stream.get(), Request("ROLLBACK")), "done");
  context.TryCancel();
  EXPECT_THAT(Ask("", "CREATE TABLE t(a)"), HasSubstr(backup::kImportIsUnfinished));
  EXPECT_EQ(Ask("", "SELECT 'one'"), "one");
  ASSERT_TRUE(write_note(""));
  EXPECT_EQ(Ask("", "CREATE TABLE t(a)"), "done");
}

// An edge logs in as an admin, and learns of the first user later than its compute nodes.
TEST_F(DatabaseUsersTest, TheClientOfAnEdgeNeedsALoginToo) {
  AddUser("", "ada", "admin");
  v1::SqlRequest request = Request("CREATE TABLE t(a)");
  request.mutable_on_behalf_of()->set_key(1);
  EXPECT_THAT(Ask("ada:ada-secret", request), HasSubstr("requires a login"));
}

TEST_F(DatabaseUsersTest, TheCommitsOfAnotherEngineNeedNoQuery) {
  const auto stays_current = [this](char fill) {
    if (!users_.AwaitCurrent().ok()) return false;
    const PageNo page(5000);
    const compute::PageRef base = *volume_.ReadPage(**volume_.OpenView(volume_.head()), page);
    if (!volume_.Append({{page, base, std::string(4096, fill)}}).ok()) return false;
    return users_.AreCurrent();
  };
  EXPECT_TRUE(stays_current('a')) << "without a database";
  EXPECT_EQ(Ask("", "CREATE TABLE t(a)"), "done");
  EXPECT_TRUE(stays_current('b')) << "without users";
  AddUser("", "ada", "admin");
  EXPECT_TRUE(stays_current('c'));
  EXPECT_THAT(Ask("", "SELECT a FROM t"), HasSubstr("requires a login"));
}

TEST_F(DatabaseUsersTest, ARoleLimitsWhatIsDone) {
  AddUser("", "ada", "admin");
  AddUser("ada:ada-secret", "rea", "reader");
  AddUser("ada:ada-secret", "wri", "writer");
  EXPECT_EQ(Ask("wri-secret", "CREATE TABLE t(a)"), "done");
  EXPECT_EQ(Ask("wri-secret", "INSERT INTO t VALUES('one')"), "done");
  EXPECT_EQ(Ask("rea-secret", "SELECT a FROM t"), "one");
  for (const char* write : {"INSERT INTO t VALUES('two')", "DROP TABLE t", "VACUUM",
                            "PRAGMA user_version = 7", "CREATE TEMP TABLE x(a)"}) {
    EXPECT_THAT(Ask("rea-secret", write), HasSubstr("the role reader may not write")) << write;
  }
  grpc::ClientContext context;
  const auto reader = Open("rea-secret", &context);
  EXPECT_EQ(Say(reader.get(), Request("BEGIN")), "done");
  EXPECT_EQ(Say(reader.get(), Request("SELECT a FROM t")), "done");
  EXPECT_THAT(Say(reader.get(), Request("DELETE FROM t")), HasSubstr("may not write"));
  EXPECT_EQ(Say(reader.get(), Request("COMMIT")), "done");
  EXPECT_THAT(Ask("wri-secret", Request(auth::kSelectUsers, true)),
              HasSubstr("may not manage users"));
}

TEST_F(DatabaseUsersTest, TheirTableIsClosedToSql) {
  AddUser("", "ada", "admin");
  const std::string ada = "ada:ada-secret";
  EXPECT_EQ(Ask(ada, Request("SELECT name FROM _sextant_user", true)), "ada");
  EXPECT_EQ(Ask(ada, Request("CREATE VIEW v AS SELECT * FROM _sextant_user", true)), "done");
  EXPECT_EQ(Ask(ada, "CREATE TABLE t(a)"), "done");
  for (const char* sql :
       {"SELECT name FROM _sextant_user", "SELECT count(*) FROM main._SEXTANT_USER",
        "SELECT name FROM v", "DELETE FROM _sextant_user", "DROP TABLE _sextant_user",
        "UPDATE _sextant_user SET role = 'admin'", "ALTER TABLE _sextant_user RENAME TO x",
        "CREATE TRIGGER x AFTER INSERT ON _sextant_user BEGIN SELECT 1; END",
        "INSERT INTO t SELECT sha1 FROM _sextant_user"}) {
    EXPECT_THAT(Ask(ada, sql), HasSubstr("error: ")) << sql;
  }
  for (const char* sql : {"VACUUM", "ANALYZE", "PRAGMA integrity_check"}) {
    EXPECT_THAT(Ask(ada, sql), ::testing::AnyOf("done", "ok")) << sql;
  }
  EXPECT_EQ(Ask(ada, Request("SELECT name FROM _sextant_user", true)), "ada");
}

TEST_F(DatabaseUsersTest, ARevokedUsersSessionEndsAtOnce) {
  AddUser("", "ada", "admin");
  AddUser("ada:ada-secret", "wri", "writer");
  EXPECT_EQ(Ask("wri-secret", "CREATE TABLE t(a)"), "done");
  grpc::ClientContext context, manager;
  const auto writer = Open("wri-secret", &context), admin = Open("ada-secret", &manager);
  EXPECT_EQ(Say(writer.get(), Request("BEGIN")), "done");
  EXPECT_EQ(Say(writer.get(), Request("INSERT INTO t VALUES('never')")), "done");
  EXPECT_EQ(Say(writer.get(), Request("ROLLBACK")), "done");
  EXPECT_EQ(Say(admin.get(), Request("DELETE FROM main._sextant_user WHERE name = 'wri'", true)),
            "done");
  EXPECT_THAT(Say(writer.get(), Request("SELECT 1")), HasSubstr("the user wri was removed"));
  EXPECT_THAT(Ask("wri-secret", "SELECT 1"), HasSubstr("wrong user or password"));
  EXPECT_EQ(Say(admin.get(), Request("SELECT 1")), "done");
}

TEST_F(DatabaseUsersTest, AUserWhoIsBeingChangedCannotTakeTheWriteLockAgain) {
  AddUser("", "ada", "admin");
  AddUser("ada:ada-secret", "wri", "writer");
  EXPECT_EQ(Ask("wri-secret", "CREATE TABLE t(a)"), "done");
  grpc::ClientContext context, manager;
  const auto writer = Open("wri-secret", &context), admin = Open("ada-secret", &manager);
  EXPECT_EQ(Say(writer.get(), Request("BEGIN")), "done");
  v1::SqlRequest begin = Request("BEGIN IMMEDIATE", true);
  begin.set_ends_sessions_of("ada");
  EXPECT_THAT(Ask("wri-secret", begin), HasSubstr("may not manage users"));
  begin.set_ends_sessions_of("wri");
  EXPECT_EQ(Say(admin.get(), begin), "done");
  EXPECT_THAT(Say(writer.get(), Request("COMMIT")), HasSubstr("wri is being removed or changed"));
  EXPECT_THAT(Ask("wri-secret", "INSERT INTO t VALUES(1)"), HasSubstr("is being removed"));
  v1::SqlRequest through_edge = Request("INSERT INTO t VALUES(1)");
  through_edge.mutable_on_behalf_of()->set_user("wri");
  EXPECT_THAT(Ask("ada-secret", through_edge), HasSubstr("is being removed"));
  through_edge.mutable_on_behalf_of()->set_user("ada");
  EXPECT_THAT(Ask("wri-secret", through_edge), HasSubstr("is being removed"))
      << "only an admin may act for another user";
  EXPECT_EQ(Say(admin.get(), Request("ROLLBACK")), "done");
  EXPECT_EQ(Ask("wri-secret", "INSERT INTO t VALUES(1)"), "done");
}

}  // namespace
}  // namespace sextant::server
