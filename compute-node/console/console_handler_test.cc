// The console's routes as a browser sees them: who may look, who may change something, and what
// other web pages get.
#include "compute-node/console/console_handler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <nlohmann/json.hpp>

#include "common/auth/user_registry.h"
#include "common/base/text.h"
#include "compute-node/console/page_files.h"

namespace sextant::frontend {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;
using ::testing::Not;

class FakeNode final : public ConsoleNode {
 public:
  void Look(uint64_t since_ms, std::string authorization,
            std::function<void(std::string)> done) override {
    done(Text(R"({"since":)", since_ms, R"(,"has_login":)", authorization.empty() ? 0 : 1, "}"));
  }
  void Promote(std::string node, std::string,
               std::function<void(absl::StatusOr<std::string>)> done) override {
    if (node != "reader-1") return done(absl::NotFoundError("there is no such node"));
    promoted_ = node;
    done("");
  }
  const std::string& promoted() const { return promoted_; }

 private:
  std::string promoted_;
};

class NothingElse final : public HttpHandler {
 public:
  void Handle(HttpRequest, std::shared_ptr<HttpAnswer> answer) override {
    answer->Send(404, R"({"message":"another door's"})");
  }
};

class ConsoleHandlerTest : public ::testing::Test {
 protected:
  ConsoleHandlerTest() {
    auto server = StartHttpServer("127.0.0.1:0", {&handler_});
    EXPECT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    client_ = std::make_unique<httplib::Client>(Text("http://", server_->address()));
    client_->set_read_timeout(60);
    SetUsers({});
  }
  void SetUsers(const std::vector<auth::User>& users) { users_.SetUsers(users); }
  static auth::User Named(const char* name, auth::Role role) {
    return {.name = name, .role = role, .secret = auth::HashSecret(Text(name, "'s secret"))};
  }
  static httplib::Headers LoginOf(const std::string& name) {
    return {{"Authorization", Text("Bearer ", name, "'s secret")}};
  }
  static httplib::Headers With(httplib::Headers headers, const char* name,
                               const std::string& value) {
    headers.emplace(name, value);
    return headers;
  }
  Json Access(const httplib::Headers& headers = {}) {
    const auto answer = client_->Get("/console/access", headers);
    return answer && answer->status == 200 ? Json::parse(answer->body) : Json();
  }
  int Status(const httplib::Headers& headers = {}) {
    const auto answer = client_->Get("/console/status", headers);
    return answer ? answer->status : 0;
  }
  int Promote(const std::string& node, const httplib::Headers& headers) {
    const auto answer = client_->Post("/console/promote", headers, Json({{"node", node}}).dump(),
                                      "application/json");
    return answer ? answer->status : 0;
  }

