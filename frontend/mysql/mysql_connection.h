// MysqlConnection: one client's connection. Internal to frontend/mysql.
//
// The socket is touched on its thread of the event loop alone. A small command is in that thread's
// hand until SQL runs.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "frontend/connection.h"
#include "frontend/mysql/conversation.h"
#include "frontend/mysql/login.h"
#include "frontend/mysql/mysql_server.h"
#include "frontend/mysql/statement_runner.h"
#include "frontend/replication/commands.h"
#include "sql/session/memory_budget.h"

namespace sextant::frontend {

class MysqlConnection final : public Connection, public StatementRunner {
 public:
  MysqlConnection(Socket socket, EventLoop* loop, const MysqlOptions* options)
      : Connection(std::move(socket), loop), options_(*options) {}

  void Start() override;

  // --- ResponseSink
  void Send(sql::Response response, std::function<void(bool)> sent) override;
  void Abort() override;

 private:
  using Written = std::function<void(bool)>;

  void ReadMore();
  void OnRead(Error error, size_t bytes);
  // Moves what has come from received_ to packet_. False: more must be read, or *error is set.
  bool TakePacket(std::optional<mysql::MysqlError>* error);
  std::optional<mysql::MysqlError> BeginPart();
  absl::StatusOr<auth::Authenticator*> Choose(std::string_view database);
  void OnLogin();
  void GoOnLogin(mysql::LoginDialog::Step step);
  void AnswerLogin(mysql::LoginDialog::Step step);
  void ChangeUser();
  void OpenSession();
  void CheckClosed();
  void LeaveClosed();
  void OnCommand();
  mysql::Statements& statements() override { return conversation_->statements(); }
  std::shared_ptr<StatementRunner> Self() override { return {shared_from_this(), this}; }
  void OnAllRun() override;
  void EndCommand(std::string output, bool is_over);
  void AwaitCommand();
  void TakeTimeouts();
  void Write(std::string bytes, Written written);  // from any thread
  void WriteNow(std::string bytes, Written written);
  bool is_awaiting_answer() const override { return is_busy_; }
  void OnClientGone() override { GiveUp(); }

  // --- mysql_connection_replication.cc
  void RunReplication(replication::Job job);
  replication::Peer MakePeer();
  void Adjust(sql::Request* request) override;

  const MysqlOptions& options_;
  std::string received_;  // not yet taken
  std::string packet_;    // all parts of one
  uint8_t number_ = 0;    // of its last part
  size_t part_left_ = 0;  // bytes that this part still lacks
  bool is_last_part_ = false;
  sql::MemoryReservation packet_memory_;
  std::string sending_;

  std::unique_ptr<mysql::LoginDialog> login_;
  Database database_;  // of the last login
  bool is_logged_in_ = false;
  absl::Status why_closed_;  // not OK: it was killed, or its user revoked
  bool is_idle_ = false;     // the next command is read, or waited for
  bool is_leaving_ = false;  // what comes is no command any more
  std::optional<mysql::Conversation> conversation_;
  std::optional<replication::Commands> replication_;
  replication::Job after_commit_;  // it answers in place of the COMMIT under way
  std::atomic<bool> is_busy_{false};
  // The session's, which a command changes on its own thread.
  using Timeout = std::atomic<std::chrono::milliseconds>;
  Timeout read_timeout_{options_.limits.read}, write_timeout_{options_.limits.write};
  Timeout idle_timeout_{options_.limits.idle};
};

}  // namespace sextant::frontend
