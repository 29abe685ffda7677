// A secure cluster, as its operator, its users and strangers meet it.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <openssl/ssl.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "absl/time/clock.h"
#include "client/access.h"
#include "client/channel_stream.h"
#include "client/session.h"
#include "common/auth/certificate.h"
#include "common/base/host_port.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/channel.h"
#include "local-cluster/cluster_state.h"
#include "local-cluster/security.h"
#include "sextant/v1/compute.grpc.pb.h"
#include "sextant/v1/storage.grpc.pb.h"
#include "tests/integration/command.h"
#include "tests/support/await.h"
#include "tests/support/mysql_client.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

using ::testing::HasSubstr;

class SecurityTest : public ::testing::Test {
 protected:
  void SetUp() override {
    // The limit on idle transactions never frees the write lock within a test.
    const CommandResult up = Sextant("cluster up --secure --readers 1 --segment-size 64MiB",
                                     "SEXTANT_MAX_IDLE_WRITE_MS=3600000 ");
    ASSERT_EQ(up.exit_code, 0) << up.errors;
  }
  void TearDown() override {
    EXPECT_TRUE(client::UseAccess({}).ok());
    Sextant("cluster down --grace-ms 0");
    if (HasFailure()) folder_.Keep();
  }

  // `environment`: "NAME=VALUE ".
  CommandResult Sextant(const std::string& command, const std::string& environment = "") {
    return RunCommand(Text("SEXTANT_HTTP_LISTEN=127.0.0.1:0 SEXTANT_MYSQL_LISTEN=127.0.0.1:0 ",
                           "SEXTANT_DIR=", dir_, " ", environment, BinaryPath("sextant"), " ",
                           command));
  }
  CommandResult Sql(const std::string& sql, const std::string& login = "") {
    return Sextant(Text("sql --mode csv -e \"", sql, "\""),
                   login.empty() ? "" : Text("SEXTANT_LOGIN=", login, " "));
  }
  std::string AddUser(const std::string& name, const std::string& role) {
    const CommandResult added = Sextant(Text("user add ", name, " --role ", role));
    EXPECT_EQ(added.exit_code, 0) << added.errors;
    EXPECT_THAT(added.output, ::testing::StartsWith(name + ":"));
    return added.output.substr(0, added.output.find('\n'));
  }
  std::string AddressOf(const std::string& name) {
    const auto state = cli::LoadState(dir_);
    for (const cli::NodeState& node : state->nodes) {
      if (node.name == name) return node.listen;
    }
    return "";
  }
  // `door`: "http", "mysql".
  std::string DoorOf(const std::string& node, const std::string& door) {
    std::ifstream log(cli::LogPath(dir_, node));
    std::string line, address;
    while (std::getline(log, line)) {
      const size_t at = line.find(Text(" ", door, "="));
      if (at != std::string::npos) address = line.substr(at + door.size() + 2);
    }
    return address.substr(0, address.find(' '));
  }

  TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/cluster";
};

// Of the certificate that the server at `address` shows; empty: none.
std::string SerialAt(const std::string& address) {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  BIO* const connection = BIO_new_ssl_connect(context);
  BIO_set_conn_hostname(connection, address.c_str());
  std::string serial;
  SSL* ssl = nullptr;
  BIO_get_ssl(connection, &ssl);
  if (BIO_do_handshake(connection) == 1) {
    X509* const shown = SSL_get1_peer_certificate(ssl);
    const ASN1_INTEGER* const number = X509_get0_serialNumber(shown);
    serial.assign(reinterpret_cast<const char*>(ASN1_STRING_get0_data(number)),
                  static_cast<size_t>(ASN1_STRING_length(number)));
    X509_free(shown);
  }
  BIO_free_all(connection);
  SSL_CTX_free(context);
  return serial;
}

// A session that repeated its login would outlast the test.
TEST_F(SecurityTest, ASessionDoesNotRepeatOneOfTooManyWrongLogins) {
  AddUser("ada", "admin");
  ASSERT_TRUE(client::UseAccess({.login = "ada:wrong", .tls_ca = cli::AuthorityPath(dir_)}).ok());
  client::Client guesser({AddressOf("writer")});
  absl::Status refusal;
  do {
    const auto session = guesser.NewSession({.connect_patience = absl::Hours(1)});
    refusal = session->Execute("SELECT 1").status();
  } while (absl::IsUnauthenticated(refusal));
  EXPECT_EQ(refusal.code(), absl::StatusCode::kResourceExhausted);
  EXPECT_THAT(refusal.ToString(), HasSubstr("too many failed logins"));
}

