// The server as PlanetScale's client sees it, on a volume in memory.
#include "frontend/planetscale/planetscale_handler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "absl/strings/escaping.h"
#include "common/auth/user_registry.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "frontend/http/hrana_handler.h"
#include "tests/support/frontend_testing.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::frontend {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;

constexpr char kExecute[] = "/psdb.v1alpha1.Database/Execute";

// As the client escapes a text.
std::string EscapedByClient(std::string_view text) {
  constexpr std::pair<char, std::string_view> kEscapes[] = {
      {'"', "\\\""},  {'\'', "''"},  {'\n', "\\n"}, {'\r', "\\r"},  {'\t', "\\t"},
      {'\\', "\\\\"}, {'\0', "\\0"}, {'\b', "\\b"}, {'\x1a', "\\Z"}};
  std::string literal = "'";
  for (const char c : text) {
    const auto* const found = std::find_if(std::begin(kEscapes), std::end(kEscapes),
                                           [c](const auto& escape) { return escape.first == c; });
    if (found == std::end(kEscapes)) {
      literal += c;
    } else {
      literal += found->second;
    }
  }
  return literal + "'";
}

class PlanetscaleHandlerTest : public FrontendTest {
 protected:
  PlanetscaleHandlerTest() {
    service_.sessions().SetAuthenticator(&users_);
    users_.SetUsers({});
    Open();
    Listen(HttpOptions{.handler = &handler_});
  }

  struct Reply {
    int status = 0;
    Json json;
  };
  Reply Post(const std::string& path, const std::string& body,
             const httplib::Headers& headers = {}) const {
    httplib::Client client("http://" + server_->address());
    client.set_read_timeout(kPatience);
    const httplib::Result result = client.Post(path, headers, body, "application/json");
    if (!result) return {0, Text("no answer: ", httplib::to_string(result.error()))};
    return {result->status, Json::parse(result->body, nullptr, false)};
  }

  // Statements one after the other, each with the session of the answer before.
  struct Client {
    const PlanetscaleHandlerTest& test;
    Json session = nullptr;

    Json Execute(const std::string& sql) {
      const Reply reply = test.Post(kExecute, Json{{"query", sql}, {"session", session}}.dump());
      EXPECT_EQ(reply.status, 200) << reply.json;
      session = reply.json["session"];
      return reply.json;
    }
    // Rows as "a|b;", or the error's message.
    std::string Run(const std::string& sql) {
      const Json json = Execute(sql);
      if (json.contains("error")) return json["error"]["message"];
      std::string text;
      for (const Json& row : json["result"].value("rows", Json::array())) {
        std::string values;
        absl::Base64Unescape(row["values"].get<std::string>(), &values);
        size_t at = 0;
        for (const Json& length : row["lengths"]) {
          const int size = std::stoi(length.get<std::string>());
          text += (size < 0 ? "NULL" : values.substr(at, size)) + "|";
          at += std::max(size, 0);
        }
        text.back() = ';';
      }
      return text;
    }
  };
  Client NewClient() const { return {*this}; }

  auth::UserRegistry users_{/*needs_login=*/false, [] { return Instant(); }};
  HranaHandler hrana_{&sessions_, &users_};
  PlanetscaleHandler handler_{&sessions_, &hrana_, &users_};
};

TEST_F(PlanetscaleHandlerTest, StatementsFollowMysqlsRules) {
  Client client = NewClient();
  client.Run("CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, a TEXT) ENGINE=InnoDB");
  const Json inserted = client.Execute("INSERT INTO t(a) VALUES ('O\\'Br'), (x'c3bc')")["result"];
  EXPECT_EQ(inserted["rowsAffected"], "2");
  EXPECT_EQ(inserted["insertId"], "1");
  EXPECT_EQ(client.Run("SELECT LAST_INSERT_ID(), ROW_COUNT()"), "1|2;") << "from call to call";
  EXPECT_EQ(client.Run("SELECT * FROM t"), "1|O'Br;2|ü;");
  EXPECT_EQ(client.Run("SHOW TABLES"), "t;");
  const Json error = client.Execute("INSERT INTO t VALUES (1, 'x')")["error"];
  EXPECT_EQ(error["code"], "ALREADY_EXISTS");
  EXPECT_THAT(error["message"], HasSubstr("(errno 1062) (sqlstate 23000)"));
  EXPECT_THAT(client.Run("SELECT 1; SELECT 2"), HasSubstr("(errno 1064)"));
  EXPECT_EQ(handler_.open_dialogues(), 0u);
  EXPECT_LE(executor_->open_sessions(), 1u);
}

