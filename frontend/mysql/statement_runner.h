// StatementRunner: runs what a client's Statements ask for, on a SQL session that it has only while
// something of the client's is on it.
//
// What is run is in one hand at a time: that of who calls RunNext first, then that of the session's
// callbacks, which come one after the other.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "common/sql/sql_sessions.h"
#include "common/sql/types.h"
#include "frontend/mysql/statements.h"

namespace sextant::frontend {

class StatementRunner : public sql::ResponseSink {
 public:
  bool is_one_shot() const override { return false; }

 protected:
  // `client`: HOST:PORT, for people.
  StatementRunner(SqlSessions* sessions, std::string client)
      : client_(std::move(client)), sessions_(*sessions) {}

  virtual mysql::Statements& statements() = 0;
  virtual std::shared_ptr<StatementRunner> Self() = 0;
  // Nothing is left to run, or the client is gone.
  virtual void OnAllRun() = 0;

  // Called at the start and whenever the session is ready for the next request, also from within
  // the call that gave it the last one.
  void RunNext();
  // From any thread: the client is gone. What runs is stopped, and nothing more is begun.
  void GiveUp();
  void EndSession() { SetSession(nullptr); }
  // Why the session that it has is over; OK: it is not, or there is none.
  absl::Status WhySessionEnded() const { return session_ ? session_->why_ended() : absl::Status(); }

  const std::string client_;
  auth::Login user_;
  std::atomic<bool> is_gone_{false};

 private:
  absl::Status OpenSession();
  void SetSession(std::shared_ptr<SqlSession> session);

  SqlSessions& sessions_;
  std::atomic<int> turns_{0};  // calls of RunNext that are not over
  std::mutex mutex_;           // of what follows, where it is changed or another thread's
  std::shared_ptr<SqlSession> session_;
};

}  // namespace sextant::frontend
