// See http_connection.h.
#include "frontend/http/http_connection.h"

#include <algorithm>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/write.hpp>
#include <utility>

#include "common/auth/authorization.h"
#include "common/base/text.h"
#include "frontend/event_loop.h"
#include "frontend/hrana/errors.h"
#include "frontend/http/websocket_refusal.h"
#include "frontend/offload.h"
#include "frontend/stranger.h"

namespace sextant::frontend {

namespace beast = boost::beast;
namespace http = boost::beast::http;
namespace net = boost::asio;

namespace {

constexpr size_t kMaxHeaderBytes = 16 << 10;
// Beast reads only as much at once as its buffer has room for.
constexpr size_t kBodyReadBytes = 64 << 10;
// No page of another site can send it, for its browser asks first whether it may, and is told no.
constexpr char kConsoleHeader[] = "X-Sextant-Console";

// Clients of libSQL read this object, PlanetScale's reads the one in it.
std::string ErrorBody(std::string_view message, std::string_view code = hrana::kBadRequest) {
  const std::string text = hrana::ErrorText(message, code);
  return Text(text.substr(0, text.size() - 1), R"(,"error":)", text, "}");
}

std::string Whole(beast::string_view text) { return std::string(text.data(), text.size()); }

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> StartHttpServer(const std::string& listen,
                                                        const HttpOptions& options) {
  const auto connect = [options](Connection::Socket socket, EventLoop* loop) {
    return std::make_shared<HttpConnection>(std::move(socket), loop, &options);
  };
  return EventLoop::Start(
      listen, {"HTTP", connect, [handler = options.handler] { handler->EverySecond(); }});
}

absl::StatusOr<auth::Login> LogInByRequest(auth::Authenticator* authenticator,
                                           const HttpRequest& request) {
  return RequireUserOfStranger(auth::LogInByHeader(authenticator, request.authorization),
                               request.is_from_stranger);
}

void HttpConnection::Start() {
  if (options_.tls == nullptr) return Greet();
  SetTimeout(options_.limits.body);
  StartTls(options_.tls.get(), [this] { Greet(); });
}

void HttpConnection::Greet() {
  const auto why = loop_.WhyRefused(socket_.native_handle(), options_.limits.max_connections);
  if (!why.has_value()) return ReadHeader();
  SendNow(503, ErrorBody("too many connections: " + *why, hrana::kBusy));
}

void HttpConnection::ReadHeader() {
  buffer_.shrink_to_fit();  // thousands of connections are idle here
  is_head_ = false;
  parser_.emplace();
  parser_->header_limit(kMaxHeaderBytes);
  parser_->body_limit(options_.limits.max_body_bytes);
  SetTimeout(options_.limits.idle);
  http::async_read_header(stream(), buffer_, *parser_,
                          [self = Self()](Error error, size_t) { self->OnHeader(error); });
}

void HttpConnection::OnHeader(Error error) {
  if (error) return Refuse(error);
  version_ = parser_->get().version();
  is_head_ = parser_->get().method() == http::verb::head;
  parser_->eager(true);  // all chunks that have come, in one call
  SetTimeout(options_.limits.body);
  const bool is_waiting =
      beast::iequals(parser_->get()[http::field::expect], "100-continue") && !parser_->is_done();
  if (!is_waiting) return ReadBody();
  static constexpr char kGoOn[] = "HTTP/1.1 100 Continue\r\n\r\n";
  net::async_write(stream(), net::buffer(kGoOn, sizeof kGoOn - 1),
                   [self = Self()](Error failed, size_t) {
                     if (!failed) self->ReadBody();
                   });
}

void HttpConnection::ReadBody() {
  if (parser_->is_done()) return OnBody();
  if (parser_->get().body().size() > kMaxInlineBytes) buffer_.reserve(kBodyReadBytes);
  http::async_read_some(stream(), buffer_, *parser_,
                        [self = Self()](Error error, size_t) { self->OnBodyPart(error); });
}

// Counts what has come and not what is announced, because the client has not logged in yet.
void HttpConnection::OnBodyPart(Error error) {
  if (error) return Refuse(error);
  const absl::Status reserved = memory_.Resize(parser_->get().body().size());
  if (reserved.ok()) return ReadBody();
  keeps_alive_ = false;
  SendNow(503, ErrorBody(View(reserved.message()), hrana::kNoMemory));
}

void HttpConnection::OnBody() {
  auto request = parser_->release();
  parser_.reset();
  if (auto refusal = WebSocketRefusal(Whole(request[http::field::sec_websocket_key]),
                                      Whole(request[http::field::sec_websocket_protocol]))) {
    return SendAndLeave(*std::move(refusal));
  }
  keeps_alive_ = request.keep_alive();
  is_asking_ = true;
  ClearTimeout();
  const std::string target = Whole(request.target());
  const size_t question = std::min(target.find('?'), target.size());
  HttpRequest ours{.method = is_head_ ? "GET" : Whole(request.method_string()),
                   .path = target.substr(0, question),
                   .query = question < target.size() ? target.substr(question + 1) : "",
                   .body = std::move(request.body()),
                   .client = peer(),
                   .authorization = Whole(request[http::field::authorization]),
                   .host = Whole(request[http::field::host]),
                   .origin = Whole(request[http::field::origin]),
                   .is_from_web_page = request.count(http::field::origin) > 0,
                   .is_from_console = request.count(kConsoleHeader) > 0,
                   .is_from_stranger = is_stranger_};
  OffloadIfLarge(memory_.bytes(), [self = Self(), ours = std::move(ours)]() mutable {
    self->options_.handler->Handle(std::move(ours), self);
  });
}

void HttpConnection::Refuse(Error error) {
  keeps_alive_ = false;
  if (error == http::error::body_limit) {
    return SendNow(413, ErrorBody(Text("a request is limited to ", options_.limits.max_body_bytes,
                                       " bytes: split it into several requests")));
  }
  if (error == http::error::header_limit) {
    return SendNow(431, ErrorBody(Text("headers are limited to ", kMaxHeaderBytes, " bytes")));
  }
  const bool is_gone = error == http::error::end_of_stream || error == http::error::partial_message;
  const bool is_nonsense =
      error.category() == http::make_error_code(http::error::bad_method).category();
  if (is_gone || !is_nonsense) return;  // nobody is there; the socket closes with this object
  SendNow(400, ErrorBody(Text("this is not an HTTP request: ", error.message())));
}

void HttpConnection::SendAndLeave(std::string bytes) {
  keeps_alive_ = false;
  part_ = std::move(bytes);
  SetTimeout(options_.limits.write);
  net::async_write(stream(), net::buffer(part_),
                   [self = Self()](Error error, size_t) { self->OnAnswered(error); });
}

void HttpConnection::Send(int status, std::string body, HttpHeaders headers) {
  net::dispatch(get_executor(), [self = Self(), status, body = std::move(body),
                                 headers = std::move(headers)]() mutable {
    self->SendNow(status, std::move(body), headers);
  });
}

void HttpConnection::SendNow(int status, std::string body, const HttpHeaders& headers) {
  gone_ = nullptr;
  parser_.reset();  // of a request that is refused
  memory_.Set(body.size());
  response_.emplace(static_cast<http::status>(status), version_);
  response_->set(http::field::content_type, "application/json");
  for (const auto& [name, value] : headers) response_->set(name, value);
  response_->keep_alive(keeps_alive_);
  response_->body() = std::move(body);
  response_->prepare_payload();
  if (is_head_) response_->body().clear();  // Content-Length stays
  SetTimeout(options_.limits.write);
  http::async_write(stream(), *response_, [self = Self()](Error error, size_t) {
    self->response_.reset();
    self->OnAnswered(error);
  });
}

void HttpConnection::Write(std::string part, std::function<void(bool)> written) {
  net::dispatch(get_executor(),
                [self = Self(), part = std::move(part), written = std::move(written)]() mutable {
                  self->WriteNow(std::move(part), std::move(written));
                });
}

void HttpConnection::End() {
  Write({}, [self = Self()](bool is_written) {
    self->gone_ = nullptr;
    self->serializer_.reset();
    self->parts_.reset();
    self->OnAnswered(is_written ? Error() : Error(net::error::broken_pipe));
  });
}

// An empty part is the end.
void HttpConnection::WriteNow(std::string part, std::function<void(bool)> written) {
  if (!parts_.has_value()) {
    parts_.emplace(http::status::ok, version_);
    parts_->set(http::field::content_type, "application/json");
    // HTTP/1.0 knows no chunks: there the connection's end is the end.
    if (version_ < 11) keeps_alive_ = false;
    parts_->chunked(version_ >= 11);
    parts_->keep_alive(keeps_alive_);
    serializer_.emplace(*parts_);
  }
  part_ = std::move(part);
  parts_->body() = {part_.empty() ? nullptr : part_.data(), part_.size(), !part_.empty()};
  SetTimeout(options_.limits.write);
  http::async_write(stream(), *serializer_,
                    [self = Self(), written = std::move(written)](Error error, size_t) {
                      self->ClearTimeout();
                      written(!error || error == http::error::need_buffer);
                    });
}

void HttpConnection::OnAnswered(Error error) {
  is_asking_ = false;
  memory_.Set(0);
  if (error) return;
  if (keeps_alive_) return ReadHeader();
  Leave();
}

void HttpConnection::WhenGone(std::function<void()> gone) {
  net::dispatch(get_executor(), [self = Self(), gone = std::move(gone)] {
    self->gone_ = gone;
    self->WatchClient();
  });
}

}  // namespace sextant::frontend
