// Who comes in by MySQL's protocol, what they may do, and that they are out when they are revoked.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/auth/certificate.h"
#include "common/auth/user_registry.h"
#include "common/rpc/tls_context.h"
#include "frontend/mysql/mysql_server.h"
#include "tests/support/frontend_testing.h"
#include "tests/support/mysql_client.h"
#include "tests/support/temporary_folder.h"

namespace sextant::frontend {
namespace {

using mysql::LoginOptions;
using mysql::MysqlClient;
using mysql::Reply;
using ::testing::HasSubstr;

class MysqlLoginTest : public FrontendTest {
 protected:
  MysqlLoginTest() {
    service_.sessions().SetAuthenticator(&book_);
    Open();
    SetUsers({{"ann", auth::Role::kWriter}, {"rea", auth::Role::kReader}});
    Listen(/*tls=*/nullptr);
  }
  void Listen(std::shared_ptr<rpc::TlsContext> tls) {
    FrontendTest::Listen(
        MysqlOptions{.sessions = &sessions_, .authenticator = &book_, .tls = std::move(tls)});
  }
  void SetUsers(const std::vector<std::pair<std::string, auth::Role>>& users) {
    std::vector<auth::User> all;
    for (const auto& [name, role] : users) all.push_back({name, role, auth::HashSecret(secret_)});
    book_.SetUsers(all);
  }
  std::unique_ptr<MysqlClient> NewClient() const {
    return std::make_unique<MysqlClient>(server_->address());
  }
  Reply Try(const LoginOptions& login) const { return NewClient()->LogIn(login); }

  const std::string secret_ = auth::NewSecret();
  auth::UserRegistry book_{/*needs_login=*/false, [] { return Instant(); }};
};

TEST_F(MysqlLoginTest, TakesBothMethodsAndOnlyTheRightPassword) {
  for (const bool has_sha2 : {false, true}) {
    EXPECT_EQ(Try({.user = "Ann", .password = secret_, .has_sha2 = has_sha2}).text(), "");
    for (const std::string& password : {std::string("wrong"), std::string()}) {
      EXPECT_EQ(Try({.password = password, .has_sha2 = has_sha2}).error, 1045);
    }
    const Reply stranger = Try({.user = "bob", .password = secret_, .has_sha2 = has_sha2});
    EXPECT_EQ(stranger.error, 1045);
    EXPECT_EQ(stranger.state, "28000");
    EXPECT_THAT(stranger.message, HasSubstr("Access denied: user 'bob'"));
  }
  EXPECT_EQ(Try({.password = secret_, .database = "main"}).text(), "");
  EXPECT_EQ(Try({.password = secret_, .database = "shop"}).error, 1049);
}

TEST_F(MysqlLoginTest, AChangeOfUserLeavesNothingOfTheSession) {
  const auto client = NewClient();
  client->LogIn({.user = "ann", .password = secret_});
  const std::string id = client->Query("SELECT CONNECTION_ID()").text();
  for (const char* sql :
       {"CREATE TABLE t(a)", "SET @a = 'x'", "BEGIN", "INSERT INTO t VALUES(1)"}) {
    EXPECT_EQ(client->Query(sql).text(), "");
  }
  EXPECT_EQ(client->ChangeUser({.user = "rea", .password = secret_}).text(), "");
  EXPECT_EQ(client->Query("SELECT USER(), @a, count(*) FROM t").text(), "rea@%|NULL|0;");
  EXPECT_EQ(client->Query("SELECT CONNECTION_ID()").text(), id);
  EXPECT_THAT(client->Query("SHOW PROCESSLIST").text(), HasSubstr("|rea|"));
  EXPECT_EQ(client->Query("INSERT INTO t VALUES(1)").error, 1142);
  EXPECT_EQ(client->ChangeUser({.user = "ann", .password = "wrong"}).error, 1045);
  EXPECT_TRUE(client->IsClosed());
}

TEST_F(MysqlLoginTest, ARoleIsWhatItIsAtEveryDoor) {
  const auto writer = NewClient(), reader = NewClient();
  writer->LogIn({.user = "ann", .password = secret_});
  reader->LogIn({.user = "rea", .password = secret_});
  EXPECT_EQ(writer->Query("CREATE TABLE t(a)").text(), "");
  EXPECT_EQ(reader->Query("START TRANSACTION").text(), "");
  EXPECT_EQ(reader->Query("SELECT count(*) FROM t").text(), "0;");
  const Reply refused = reader->Query("INSERT INTO t VALUES(1)");
  EXPECT_EQ(refused.error, 1142);
  EXPECT_THAT(refused.message, HasSubstr("may not write"));
  EXPECT_EQ(writer->Query("SELECT count(*) FROM t").text(), "0;");
}

TEST_F(MysqlLoginTest, WhoIsRevokedIsOut) {
  const auto idle = NewClient(), writing = NewClient(), other = NewClient();
  idle->LogIn({.user = "ann", .password = secret_});
  writing->LogIn({.user = "ann", .password = secret_});
  other->LogIn({.user = "rea", .password = secret_});
  writing->Query("CREATE TABLE t(a)");
  writing->Query("BEGIN");
  EXPECT_EQ(writing->Query("INSERT INTO t VALUES(1)").text(), "");

  SetUsers({{"rea", auth::Role::kReader}});
  service_.EndRevoked();
  EXPECT_THAT(idle->ReadReply(false).text(), HasSubstr("1045 Access denied: the user ann was"));
  EXPECT_TRUE(idle->IsClosed());
  EXPECT_EQ(writing->Query("COMMIT").error, 1045);
  EXPECT_TRUE(writing->IsClosed());
  EXPECT_EQ(other->Query("SELECT count(*) FROM t").text(), "0;") << "and who is not stays";
}

TEST_F(MysqlLoginTest, WithTlsThereIsNothingElse) {
  const testing::TemporaryFolder folder;
  ASSERT_TRUE(auth::MakeAuthority(folder.path()).ok());
  ASSERT_TRUE(auth::MakeCertificate(folder.path(), "writer", {"127.0.0.1"}).ok());
  const std::string file = folder.path() + "/writer.pem";
  const auto tls =
      rpc::TlsContext::Make({.cert = file, .key = file, .ca = folder.path() + "/ca.pem"});
  ASSERT_TRUE(tls.ok()) << tls.status();
  Listen(*tls);
  const auto client = NewClient();
  EXPECT_EQ(client->LogIn({.password = secret_, .has_sha2 = true, .has_tls = true}).text(), "");
  EXPECT_EQ(client->Query("SELECT hex(zeroblob(100000))").rows[0][0]->size(), 200'000u);
  EXPECT_EQ(Try({.password = "wrong", .has_tls = true}).error, 1045);
  EXPECT_EQ(Try({.password = secret_}).error, 3159);
  // Who only says that it has TLS is not let in either.
  EXPECT_EQ(Try({.password = secret_, .capabilities = 1 << 11}).error, 3159);
}

}  // namespace
}  // namespace sextant::frontend
