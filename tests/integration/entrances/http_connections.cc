// Connections by HTTP: libSQL's protocol and PlanetScale's API.
#include <httplib.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <exception>
#include <future>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "tests/integration/entrances/connection.h"

namespace sextant::testing {
namespace {

using Json = nlohmann::json;

// Much faster than the JSON library for the texts of many megabytes that the checks send.
std::string Quoted(const std::string& sql) {
  const bool is_plain = sql.find('"') == std::string::npos && sql.find('\\') == std::string::npos &&
                        sql.find('\n') == std::string::npos;
  return is_plain ? Text("\"", sql, "\"") : Json(sql).dump();
}

// One keep-alive connection with at most one request under way.
class HttpsClient {
 public:
  explicit HttpsClient(const Endpoint& endpoint) : http_("https://" + endpoint.address) {
    http_.set_ca_cert_path(endpoint.ca_file);
    http_.set_basic_auth(endpoint.user, endpoint.password);
    http_.set_keep_alive(true);
    http_.set_tcp_nodelay(true);
    http_.set_read_timeout(kAnswerTimeout);
    http_.set_write_timeout(kAnswerTimeout);
    http_.set_socket_options([this](int socket) { socket_ = socket; });
  }
  // Ends a waiting read. The HTTP library then closes TLS with an alert, as curl does when it gives
  // up; stop() would cut the socket without one.
  ~HttpsClient() {
    if (is_waiting()) ::shutdown(socket_, SHUT_RD);
  }

  bool is_waiting() const { return body_.valid(); }
  void Post(const char* path, std::string body) {
    body_ = std::async(std::launch::async, [this, path, body = std::move(body)] {
      httplib::Result result = http_.Post(path, body, "application/json");
      return result ? std::move(result->body) : std::string();
    });
  }
  // Not an object: no answer came. TryParseJson is compiled with optimisation, unlike this file.
  Json Receive() { return TryParseJson(body_.get()); }

 private:
  std::atomic<int> socket_ = -1;
  httplib::Client http_;
  std::future<std::string> body_;  // last: its destructor waits for the request
};

class LibsqlConnection final : public Connection {
 public:
  explicit LibsqlConnection(const Endpoint& endpoint) : https_(endpoint) {}
  ~LibsqlConnection() override {
    if (https_.is_waiting() || baton_.is_null()) return;
    try {
      Post(R"({"type":"close"})");
      https_.Receive();
    } catch (const std::exception&) {  // the node ends the stream when it has been idle
    }
  }

  void Post(const std::string& request) {
    https_.Post("/v3/pipeline",
                Text(R"({"baton":)", baton_.dump(), R"(,"requests":[)", request, "]}"));
  }
  void Send(const std::string& sql) override {
    Post(Text(R"({"type":"execute","stmt":{"sql":)", Quoted(sql), "}}"));
  }
  Answer Receive() override {
    Json body = https_.Receive();
    if (!body.is_object()) return {.code = Answer::kDisconnected};
    if (!body.contains("results")) return ErrorOf(body);
    baton_ = body["baton"];
    Json& outcome = body["results"][0];
    if (outcome["type"] != "ok") return ErrorOf(outcome["error"]);
    Json& result = outcome["response"]["result"];
    Answer answer;
    for (const Json& row : result["rows"]) {
      for (const Json& value : row) answer.Add(value.value("value", "NULL"), &value == &row.back());
    }
    const Json& rowid = result["last_insert_rowid"];
    if (rowid.is_string()) answer.last_insert_rowid = std::stoll(rowid.get<std::string>());
    return answer;
  }

 private:
  static Answer ErrorOf(const Json& error) {
    const std::string code = error.value("code", "no code");
    return {.code = code,
            .message = error.value("message", ""),
            .is_outcome_unknown = code == "COMMIT_OUTCOME_UNKNOWN"};
  }

  HttpsClient https_;
  Json baton_ = nullptr;
};

class PlanetscaleConnection final : public Connection {
 public:
  explicit PlanetscaleConnection(const Endpoint& endpoint) : https_(endpoint) {}
  // The API cannot close a session. The node ends one that has settings when it has been idle.
  ~PlanetscaleConnection() override {
    if (https_.is_waiting() || session_.is_null()) return;
    try {
      Send("ROLLBACK");
      https_.Receive();
    } catch (const std::exception&) {  // likewise
    }
  }

  void Post(std::string body) { https_.Post("/psdb.v1alpha1.Database/Execute", std::move(body)); }
  void Send(const std::string& sql) override {
    Post(Text(R"({"query":)", Quoted(sql), R"(,"session":)", session_.dump(), "}"));
  }
  Answer Receive() override {
    Json body = https_.Receive();
    if (!body.is_object()) return {.code = Answer::kDisconnected};
    if (body.contains("session")) session_ = body["session"];
    if (!body.contains("result")) return ErrorOf(body.contains("error") ? body["error"] : body);
    Json& result = body["result"];
    Answer answer{.last_insert_rowid = std::stoll(result.value("insertId", "0"))};
    for (const Json& row : result["rows"]) AddRow(row, &answer);
    return answer;
  }

 private:
  // MySQL's number is the code. The message ends with it: "... (errno 1142) (sqlstate 42000)".
  static Answer ErrorOf(const Json& error) {
    constexpr std::string_view kMark = "(errno ";
    const std::string message = error.value("message", "");
    const size_t at = message.rfind(kMark);
    const std::string code =
        at == std::string::npos ? "no errno" : message.substr(at + kMark.size(), 4);
    return {.code = code, .message = message, .is_outcome_unknown = code == "1180"};
  }
  static void AddRow(const Json& row, Answer* answer) {
    std::string values;
    absl::Base64Unescape(row.value("values", ""), &values);
    const Json& lengths = row.at("lengths");
    size_t at = 0;
    for (const Json& length : lengths) {
      const int size = std::stoi(length.get<std::string>());
      answer->Add(size < 0 ? "NULL" : values.substr(at, size), &length == &lengths.back());
      at += std::max(size, 0);
    }
  }

  HttpsClient https_;
  Json session_ = nullptr;
};

}  // namespace

std::unique_ptr<Connection> ConnectByLibsql(const Endpoint& endpoint) {
  return std::make_unique<LibsqlConnection>(endpoint);
}

std::unique_ptr<Connection> ConnectByPlanetscale(const Endpoint& endpoint) {
  return std::make_unique<PlanetscaleConnection>(endpoint);
}

Answer RequestByLibsql(const Endpoint& endpoint, const std::string& request) {
  LibsqlConnection connection(endpoint);
  connection.Post(request);
  return connection.Receive();
}

Answer RequestByPlanetscale(const Endpoint& endpoint, const std::string& body) {
  PlanetscaleConnection connection(endpoint);
  connection.Post(body);
  return connection.Receive();
}

}  // namespace sextant::testing
