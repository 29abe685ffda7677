// Dialogue: a client's statements, one call after the other, and what goes on between them.
// DialogueBook: those that have something open, a transaction mostly, by the name in their token.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "frontend/http/http_server.h"
#include "frontend/mysql/statement_runner.h"
#include "frontend/planetscale/message.h"
#include "frontend/planetscale/result.h"

namespace sextant::frontend {

class Dialogue final : public StatementRunner, public std::enable_shared_from_this<Dialogue> {
 public:
  Dialogue(sql::SessionRegistry* sessions, std::string client, auth::Login login,
           mysql::Session settings);

  // Calls `done` with "result":{...} or "error":{...}, perhaps within this call. A client that
  // leaves before takes all with it that is open.
  void Run(std::string_view query, HttpAnswer* answer, std::function<void(std::string)> done);
  mysql::Statements& statements() override { return statements_; }

  // --- ResponseSink
  void Send(sql::Response response, std::function<void(bool)> sent) override {
    sent(statements_.Take(response));
  }
  void Abort() override {}  // nobody waits for the client

 private:
  std::shared_ptr<StatementRunner> Self() override { return shared_from_this(); }
  void OnAllRun() override;

  planetscale::Result result_;
  mysql::Statements statements_;
  std::function<void(std::string)> done_;
};

// Thread-safe.
class DialogueBook {
 public:
  using Clock = std::chrono::steady_clock;
  // Null: there is none, or no longer.
  using User = std::function<void(std::shared_ptr<Dialogue>)>;

  // One ends when no call has named it for so long.
  explicit DialogueBook(Clock::duration idle_limit) : idle_limit_(idle_limit) {}

  // Has it to itself until Put; whoever comes meanwhile waits. False: too many do.
  bool Take(const std::string& name, User user);
  // Null: it is over. To be called then, unless null: whoever waited.
  std::function<void()> Put(const std::string& name, std::shared_ptr<Dialogue> dialogue);
  // To be called now and then.
  void EndIdle(Clock::time_point now = Clock::now());
  size_t size() const;

 private:
  struct Entry {
    std::shared_ptr<Dialogue> dialogue;  // null: somebody has it
    std::deque<User> waiting;
    Clock::time_point since;
  };

  const Clock::duration idle_limit_;
  mutable std::mutex mutex_;
  std::map<std::string, Entry> entries_;
};

}  // namespace sextant::frontend
