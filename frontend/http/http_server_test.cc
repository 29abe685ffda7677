// The server as a client of any language sees it, on a volume in memory.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "common/base/text.h"
#include "frontend/http/hrana_handler.h"
#include "tests/support/frontend_testing.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::frontend {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;

class HttpServerTest : public FrontendTest {
 protected:
  HttpServerTest() { Listen({}); }
  void Listen(HttpLimits limits) {
    FrontendTest::Listen(HttpOptions{.handler = &handler_, .limits = limits});
    const std::string& at = server_->address();
    port_ = std::stoi(at.substr(at.rfind(':') + 1));
    client_ = std::make_unique<httplib::Client>("127.0.0.1", port_);
    client_->set_keep_alive(true);
    client_->set_read_timeout(kPatience);
  }

  struct Reply {
    int status = 0;
    Json json;
  };
  Reply Post(const std::string& path, const std::string& body,
             const httplib::Headers& headers = {}) {
    const httplib::Result result = client_->Post(path, headers, body, "application/json");
    if (!result) return {0, Text("no answer: ", httplib::to_string(result.error()))};
    return {result->status, Json::parse(result->body, nullptr, false)};
  }
  // One statement; on a new stream, which is closed again, or on that of a baton.
  static std::string Ask(const std::string& sql, const Json& baton = nullptr, bool closes = true) {
    Json body = {{"baton", baton}, {"requests", {{{"type", "execute"}, {"stmt", {{"sql", sql}}}}}}};
    if (closes) body["requests"].push_back({{"type", "close"}});
    return body.dump();
  }
  Reply Run(const std::string& sql, const Json& baton = nullptr, bool closes = true) {
    return Post("/v2/pipeline", Ask(sql, baton, closes));
  }
  static std::string FirstValue(const Reply& reply) {
    const Json& result = reply.json["results"][0];
    return result["type"] == "ok" ? result["response"]["result"]["rows"][0][0]["value"].dump()
                                  : result.dump();
  }
  // What comes back on a connection of its own for these bytes, until the server closes it.
  std::string Raw(const std::string& bytes) { return ReadToEnd(Connect(bytes)); }
  int Connect(const std::string& bytes) {
    const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in at{.sin_family = AF_INET, .sin_port = htons(port_)};
    ::inet_pton(AF_INET, "127.0.0.1", &at.sin_addr);
    EXPECT_EQ(::connect(fd, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
    EXPECT_EQ(::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL), ssize_t(bytes.size()));
    return fd;
  }
  static std::string ReadToEnd(int fd) {
    std::string answer;
    char part[4096];
    for (ssize_t size; (size = ::recv(fd, part, sizeof part, 0)) > 0;) answer.append(part, size);
    ::close(fd);
    return answer;
  }

  // A cursor of which only the first line has been read.
  struct OpenCursor {
    int fd = -1;
    Json baton;
  };
  OpenCursor StartCursor(const std::vector<std::string>& statements, const Json& baton) {
    Json steps = Json::array();
    for (const std::string& sql : statements) steps.push_back({{"stmt", {{"sql", sql}}}});
    const std::string body = Json{{"baton", baton}, {"batch", {{"steps", steps}}}}.dump();
    const int fd = Connect(
        Text("POST /v3/cursor HTTP/1.0\r\nContent-Length: ", body.size(), "\r\n\r\n", body));
    std::string head;
    for (char c = 0; !head.ends_with("}\n") && ::recv(fd, &c, 1, 0) == 1;) head += c;
    return {fd, Json::parse(head.substr(head.find('{')))["baton"]};
  }
  // The baton of a transaction that has inserted one row into a new table t.
  Json BeginWriting() {
    Run("CREATE TABLE t(a)");
    const Json begun = Run("BEGIN", nullptr, /*closes=*/false).json["baton"];
    return Run("INSERT INTO t VALUES(0)", begun, /*closes=*/false).json["baton"];
  }
  // Rows of 100 kB each, far more than sockets hold. `limit` -1: without end.
  static std::string LargeRows(int limit) {
    return Text("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT ", limit,
                ") SELECT zeroblob(100000) FROM n");
  }

  HranaHandler handler_{&sessions_};
  std::unique_ptr<httplib::Client> client_;
  int port_ = 0;
};

TEST_F(HttpServerTest, VersionsAndHealth) {
  EXPECT_EQ(client_->Get("/v2")->status, 200);
  EXPECT_EQ(client_->Get("/v3?x=1")->status, 200);
  EXPECT_EQ(client_->Get("/v3-protobuf")->status, 404) << "clients go on with JSON then";
  EXPECT_EQ(client_->Get("/health")->status, 503);
  const Reply refused = Run("SELECT 1");
  EXPECT_EQ(refused.status, 503);
  EXPECT_EQ(refused.json["code"], "SQLITE_BUSY") << "it may serve soon";
  Open();
  EXPECT_EQ(client_->Get("/health")->status, 200);
  EXPECT_EQ(client_->Get("/v2/pipeline")->status, 405);
}

TEST_F(HttpServerTest, AStreamLivesByItsBatons) {
  Open();
  EXPECT_TRUE(Run("CREATE TABLE t(a)").json["baton"].is_null()) << "it was closed";
  const Json first = Run("BEGIN", nullptr, /*closes=*/false).json["baton"];
  const Json second = Run("INSERT INTO t VALUES(1)", first, /*closes=*/false).json["baton"];
  EXPECT_NE(first, second);
  const Reply reused = Run("SELECT 1", first);
  EXPECT_EQ(reused.status, 400);
  EXPECT_EQ(reused.json["code"], "STREAM_EXPIRED");
  EXPECT_EQ(FirstValue(Run("SELECT count(*) FROM t")), "\"0\"") << "not committed";
  EXPECT_EQ(Run("COMMIT", second).json["results"][0]["type"], "ok");
  EXPECT_EQ(FirstValue(Run("SELECT count(*) FROM t")), "\"1\"");
  EXPECT_EQ(handler_.idle_streams(), 0u);
}

TEST_F(HttpServerTest, AStreamEndsWithItsNodesRole) {
  Open();
  Run("CREATE TABLE t(a)");
  const Json baton = Run("BEGIN; ", nullptr, /*closes=*/false).json["baton"];
  const Json written = Run("INSERT INTO t VALUES(1)", baton, /*closes=*/false).json["baton"];
  Close();
  Open();
  const Reply commit = Run("COMMIT", written);
  EXPECT_EQ(commit.status, 400);
  EXPECT_EQ(commit.json["code"], "STREAM_EXPIRED");
  EXPECT_THAT(commit.json["message"], HasSubstr("another node is the writer now"));
  EXPECT_EQ(FirstValue(Run("SELECT count(*) FROM t")), "\"0\"");
}

TEST_F(HttpServerTest, IdleStreamsEnd) {
  Open();
  IdleStreams streams(absl::Seconds(10));
  auto stream = std::make_unique<OpenStream>();
  stream->session = sessions_.Open({});
  ASSERT_TRUE(stream->session->Connect().ok());
  streams.Put("a", std::move(stream));
  EXPECT_EQ(executor_->open_sessions(), 1u);
  streams.Expire(run::Now() + absl::Seconds(9));
  EXPECT_EQ(streams.size(), 1u);
  streams.Expire(run::Now() + absl::Seconds(11));
  EXPECT_EQ(streams.size(), 0u);
  EXPECT_EQ(executor_->open_sessions(), 0u);
  EXPECT_FALSE(streams.Take("a").has_value());
}

TEST_F(HttpServerTest, ACursorStreamsManyRows) {
  Open();
  const std::string count =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 50000) SELECT i, "
      "hex(zeroblob(200)) FROM n";
  const Json body = {{"batch", {{"steps", {{{"stmt", {{"sql", count}}}}}}}}};
  const auto result = client_->Post("/v3/cursor", body.dump(), "application/json");
  ASSERT_TRUE(result);
  std::istringstream lines(result->body);
  std::string line, last;
  int rows = -3;  // the head, step_begin, step_end
  for (; std::getline(lines, line); last = line) ++rows;
  EXPECT_EQ(rows, 50'000);
  EXPECT_EQ(Json::parse(last)["type"], "step_end");
  const Json baton = Json::parse(result->body.substr(0, result->body.find('\n')))["baton"];
  EXPECT_EQ(FirstValue(Run("SELECT 1", baton)), "\"1\"") << "the stream goes on";
  const Reply whole = Run(count);
  EXPECT_EQ(whole.json["results"][0]["error"]["code"], "SQLITE_TOOBIG");
}

TEST_F(HttpServerTest, ADroppedCursorEndsItsQueryAndNotItsTransaction) {
  Open();
  const OpenCursor cursor = StartCursor({LargeRows(-1), LargeRows(-1)}, BeginWriting());
  ::close(cursor.fd);
  EXPECT_EQ(Run("COMMIT", cursor.baton).json["results"][0]["type"], "ok");
  EXPECT_EQ(FirstValue(Run("SELECT count(*) FROM t")), "\"1\"");
}

TEST_F(HttpServerTest, AWriteWhoseRowsAreDroppedTakesEffect) {
  Open();
  const OpenCursor cursor = StartCursor(
      {Text("INSERT INTO t SELECT 1 FROM (", LargeRows(200), ") RETURNING zeroblob(100000)")},
      BeginWriting());
  ::close(cursor.fd);
  EXPECT_EQ(Run("COMMIT", cursor.baton).json["results"][0]["type"], "ok");
  EXPECT_EQ(FirstValue(Run("SELECT count(*) FROM t")), "\"201\"");
}

TEST_F(HttpServerTest, AStreamEndsIfADroppedCursorLeavesOutAWrite) {
  Open();
  const OpenCursor cursor = StartCursor({LargeRows(-1), "INSERT INTO t VALUES(1)"}, BeginWriting());
  ::close(cursor.fd);
  EXPECT_EQ(Run("COMMIT", cursor.baton).json["code"], "STREAM_EXPIRED");
  EXPECT_EQ(FirstValue(Run("SELECT count(*) FROM t")), "\"0\"");
}

TEST_F(HttpServerTest, RowsAreKeptForAClientThatSendsItsNextRequestFirst) {
  Open();
  const OpenCursor cursor = StartCursor({LargeRows(200)}, BeginWriting());
  EXPECT_EQ(Run("COMMIT", cursor.baton).json["results"][0]["type"], "ok");
  const std::string lines = ReadToEnd(cursor.fd);
  EXPECT_EQ(std::ranges::count(lines, '\n'), 202);
  EXPECT_THAT(lines.substr(lines.rfind("\n{")), HasSubstr("step_end"));
  EXPECT_EQ(Run("SELECT 1", cursor.baton).json["code"], "STREAM_EXPIRED") << "it was used";
}

TEST_F(HttpServerTest, TheRowsThatAreKeptHaveALimit) {
  Open();
  const OpenCursor cursor = StartCursor({LargeRows(-1)}, BeginWriting());
  EXPECT_EQ(Run("COMMIT", cursor.baton).json["results"][0]["type"], "ok");
  const std::string lines = ReadToEnd(cursor.fd);
  EXPECT_THAT(lines.substr(lines.rfind("\n{")), HasSubstr("read all rows first"));
}

TEST_F(HttpServerTest, HeadIsAnsweredWithoutABody) {
  Open();
  const std::string answers =
      Raw("HEAD /health HTTP/1.1\r\n\r\nHEAD /none HTTP/1.1\r\n\r\n"
          "GET /health HTTP/1.1\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(answers, ::testing::StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(answers, HasSubstr("\r\n\r\nHTTP/1.1 404"));
  EXPECT_THAT(answers, HasSubstr("\r\n\r\nHTTP/1.1 200"));
  EXPECT_THAT(answers, ::testing::EndsWith("}"));
}

TEST_F(HttpServerTest, BadRequestsGetTheReason) {
  Open();
  EXPECT_EQ(Post("/v2/pipeline", "{").status, 400);
  EXPECT_THAT(Post("/v2/pipeline", "{").json["message"], HasSubstr("not JSON"));
  EXPECT_THAT(Post("/", "{}").json["message"], HasSubstr("POST /v2/pipeline"));
  const Reply page = Post("/v2/pipeline", Ask("SELECT 1"), {{"Origin", "http://example.org"}});
  EXPECT_EQ(page.status, 403) << "any web page could read the database";
  EXPECT_THAT(Raw("nonsense\r\n\r\n"), HasSubstr("400 Bad Request"));
  EXPECT_THAT(Raw(Text("GET /", std::string(20'000, 'a'), " HTTP/1.1\r\n\r\n")), HasSubstr("431"));
  Listen({.max_body_bytes = 100});
  EXPECT_THAT(Raw("POST /v2/pipeline HTTP/1.1\r\nContent-Length: 101\r\n\r\n"), HasSubstr("413"));
}

TEST_F(HttpServerTest, SlowAndSilentClientsAreLetGo) {
  Open();
  using std::chrono::milliseconds;
  Listen({.idle = milliseconds(50), .body = milliseconds(50)});
  EXPECT_EQ(Raw(""), "");
  EXPECT_EQ(Raw("POST /v2/pip"), "");
  EXPECT_EQ(Raw("POST /v2/pipeline HTTP/1.1\r\nContent-Length: 100\r\n\r\n{"), "");
  Listen({.max_connections = 1});
  EXPECT_EQ(client_->Get("/v2")->status, 200);
  const std::string refusal = Raw("GET /v2 HTTP/1.1\r\n\r\n");
  EXPECT_THAT(refusal, HasSubstr("too many connections"));
  EXPECT_THAT(refusal, HasSubstr(R"("code":"SQLITE_BUSY")"));
}

TEST_F(HttpServerTest, AClientThatLeavesStopsItsStatement) {
  Open();
  const std::string forever =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n) SELECT max(i) FROM n";
  const std::string body = Ask(forever);
  // With TLS, the last bytes are close_notify, which the server does not read meanwhile.
  for (const std::string_view last_bytes : {"", "unread"}) {
    const int fd = Connect(
        Text("POST /v2/pipeline HTTP/1.1\r\nContent-Length: ", body.size(), "\r\n\r\n", body));
    EXPECT_TRUE(sql::Eventually([this] { return executor_->open_sessions() == 1; }));
    ::send(fd, last_bytes.data(), last_bytes.size(), MSG_NOSIGNAL);
    ::close(fd);
    EXPECT_TRUE(sql::Eventually([this] { return executor_->open_sessions() == 0; })) << last_bytes;
  }
}

}  // namespace
}  // namespace sextant::frontend
