// StatementRunner runs what a client's Statements ask for. Its session keeps a backend only while
// a transaction or a setting of the client is on it.
//
// What is run is in one hand at a time: that of who calls RunNext first, then that of the session's
// callbacks, which come one after the other.
#pragma once

#include <atomic>
#include <memory>

#include "frontend/mysql/statements.h"
#include "sql/request/types.h"
#include "sql/session/session_registry.h"

namespace sextant::frontend {

class StatementRunner : public sql::ResponseSink {
 public:
  bool is_one_shot() const override { return false; }

 protected:
  // Call it once, before anything runs.
  void SetSession(std::shared_ptr<sql::ClientSession> session);

  virtual mysql::Statements& statements() = 0;
  virtual std::shared_ptr<StatementRunner> Self() = 0;
  // Nothing is left to run, or the client is gone.
  virtual void OnAllRun() = 0;
  // Sees each request before it runs.
  virtual void Adjust(sql::Request* /*request*/) {}

  // Called at the start and whenever the session is ready for the next request, also from within
  // the call that gave it the last one.
  void RunNext();
  // From any thread: the client is gone. What runs is stopped, and nothing more is begun.
  void GiveUp();

  std::shared_ptr<sql::ClientSession> session_;
  std::atomic<bool> is_gone_{false};

 private:
  std::atomic<int> turns_{0};  // calls of RunNext that are not over
};

}  // namespace sextant::frontend
