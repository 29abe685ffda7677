// The server for HTTP/1.1, and the interface of those who handle its requests.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/auth/authenticator.h"
#include "common/rpc/tls_context.h"
#include "frontend/server.h"

namespace sextant::frontend {

struct HttpRequest {
  std::string method;  // "GET", also for HEAD: the server leaves the answer's body out
  std::string path;    // without what follows a "?"
  std::string query;   // that, without the "?"
  std::string body;
  std::string client;             // HOST:PORT, for people
  std::string authorization;      // the header
  std::string host;               // the header: what the client took this server for
  std::string origin;             // the header
  bool is_from_web_page = false;  // a browser sent it for a page of some web site: it has an origin
  bool is_from_console = false;   // it has the header by which the console's page asks for changes
  bool is_from_stranger = false;  // of common/channel/peer_account.h
};

// As auth::LogInByHeader. A stranger has to be a user.
absl::StatusOr<auth::Login> LogInByRequest(auth::Authenticator* authenticator,
                                           const HttpRequest& request);

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

// The way back of one request. All methods from any thread. Either Send, once; or Write any number
// of times, each after the last one's `written`, and End.
class HttpAnswer {
 public:
  virtual ~HttpAnswer() = default;
  // `body`: JSON, unless the headers say something else.
  virtual void Send(int status, std::string body, HttpHeaders headers = {}) = 0;
  // `written`: with false if the client is gone; then nothing more is to be called.
  virtual void Write(std::string part, std::function<void(bool)> written) = 0;
  virtual void End() = 0;
  // Gives up the connection.
  virtual void Abort() = 0;
  // Calls `gone` if the client leaves before it has its answer; at most once.
  virtual void WhenGone(std::function<void()> gone) = 0;
};

struct HttpLimits {
  size_t max_connections = 10'000;
  size_t max_body_bytes = 32 << 20;
  // How long a client may take for its next request's headers, for the body, and to take an answer
  // or a part of one.
  std::chrono::milliseconds idle = std::chrono::minutes(1);
  std::chrono::milliseconds body = std::chrono::seconds(30);
  std::chrono::milliseconds write = std::chrono::minutes(1);
};

// Called on threads of the event loop, which it must not block; on a worker if the body is large.
class HttpHandler {
 public:
  virtual ~HttpHandler() = default;
  virtual void Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) = 0;
  virtual void EverySecond() {}
};

struct HttpOptions {
  HttpHandler* handler = nullptr;                  // outlives the server
  std::shared_ptr<rpc::TlsContext> tls = nullptr;  // null: plain HTTP
  HttpLimits limits = {};
};

// `listen` and errors: see EventLoop::Start. No answer may be used once the server is destroyed.
absl::StatusOr<std::unique_ptr<Server>> StartHttpServer(const std::string& listen,
                                                        const HttpOptions& options);

}  // namespace sextant::frontend
