// HttpConnection: one client's connection, on Boost.Beast. Internal to frontend/http.
//
// Its state is touched on its thread of the event loop alone; what others call is posted there.
#pragma once

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "frontend/connection.h"
#include "frontend/http/http_server.h"
#include "sql/session/memory_budget.h"

namespace sextant::frontend {

class HttpConnection final : public Connection, public HttpAnswer {
 public:
  HttpConnection(Socket socket, EventLoop* loop, const HttpOptions* options)
      : Connection(std::move(socket), loop), options_(*options) {}

  void Start() override;

  // --- HttpAnswer
  void Send(int status, std::string body, HttpHeaders headers) override;
  void Write(std::string part, std::function<void(bool)> written) override;
  void End() override;
  void Abort() override { Connection::Abort(); }
  void WhenGone(std::function<void()> gone) override;

 private:
  using StringResponse = boost::beast::http::response<boost::beast::http::string_body>;
  using PartsResponse = boost::beast::http::response<boost::beast::http::buffer_body>;

  std::shared_ptr<HttpConnection> Self() { return {shared_from_this(), this}; }
  Connection& stream() { return *this; }
  void Greet();
  void ReadHeader();
  void OnHeader(Error error);
  void ReadBody();
  void OnBodyPart(Error error);
  void OnBody();
  void Refuse(Error error);
  void SendAndLeave(std::string bytes);
  void SendNow(int status, std::string body, const HttpHeaders& headers = {});
  void WriteNow(std::string part, std::function<void(bool)> written);
  void OnAnswered(Error error);
  bool is_awaiting_answer() const override { return is_asking_ && gone_ != nullptr; }
  void OnClientGone() override { std::exchange(gone_, nullptr)(); }

  const HttpOptions& options_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::request_parser<boost::beast::http::string_body>> parser_;
  sql::MemoryReservation memory_;  // of the request's body, then of the answer's
  unsigned version_ = 11;
  bool keeps_alive_ = false;
  bool is_head_ = false;

  // Of the answer under way.
  bool is_asking_ = false;
  std::function<void()> gone_;
  std::optional<StringResponse> response_;
  std::string part_;
  std::optional<PartsResponse> parts_;
  std::optional<boost::beast::http::response_serializer<boost::beast::http::buffer_body>>
      serializer_;
};

}  // namespace sextant::frontend
