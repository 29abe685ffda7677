// MysqlConnection: one client's connection. Internal to frontend/mysql.
//
// The socket is touched on its thread of the event loop alone. A small command is in that thread's
// hand until SQL runs.
#pragma once

#include <atomic>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/sql/memory_budget.h"
#include "frontend/mysql/conversation.h"
#include "frontend/mysql/login.h"
#include "frontend/mysql/mysql_server.h"
#include "frontend/mysql/statement_runner.h"

namespace sextant::frontend {

class MysqlConnection;

// What all connections of a server share.
struct MysqlShared {
  sql::SessionRegistry* sessions;
  MysqlOptions options;
  std::chrono::steady_clock::time_point start = std::chrono::steady_clock::now();
  std::mutex mutex;  // of what follows
  std::set<MysqlConnection*> connections;
};

class MysqlConnection final : public StatementRunner,
                              public std::enable_shared_from_this<MysqlConnection> {
 public:
  MysqlConnection(boost::asio::ip::tcp::socket socket, MysqlShared* shared);
  ~MysqlConnection() override;

  void Start();
  // Drops those whose time is over; to be called now and then. One look at all of them costs less
  // than a timer for every packet.
  static void EndLate(MysqlShared* shared);

  // --- ResponseSink
  void Send(sql::Response response, std::function<void(bool)> sent) override;
  void Abort() override;

 private:
  using Error = boost::system::error_code;
  using Written = std::function<void(bool)>;
  using Clock = std::chrono::steady_clock;

  void Greet();
  void ReadMore();
  void OnRead(Error error, size_t bytes);
  // Moves what has come from received_ to packet_. False: more must be read, or *error is set.
  bool TakePacket(std::optional<mysql::MysqlError>* error);
  std::optional<mysql::MysqlError> BeginPart();
  void OnLogin();
  void OpenSession();
  void CheckClosed();
  void LeaveClosed();
  void StartTls();
  void OnCommand();
  mysql::Statements& statements() override { return conversation_->statements(); }
  std::shared_ptr<StatementRunner> Self() override { return shared_from_this(); }
  void OnAllRun() override;
  size_t Connections() const;  // of the server
  void AwaitCommand();
  void Write(std::string bytes, Written written);  // from any thread
  void WriteNow(std::string bytes, Written written);
  void Limit(std::chrono::milliseconds time) { deadline_ = Clock::now() + time; }
  void WatchClient();
  void Leave();
  void Drain();

  MysqlShared& shared_;
  boost::asio::ip::tcp::socket socket_;
  std::atomic<Clock::time_point> deadline_{Clock::time_point::max()};
  std::unique_ptr<boost::asio::ssl::stream<boost::asio::ip::tcp::socket&>> tls_;
  std::shared_ptr<boost::asio::ssl::context> tls_context_;  // of tls_

  std::string received_;  // not yet taken
  std::string packet_;    // all parts of one
  uint8_t number_ = 0;    // of its last part
  size_t part_left_ = 0;  // bytes that this part still lacks
  bool is_last_part_ = false;
  sql::MemoryReservation packet_memory_;
  std::string sending_;

  std::unique_ptr<mysql::LoginDialog> login_;  // until it is done
  absl::Status why_closed_;                    // not OK: it was killed, or its user revoked
  bool is_idle_ = false;                       // the next command is read, or waited for
  bool is_leaving_ = false;                    // what comes is no command any more
  std::optional<mysql::Conversation> conversation_;
  std::atomic<bool> is_busy_{false};
  bool is_watching_ = false;
};

}  // namespace sextant::frontend
