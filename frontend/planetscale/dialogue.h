// Dialogue: a client's statements, one call after the other, and what goes on between them.
// OpenDialogues: those that have something open, a transaction mostly, by the name in their token.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "common/run/expiring_map.h"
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
class OpenDialogues {
 public:
  // Null: there is none, or no longer.
  using User = std::function<void(std::shared_ptr<Dialogue>)>;

  // One ends when no call has named it for so long.
  explicit OpenDialogues(absl::Duration idle_limit) : entries_(idle_limit) {}

  // Has it to itself until Put; whoever comes meanwhile waits. False: too many do.
  bool Take(const std::string& name, const User& user);
  // Null: it is over. To be called then, unless null: whoever waited.
  std::function<void()> Put(const std::string& name, std::shared_ptr<Dialogue> dialogue);
  // To be called now and then.
  void EndIdle(Instant now) {
    entries_.Expire(now, [](const Entry& entry) { return entry.dialogue == nullptr; });
  }
  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    std::shared_ptr<Dialogue> dialogue;  // null: somebody has it
    std::deque<User> waiting;
  };

  run::ExpiringMap<Entry> entries_;
};

}  // namespace sextant::frontend