TEST_F(PlanetscaleHandlerTest, ATransactionGoesOnBySession) {
  Client client = NewClient(), other = NewClient();
  client.Run("CREATE TABLE t (a)");
  EXPECT_EQ(client.Run("BEGIN"), "");
  const Json session = client.session;
  EXPECT_EQ(client.Run("INSERT INTO t VALUES (1)"), "");
  EXPECT_EQ(other.Run("SELECT count(*) FROM t"), "0;");
  EXPECT_EQ(client.Run("SELECT count(*) FROM t"), "1;");
  EXPECT_THAT(client.Run("SELECT b FROM t"), HasSubstr("errno 1054"));
  EXPECT_EQ(client.Run("COMMIT"), "");
  EXPECT_EQ(other.Run("SELECT count(*) FROM t"), "1;");
  EXPECT_EQ(handler_.open_dialogues(), 0u);
  // As if the answer had not come.
  client.session = session;
  EXPECT_THAT(client.Run("COMMIT"),
              HasSubstr("check whether it was already committed (errno 1180)"));
  client.session = session;
  for (int i = 0; i < 2; ++i) {
    EXPECT_THAT(client.Run("INSERT INTO t VALUES (2)"), HasSubstr("errno 1213")) << i;
  }
  EXPECT_EQ(client.Run("ROLLBACK"), "");
  EXPECT_EQ(client.Run("SELECT count(*) FROM t"), "1;");
}

TEST_F(PlanetscaleHandlerTest, SettingsStay) {
  Client client = NewClient(), other = NewClient();
  client.Run("CREATE TABLE t (a)");
  EXPECT_EQ(client.Run("SET autocommit = 0"), "");
  EXPECT_EQ(client.Run("INSERT INTO t VALUES (1)"), "");
  EXPECT_EQ(other.Run("SELECT count(*) FROM t"), "0;");
  EXPECT_EQ(client.Run("ROLLBACK"), "");
  EXPECT_EQ(client.Run("SELECT count(*), @@autocommit FROM t"), "0|0;");
  EXPECT_EQ(client.Run("SET autocommit = 1"), "");
  EXPECT_EQ(client.Run("CREATE TEMPORARY TABLE own (a)"), "");
  EXPECT_EQ(client.Run("SELECT count(*) FROM own"), "0;");
  EXPECT_THAT(other.Run("SELECT count(*) FROM own"), HasSubstr("errno 1146"));
}

