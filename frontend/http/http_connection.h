// HttpConnection: one client's connection, on Boost.Beast. Internal to frontend/http.
//
// Its state is touched on its strand alone; what others call is posted there.
#pragma once

#include <atomic>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/sql/memory_budget.h"
#include "frontend/http/http_server.h"
#include "frontend/tls/door_stream.h"

namespace sextant::frontend {

// What all connections of a server share.
struct HttpShared {
  HttpHandler* handler;
  HttpLimits limits;
  ServerTls* tls;  // null: plain HTTP
  std::atomic<size_t> connections{0};
};

class HttpConnection final : public HttpAnswer,
                             public std::enable_shared_from_this<HttpConnection> {
 public:
  HttpConnection(boost::asio::ip::tcp::socket socket, HttpShared* shared);
  ~HttpConnection() override;

  void Start();

  // --- HttpAnswer
  void Send(int status, std::string body, HttpHeaders headers) override;
  void Write(std::string part, std::function<void(bool)> written) override;
  void End() override;
  void Abort() override;
  void WhenGone(std::function<void()> gone) override;

 private:
  using Error = boost::beast::error_code;
  using StringResponse = boost::beast::http::response<boost::beast::http::string_body>;
  using PartsResponse = boost::beast::http::response<boost::beast::http::buffer_body>;

  void Greet();
  void ReadHeader();
  void OnHeader(Error error);
  void ReadBody();
  void OnBodyPart(Error error);
  void OnBody();
  void Refuse(Error error);
  void SendNow(int status, std::string body, const HttpHeaders& headers = {});
  void WriteNow(std::string part, std::function<void(bool)> written);
  void OnAnswered(Error error);
  void WatchClient();
  void Drain();

  HttpShared& shared_;
  DoorStream stream_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::request_parser<boost::beast::http::string_body>> parser_;
  sql::MemoryReservation memory_;  // of the request's body, then of the answer's
  unsigned version_ = 11;
  bool keeps_alive_ = false;

  // Of the answer under way.
  bool is_asking_ = false;
  bool is_watching_ = false;
  std::function<void()> gone_;
  std::optional<StringResponse> response_;
  std::string part_;
  std::optional<PartsResponse> parts_;
  std::optional<boost::beast::http::response_serializer<boost::beast::http::buffer_body>>
      serializer_;
};

}  // namespace sextant::frontend
