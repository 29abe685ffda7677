// DatabaseUsers: the users of the database that this node serves, as the database has them now.
//
// A thread of its own reads their table whenever something was committed, a few times a second.
// What it knows outlasts a change of roles, for the database stays the same.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "common/auth/user_book.h"
#include "common/run/thread.h"
#include "compute-node/service/attachment.h"
#include "compute-node/sql/executor.h"

namespace sextant::server {

class DatabaseUsers {
 public:
  // `changed`: told on the thread, while an executor is attached, when the users are known and
  // whenever they are others.
  DatabaseUsers(bool needs_login, std::function<void()> changed);
  ~DatabaseUsers();

  auth::Authenticator& authenticator() { return book_; }
  const auth::Authenticator& authenticator() const { return book_; }
  bool is_known() const;
  // The message with which logins are refused until the users are known.
  void ExplainUnknown(std::string why) { book_.ExplainUnknown(std::move(why)); }

  // `executor` lives until AwaitUnused has returned. Calls `known` once the users are, which may be
  // now; not after Detach.
  void Attach(sql::SqlExecutor* executor, std::function<void()> known);
  void Detach(const absl::Status& why);
  void AwaitUnused() { executor_.AwaitUnused(); }

  // Calls `done` when what is committed by now counts, or cannot be read.
  void WhenCurrent(std::function<void()> done);

 private:
  void Run();
  void Look();
  absl::StatusOr<std::vector<auth::User>> Read(sql::SqlExecutor& executor);

  const std::function<void()> changed_;
  auth::UserBook book_;
  Attachment<sql::SqlExecutor> executor_;

  mutable std::mutex mutex_;  // of what follows
  run::Condition woken_;
  std::function<void()> known_;  // of the executor attached last, until it was called
  std::vector<std::function<void()>> waiting_;
  std::optional<Lsn> seen_;  // how far the database was when it was read; unset: read it anyway
  bool is_known_ = false;
  bool is_wanted_ = false;
  bool is_stopping_ = false;
  run::Thread thread_;
};

}  // namespace sextant::server