TEST_F(SecurityTest, LetsInWhomItKnowsAndNobodyElse) {
  struct stat info = {};
  ASSERT_EQ(stat(cli::OperatorPath(dir_).c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0600u);
  EXPECT_EQ(Sql("CREATE TABLE t(a); INSERT INTO t VALUES(1)").exit_code, 0);

  const std::string reader = AddUser("rea", "reader"), writer = AddUser("wri", "writer");
  EXPECT_THAT(Sql("SELECT count(*) FROM t", reader).output, HasSubstr("1"));
  EXPECT_THAT(Sql("INSERT INTO t VALUES(2)", reader).errors, HasSubstr("may not write"));
  EXPECT_EQ(Sql("INSERT INTO t VALUES(2)", writer).exit_code, 0);
  EXPECT_THAT(Sql("SELECT 1", "wri:wrong").errors, HasSubstr("wrong user or password"));
  EXPECT_THAT(Sextant("user list", Text("SEXTANT_LOGIN=", writer, " ")).errors,
              HasSubstr("may not manage users"));
  EXPECT_THAT(Sextant("promote reader-1", Text("SEXTANT_LOGIN=", writer, " ")).errors,
              HasSubstr("may not control the cluster"));

  // Without TLS; with it, but without a login; and at a node that is for nodes alone.
  const std::string at = AddressOf("writer"), ca = cli::AuthorityPath(dir_);
  EXPECT_NE(Sextant(Text("sql --endpoints ", at, " -e 'SELECT 1'")).exit_code, 0);
  EXPECT_THAT(Sextant(Text("sql --endpoints ", at, " --tls-ca ", ca, " -e 'SELECT 1'")).errors,
              HasSubstr("requires a login"));
  EXPECT_EQ(Sextant(Text("ping ", at, " --tls-ca ", ca)).exit_code, 0);
  EXPECT_NE(Sextant(Text("ping ", AddressOf("az1-a"), " --tls-ca ", ca)).exit_code, 0);
}

TEST_F(SecurityTest, RedoAndSqlTravelOnChannelsByTls) {
  const std::string login = AddUser("wri", "writer");
  const auto state = cli::LoadState(dir_);
  ASSERT_TRUE(state.ok());
  for (const cli::NodeState& node : state->nodes) {
    if (node.name == "reader-1") continue;
    const bool is_writer = node.name == "writer";
    const std::string one =
        is_writer ? "\nsextant_sql_channels 1\n" : "\nsextant_storage_redo_channels 1\n";
    std::unique_ptr<client::Session> session;
    if (is_writer) {  // as a user, and as who has a certificate
      ASSERT_TRUE(client::UseAccess({.login = login, .tls_ca = cli::AuthorityPath(dir_)}).ok());
      session = client::Client({node.listen}).NewSession();
      EXPECT_EQ(session->Execute("CREATE TABLE t(a)").status(), absl::OkStatus());
    }
    EXPECT_TRUE(Await([&] {
      const httplib::Result answer = httplib::Client("http://" + node.metrics).Get("/metrics");
      return answer && answer->body.find(one) != std::string::npos;
    })) << node.name;
  }
  const std::string file = cli::OperatorPath(dir_);
  ASSERT_TRUE(client::UseAccess({.tls_ca = cli::AuthorityPath(dir_), .tls_cert = file}).ok());
  const auto stream = client::OpenChannel(AddressOf("writer"), "ipv4:" + AddressOf("writer"),
                                          absl::Now() + absl::Minutes(1));
  ASSERT_TRUE(stream.ok()) << stream.status();
  EXPECT_TRUE(stream->has_value());
  // Programs that know no channel with TLS see none, and would connect without it.
  v1::ComputeStatus writer;
  v1::NodeStatus storage;
  grpc::ClientContext to_writer, to_storage;
  const auto compute = v1::ComputeService::NewStub(rpc::MakeChannel(AddressOf("writer")));
  const auto node = v1::StorageService::NewStub(rpc::MakeChannel(AddressOf("az1-a")));
  ASSERT_TRUE(compute->GetStatus(&to_writer, {}, &writer).ok());
  ASSERT_TRUE(node->GetStatus(&to_storage, {}, &storage).ok());
  EXPECT_FALSE(writer.takes_sql_channel() || storage.takes_redo_channel());
  EXPECT_TRUE(writer.takes_sql_channel_by_tls() && storage.takes_redo_channel_by_tls());

  // A user's password is not for a channel that anybody can read.
  ASSERT_TRUE(client::UseAccess({.login = login}).ok());
  const auto plain = client::OpenChannel(AddressOf("writer"), "ipv4:" + AddressOf("writer"),
                                         absl::Now() + absl::Minutes(1));
  EXPECT_FALSE(plain.ok() && plain->has_value());
}

TEST_F(SecurityTest, NodesStopCleanly) {
  ASSERT_EQ(Sextant("cluster down").exit_code, 0);
  const auto state = cli::LoadState(dir_);
  for (const cli::NodeState& node : state->nodes) {
    std::ifstream log(cli::LogPath(dir_, node.name));
    EXPECT_THAT(std::string(std::istreambuf_iterator<char>(log), {}), HasSubstr("is stopping"))
        << node.name;
  }
}

TEST_F(SecurityTest, ARevokedUserIsOutAtOnce) {
  EXPECT_EQ(Sql("CREATE TABLE t(a)").exit_code, 0);
  const std::string login = AddUser("wri", "writer");
  ASSERT_TRUE(client::UseAccess({.login = login, .tls_ca = cli::AuthorityPath(dir_)}).ok());
  const auto session = client::Client({AddressOf("writer")}).NewSession();
  ASSERT_TRUE(session->Execute("INSERT INTO t VALUES(1)").ok());

  httplib::Client http("https://" + DoorOf("writer", "http"));
  http.set_ca_cert_path(cli::AuthorityPath(dir_));
  http.set_read_timeout(60);
  const std::string body =
      R"({"requests": [{"type": "execute", "stmt": {"sql": "SELECT 1"}}, {"type": "close"}]})";
  const auto ask = [&](const httplib::Headers& headers) {
    const httplib::Result result = http.Post("/v2/pipeline", headers, body, "application/json");
    return result ? result->status : 0;
  };
  const httplib::Headers token = {{"Authorization", "Bearer " + login.substr(login.find(':') + 1)}};
  EXPECT_EQ(ask(token), 200);
  EXPECT_EQ(ask({}), 401);

  mysql::MysqlClient mysql(DoorOf("writer", "mysql"));
  const std::string password = login.substr(login.find(':') + 1);
  ASSERT_EQ(mysql.LogIn({.user = "wri", .password = password, .has_tls = true}).text(), "");
  EXPECT_EQ(mysql.Query("BEGIN; ").text(), "");
  EXPECT_EQ(mysql.Query("INSERT INTO t VALUES(3)").text(), "");

  // The user holds the write lock, and would keep it for an hour.
  EXPECT_THAT(Sextant("session list").output, HasSubstr("idle in transaction"));
  EXPECT_EQ(Sextant("user list").exit_code, 0);
  EXPECT_EQ(Sextant("user remove nobody").exit_code, 1);
  EXPECT_EQ(Sextant("user remove wri").exit_code, 0);
  EXPECT_EQ(mysql.Query("COMMIT").error, 1045);
  const absl::Status refused = session->Execute("INSERT INTO t VALUES(2)").status();
  EXPECT_TRUE(absl::IsUnauthenticated(refused)) << refused;
  EXPECT_EQ(ask(token), 401);
  EXPECT_THAT(Sql("SELECT count(*) FROM t").output, HasSubstr("1"));
}

TEST_F(SecurityTest, AnOperatorEndsTheSessionThatHoldsTheWriteLock) {
  EXPECT_EQ(Sql("CREATE TABLE t(a)").exit_code, 0);
  const std::string login = AddUser("wri", "writer"), other = AddUser("oth", "writer");
  const std::string as_other = Text("SEXTANT_LOGIN=", other, " ");
  mysql::MysqlClient mysql(DoorOf("writer", "mysql"));
  const std::string password = login.substr(login.find(':') + 1);
  ASSERT_EQ(mysql.LogIn({.user = "wri", .password = password, .has_tls = true}).text(), "");
  const std::string id = *mysql.Query("SELECT CONNECTION_ID()").rows.at(0).at(0);
  EXPECT_EQ(mysql.Query("BEGIN").text(), "");
  EXPECT_EQ(mysql.Query("INSERT INTO t VALUES('private')").text(), "");

  const std::string listed = Sextant("session list --output json").output;
  EXPECT_THAT(listed, HasSubstr("\"id\": " + id));
  EXPECT_THAT(listed, HasSubstr("INSERT INTO t VALUES (?)"));
  EXPECT_THAT(Sextant("session list", as_other).output, ::testing::Not(HasSubstr(id)));
  EXPECT_EQ(Sextant("session kill " + id, as_other).exit_code, 1);
  const CommandResult blocked = Sextant("user renew oth");
  EXPECT_EQ(blocked.exit_code, 3) << "nothing was changed";
  EXPECT_THAT(blocked.errors, HasSubstr("sextant session kill " + id));
  EXPECT_EQ(Sextant("session kill " + id).exit_code, 0);
  EXPECT_EQ(mysql.Query("COMMIT").error, 1927);
  EXPECT_EQ(Sextant("session kill " + id).exit_code, 1);
  EXPECT_EQ(Sql("INSERT INTO t VALUES(1)", other).exit_code, 0);
  const CommandResult slow =
      Sql("PRAGMA max_execution_time = 20; "
          "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n");
  EXPECT_THAT(slow.errors, HasSubstr("its time limit"));
  EXPECT_EQ(slow.exit_code, 1) << "the cluster is available";

  EXPECT_EQ(Sextant("cluster kill reader-1").exit_code, 0);
  EXPECT_EQ(Sextant("session list").exit_code, 3) << "the sessions of one node are not known";
}

TEST_F(SecurityTest, NodesTakeNewCertificatesAndEachOthersPlaces) {
  EXPECT_EQ(Sql("CREATE TABLE t(a); INSERT INTO t VALUES(1)").exit_code, 0);
  const std::string at = AddressOf("reader-1"), before = SerialAt(at);
  EXPECT_NE(before, "");
  ASSERT_TRUE(auth::MakeCertificate(dir_ + "/tls", "reader-1", {at.substr(0, at.find(':'))}).ok());
  EXPECT_TRUE(Await([&] { return SerialAt(at) != before; }));
  EXPECT_EQ(Sextant("cluster kill writer").exit_code, 0);
  EXPECT_TRUE(Await([&] { return Sql("SELECT 1").exit_code == 0; }));
  const CommandResult written = Sql("INSERT INTO t VALUES(2); SELECT count(*) FROM t");
  EXPECT_EQ(written.exit_code, 0) << written.errors;
  EXPECT_THAT(written.output, HasSubstr("2"));
}

TEST_F(SecurityTest, AFailoverWorksAfterBadRenewalsAndARepeatedCommand) {
  EXPECT_EQ(Sql("CREATE TABLE t(a); INSERT INTO t VALUES(1)").exit_code, 0);
  const std::string tls = dir_ + "/tls", elsewhere = folder_.path() + "/elsewhere";
  const auto await_log = [&](const std::string& node, const std::string& line) {
    EXPECT_TRUE(Await([&] {
      return file::Read(cli::LogPath(dir_, node)).value_or("").find(line) != std::string::npos;
    })) << node
        << ": " << line;
  };
  // Each of the three renewals concerns two storage nodes, and a writer needs four.
  const CommandResult made =
      Sextant(Text("certificate make az1-a az1-b --folder ", elsewhere, " --host ",
                   HostOf(AddressOf("az1-a")), ",", HostOf(AddressOf("az1-b"))));
  EXPECT_THAT(made.errors, HasSubstr("created a new certificate authority"));
  for (const std::string node : {"az1-a", "az1-b"}) {
    std::filesystem::rename(Text(elsewhere, "/", node, ".pem"), cli::CertificatePath(dir_, node));
  }
  EXPECT_EQ(Sextant("certificate make az2-a az2-b --host 10.0.0.1 --folder " + tls).exit_code, 0);
  EXPECT_EQ(Sextant("certificate make az3-a az3-b --folder " + tls).errors, "");
  for (const char* node : {"az1-a", "az1-b"}) await_log(node, "does not accept the certificate");
  for (const char* node : {"az2-a", "az2-b"}) await_log(node, "is not valid for");
  for (const char* node : {"az3-a", "az3-b"}) await_log(node, "changed TLS files are now in use");

  EXPECT_EQ(Sextant("cluster kill writer").exit_code, 0);
  EXPECT_TRUE(Await([&] { return Sql("INSERT INTO t VALUES(2)").exit_code == 0; }));
  EXPECT_TRUE(Await([&] {
    return Sextant("cluster status").output.find("6 of 6 segments") != std::string::npos;
  }));
}

}  // namespace
}  // namespace sextant::testing
