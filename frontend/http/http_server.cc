// See http_server.h.
#include "frontend/http/http_server.h"

#include <utility>

#include "frontend/event_loop.h"
#include "frontend/http/http_connection.h"

namespace sextant::frontend {
namespace {

class HttpServerImpl final : public HttpServer {
 public:
  HttpServerImpl(HttpHandler* handler, HttpLimits limits, ServerTls* tls)
      : shared_{handler, limits, tls},
        loop_(
            [this](EventLoop::Tcp::socket socket) {
              std::make_shared<HttpConnection>(std::move(socket), &shared_)->Start();
            },
            [handler] { handler->EverySecond(); }) {}

  absl::Status Listen(const std::string& listen) { return loop_.Listen(listen, "HTTP"); }
  const std::string& address() const override { return loop_.address(); }

 private:
  HttpShared shared_;
  EventLoop loop_;  // ends before what its connections share
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(const std::string& listen,
                                                              HttpHandler* handler,
                                                              HttpLimits limits, ServerTls* tls) {
  auto server = std::make_unique<HttpServerImpl>(handler, limits, tls);
  if (absl::Status status = server->Listen(listen); !status.ok()) return status;
  return std::unique_ptr<HttpServer>(std::move(server));
}

}  // namespace sextant::frontend