  auth::UserRegistry users_{/*needs_login=*/false, [] { return Instant(); }};
  FakeNode node_;
  NothingElse others_;
  ConsoleHandler handler_{
      &node_, &others_, &users_, {.node = "writer", .hosts = [] {
                                    return std::vector<std::string>{"db.example.com"};
                                  }}};
  std::unique_ptr<Server> server_;
  std::unique_ptr<httplib::Client> client_;
};

TEST_F(ConsoleHandlerTest, GivesThePageAndItsFiles) {
  for (const char* path : {"/", "/console", "/console/"}) {
    const auto page = client_->Get(path);
    ASSERT_TRUE(page) << path;
    EXPECT_EQ(page->status, 200);
    EXPECT_EQ(page->get_header_value("Content-Type"), "text/html; charset=utf-8");
    EXPECT_THAT(page->get_header_value("Content-Security-Policy"),
                HasSubstr("default-src 'none'; script-src 'self'"));
    EXPECT_THAT(page->get_header_value("Content-Security-Policy"),
                HasSubstr("connect-src 'self' http://127.0.0.1:* http://db.example.com:*;"));
    EXPECT_FALSE(page->has_header("Access-Control-Allow-Origin"));
    EXPECT_THAT(page->body, HasSubstr("/console/main.js"));
  }
  EXPECT_EQ(client_->Get("/console/main.js")->get_header_value("Content-Type"),
            "text/javascript; charset=utf-8");
  EXPECT_EQ(client_->Get("/console/../main.cc")->status, 404);
  EXPECT_EQ(client_->Post("/console", "{}", "application/json")->status, 405);
  EXPECT_EQ(client_->Post("/", "{}", "application/json")->status, 404) << "another door's";
  EXPECT_EQ(client_->Get("/v2")->status, 404) << "likewise";
}

TEST_F(ConsoleHandlerTest, ThePageAsksNobodyElse) {
  for (const char* name : {"console.html", "console.css", "main.js", "cluster.js", "lists.js",
                           "fleet.js", "logs.js", "plots.js", "shards.js", "text.js"}) {
    const std::string text(FindPageFile(name).text);
    ASSERT_FALSE(text.empty()) << name;
    for (size_t at = text.find("://"); at != std::string::npos; at = text.find("://", at + 1)) {
      const std::string around = text.substr(at < 30 ? 0 : at - 30, 60);
      EXPECT_TRUE(around.find("www.w3.org/2000/svg") != std::string::npos ||
                  around.find("${location.protocol}") != std::string::npos)
          << name << ": " << around;
    }
    EXPECT_THAT(text, Not(HasSubstr("innerHTML"))) << name << ": texts of users are no markup";
  }
}

TEST_F(ConsoleHandlerTest, WithoutUsersEverybodyLooksAndNobodyChanges) {
  EXPECT_EQ(Access()["needs_login"], false);
  EXPECT_EQ(Access()["may_promote"], false);
  const auto status = client_->Get("/console/status?since=42");
  EXPECT_EQ(status->body, R"({"since":42,"has_login":0})");
  EXPECT_EQ(status->get_header_value("Cache-Control"), "no-store");
  EXPECT_EQ(Promote("reader-1", {{"X-Sextant-Console", "1"}}), 403);
  EXPECT_EQ(node_.promoted(), "");
}

TEST_F(ConsoleHandlerTest, WithUsersItTakesALogin) {
  SetUsers({Named("ada", auth::Role::kAdmin), Named("eve", auth::Role::kReader)});
  EXPECT_EQ(Access()["needs_login"], true);
  EXPECT_EQ(Access()["logged_in"], false);
  EXPECT_EQ(Status(), 401);
  const Json wrong = Access({{"Authorization", "Bearer wrong"}});
  EXPECT_EQ(wrong["logged_in"], false);
  EXPECT_NE(wrong["trouble"], "");
  EXPECT_EQ(Status({{"Authorization", "Bearer wrong"}}), 401);
  EXPECT_EQ(Access(LoginOf("eve"))["role"], "reader");
  EXPECT_EQ(Access(LoginOf("eve"))["may_promote"], false);
  EXPECT_EQ(Status(LoginOf("eve")), 200);
  EXPECT_EQ(Access(LoginOf("ada"))["may_promote"], true);
}

TEST_F(ConsoleHandlerTest, ChangesTakeAnAdminAndThePagesOwnHeader) {
  SetUsers({Named("ada", auth::Role::kAdmin), Named("eve", auth::Role::kReader)});
  const auto from_page = [](const char* name) {
    return With(LoginOf(name), "X-Sextant-Console", "1");
  };
  EXPECT_EQ(Promote("reader-1", {{"X-Sextant-Console", "1"}}), 401);
  EXPECT_EQ(Promote("reader-1", from_page("eve")), 403);
  EXPECT_EQ(Promote("reader-1", LoginOf("ada")), 403)
      << "a form of another page can send this much";
  EXPECT_EQ(Promote("reader-1", With(from_page("ada"), "Origin", "http://example.org")), 403);
  EXPECT_EQ(node_.promoted(), "");
  EXPECT_EQ(client_->Get("/console/promote", from_page("ada"))->status, 405);
  EXPECT_EQ(client_->Post("/console/promote", from_page("ada"), "{", "application/json")->status,
            400);
  EXPECT_EQ(Promote("nobody", from_page("ada")), 404);
  const std::string own = Text("http://", server_->address());
  EXPECT_EQ(Promote("reader-1", With(from_page("ada"), "Origin", own)), 200);
  EXPECT_EQ(node_.promoted(), "reader-1");
}

TEST_F(ConsoleHandlerTest, OtherPagesGetNothing) {
  EXPECT_EQ(Status({{"Origin", "http://example.org"}}), 403);
  EXPECT_EQ(Status({{"Origin", "null"}}), 403);
  // A name of somebody else's that leads here: their page would be of the same origin.
  EXPECT_EQ(Status({{"Host", "example.org:8080"}}), 403);
  EXPECT_EQ(Status({{"Host", "127.0.0.1.example.org"}}), 403);
  for (const char* host : {"127.0.0.1:8080", "[::1]:8080", "localhost:8080", "db1:8080",
                           "DB.example.com:8080", "writer.localhost"}) {
    EXPECT_EQ(Status({{"Host", host}}), 200) << host;
  }
  // A login is nothing that a browser sends by itself.
  SetUsers({Named("eve", auth::Role::kReader), Named("ada", auth::Role::kAdmin)});
  EXPECT_EQ(Status(With(LoginOf("eve"), "Host", "example.org:8080")), 200);
}

}  // namespace
}  // namespace sextant::frontend