// Programs await several statements of a transaction together.
TEST_F(PlanetscaleHandlerTest, StatementsAtTheSameTimeTakeTurns) {
  Client client = NewClient();
  client.Run("CREATE TABLE t (a)");
  client.Run("BEGIN");
  std::vector<std::thread> threads;
  for (int i = 0; i < 8; ++i) {
    threads.emplace_back(
        [client]() mutable { EXPECT_EQ(client.Run("INSERT INTO t SELECT count(*) FROM t"), ""); });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(client.Run("COMMIT"), "");
  EXPECT_EQ(client.Run("SELECT count(DISTINCT a) FROM t"), "8;");
}

TEST_F(PlanetscaleHandlerTest, AFailoverInATransactionIsSaidUntilRollback) {
  Client client = NewClient(), idle = NewClient();
  client.Run("CREATE TABLE t (a)");
  idle.Run("SELECT 1");
  client.Run("BEGIN");
  client.Run("INSERT INTO t VALUES (1)");
  Close();
  Open();
  for (int i = 0; i < 3; ++i) {
    const std::string error = client.Run("INSERT INTO t VALUES (2)");
    EXPECT_THAT(error, HasSubstr("another node is the writer now; run ROLLBACK")) << i;
    EXPECT_THAT(error, HasSubstr("(errno 1213) (sqlstate 40001)"));
  }
  EXPECT_EQ(idle.Run("SELECT count(*) FROM t"), "0;") << "who had nothing open goes on";
  EXPECT_EQ(client.Run("ROLLBACK"), "");
  EXPECT_EQ(client.Run("INSERT INTO t VALUES (3)"), "");
  client.Run("BEGIN");
  Close();
  EXPECT_THAT(client.Run("COMMIT"), HasSubstr("nothing was committed"));
  EXPECT_THAT(client.Run("SELECT 1"), HasSubstr("nothing was done: connect again (errno 1053)"));
  Open();
  EXPECT_EQ(client.Run("SELECT a FROM t"), "3;");
}

TEST_F(PlanetscaleHandlerTest, IdleTransactionsEnd) {
  OpenDialogues book(absl::Seconds(10));
  const auto dialogue =
      std::make_shared<Dialogue>(&sessions_, "test", auth::Login{}, mysql::Session());
  std::vector<bool> found;
  const auto note = [&](const std::shared_ptr<Dialogue>& taken) {
    found.push_back(taken != nullptr);
  };
  EXPECT_EQ(book.Put("a", dialogue), nullptr);
  book.EndIdle(run::Now() + absl::Seconds(9));
  EXPECT_TRUE(book.Take("a", note));
  book.EndIdle(run::Now() + absl::Seconds(11));
  for (int i = 0; i < 32; ++i) EXPECT_TRUE(book.Take("a", note));
  EXPECT_FALSE(book.Take("a", note)) << "too many wait";
  EXPECT_EQ(found.size(), 1u);
  book.Put("a", dialogue)();
  book.Put("a", nullptr)();
  ASSERT_EQ(found.size(), 33u);
  EXPECT_TRUE(found[1]);
  EXPECT_FALSE(found[2]) << "it ended meanwhile";
  book.Put("a", dialogue);
  book.EndIdle(run::Now() + absl::Seconds(11));
  EXPECT_EQ(book.size(), 0u);
}

TEST_F(PlanetscaleHandlerTest, RandomTextsArriveAsTyped) {
  Client client = NewClient();
  client.Run("CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT)");
  const std::string_view kParts[] = {"\\",   "'",    "\"",  std::string_view("\0", 1),
                                     "`",    "--",   " ",   "#",
                                     "/*",   "*/",   "\n",  "%",
                                     "_",    ";",    "?",   "é",
                                     "𝄞",    "a",    "0",   ":a",
                                     "$b",   "@c",   "[",   "\b",
                                     "\t",   "\x1a", "\r",  "x'",
                                     "\\\\", "//",   "/*!", "\\'"};
  Prng prng(24);
  for (int i = 0; i < 300; ++i) {
    std::string text;
    for (uint64_t parts = prng.Below(9); parts > 0; --parts) {
      text += kParts[prng.Below(std::size(kParts))];
    }
    const std::string literal = EscapedByClient(text);
    ASSERT_EQ(client.Run(Text("REPLACE INTO t VALUES (1, ", literal, ")")), "") << literal;
    ASSERT_EQ(client.Run(Text("SELECT a, ", literal, ", 'end' FROM t WHERE a = ", literal)),
              Text(text, "|", text, "|end;"));
  }
}

TEST_F(PlanetscaleHandlerTest, UsersLogInAndAreOutWhenRevoked) {
  const std::string secret = auth::NewSecret();
  const auto set_role = [&](auth::Role role) {
    users_.SetUsers({{"ann", role, auth::HashSecret(secret)}});
  };
  const auto login = [](const std::string& user, const std::string& password) {
    return httplib::Headers{httplib::make_basic_authentication_header(user, password)};
  };
  set_role(auth::Role::kReader);
  const std::string read = R"({"query":"SELECT 1","session":null})";
  EXPECT_EQ(Post(kExecute, read, login("ann", secret)).status, 200);
  EXPECT_EQ(Post(kExecute, read).json["error"]["code"], "UNAUTHENTICATED");
  EXPECT_EQ(Post(kExecute, read, login("ann", "wrong")).status, 401);
  EXPECT_EQ(Post(kExecute, read, login("bob", secret)).status, 401);
  EXPECT_EQ(Post("/psdb.v1alpha1.Database/CreateSession", "{}").status, 401);
  const Reply refused =
      Post(kExecute, R"({"query":"CREATE TABLE t AS SELECT 1"})", login("ann", secret));
  EXPECT_EQ(refused.json["error"]["code"], "PERMISSION_DENIED");
  set_role(auth::Role::kWriter);
  const Json begun = Post(kExecute, R"({"query":"BEGIN"})", login("ann", secret)).json["session"];
  const std::string goes_on = Json{{"query", "SELECT 1"}, {"session", begun}}.dump();
  EXPECT_FALSE(Post(kExecute, goes_on, login("ann", secret)).json.contains("error"));
  set_role(auth::Role::kAdmin);
  service_.EndRevoked();
  EXPECT_THAT(Post(kExecute, goes_on, login("ann", secret)).json["error"]["message"],
              HasSubstr("another role or password now"));
  users_.SetUsers({{"bob", auth::Role::kAdmin, auth::HashSecret(secret)}});
  EXPECT_EQ(Post(kExecute, goes_on, login("ann", secret)).status, 401);
  EXPECT_THAT(Post(kExecute, goes_on, login("bob", secret)).json["error"]["message"],
              HasSubstr("the transaction is gone"))
      << "it is another user's";
}

TEST_F(PlanetscaleHandlerTest, PathsAndBadRequests) {
  const Reply created = Post("/psdb.v1alpha1.Database/CreateSession", "{}");
  Client client = NewClient();
  client.session = created.json["session"];
  EXPECT_EQ(client.Run("SELECT 1"), "1;");
  EXPECT_EQ(Post("/v2/pipeline", R"({"requests":[]})").status, 200) << "libSQL's is there, too";
  EXPECT_EQ(Post("/psdb.v1alpha1.Database/Drop", "{}").status, 404);
  EXPECT_EQ(Post(kExecute, "{").json["error"]["code"], "INVALID_ARGUMENT");
  const Reply page = Post(kExecute, R"({"query":"SELECT 1"})", {{"Origin", "http://example.org"}});
  EXPECT_EQ(page.status, 403) << "any web page could read the database";
  Listen(HttpOptions{.handler = &handler_, .limits = {.max_body_bytes = 100}});
  const Reply large = Post(kExecute, std::string(101, ' '));
  EXPECT_EQ(large.status, 413);
  EXPECT_THAT(large.json["error"]["message"], HasSubstr("limited to 100 bytes"));
}

TEST_F(PlanetscaleHandlerTest, AClientThatLeavesEndsItsTransaction) {
  Client client = NewClient();
  client.Run("CREATE TABLE t (a)");
  client.Run("BEGIN");
  client.Run("INSERT INTO t VALUES (1)");
  const std::string forever =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
  httplib::Client leaver("http://" + server_->address());
  leaver.set_read_timeout(std::chrono::milliseconds(100));
  EXPECT_FALSE(leaver.Post(kExecute, Json{{"query", forever}, {"session", client.session}}.dump(),
                           "application/json"));
  leaver.stop();
  EXPECT_TRUE(sql::Eventually([this] { return executor_->open_sessions() == 0; }));
  EXPECT_THAT(client.Run("COMMIT"), HasSubstr("errno 1180"));
  EXPECT_EQ(client.Run("SELECT count(*) FROM t"), "0;");
}

}  // namespace
}  // namespace sextant::frontend
