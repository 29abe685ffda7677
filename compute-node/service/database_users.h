// DatabaseUsers: the users of the database that this node serves, as the database has them now.
//
// A thread of its own reads their table whenever something was committed, a few times a second.
// What it knows outlasts a change of roles, for the database stays the same.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "common/sql/user_cache.h"
#include "compute-node/service/attachment.h"
#include "compute-node/sql/executor.h"

namespace sextant::server {

class DatabaseUsers {
 public:
  // `changed`: told on the thread, while an executor is attached, when the users are known and
  // whenever they are others.
  DatabaseUsers(bool needs_login, std::function<void()> changed);

  auth::Authenticator& authenticator() { return cache_.book(); }
  const auth::Authenticator& authenticator() const { return cache_.book(); }
  bool is_known() const;
  // The message with which logins are refused until the users are known.
  void ExplainUnknown(std::string why) { cache_.book().ExplainUnknown(std::move(why)); }

  // `executor` lives until AwaitUnused has returned. Calls `known` once the users are, which may be
  // now; not after Detach.
  void Attach(sql::SqlExecutor* executor, std::function<void()> known);
  void Detach(const absl::Status& why);
  void AwaitUnused() { executor_.AwaitUnused(); }

  // Calls `done` when what is committed by now counts, or cannot be read.
  void WhenCurrent(std::function<void()> done) { cache_.Refresh(std::move(done)); }

 private:
  void ReadIfChanged();

  const std::function<void()> changed_;
  Attachment<sql::SqlExecutor> executor_;

  mutable std::mutex mutex_;     // of what follows
  std::function<void()> known_;  // of the executor attached last, until it was called
  std::optional<Lsn> seen_;      // how far the database was when it was read; unset: read it anyway
  bool is_known_ = false;
  sql::UserCache cache_;  // last: its thread uses all of the above
};

}  // namespace sextant::server
