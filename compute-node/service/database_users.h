// DatabaseUsers: the users of the database that this node serves, as the database has them now.
//
// A thread of its own reads their table whenever something was committed, a few times a second.
// Data leaves the node only when the users are current, so a revoked user gets no later commit.
// What it knows outlasts a change of roles, for the database stays the same.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "compute-node/service/attachment.h"
#include "compute-node/sql/executor.h"
#include "sql/session/user_cache.h"

namespace sextant::server {

class DatabaseUsers {
 public:
  // `changed`: told on the thread, while an executor is attached, when the users are known and
  // whenever they are others, or a login has expired.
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

  // Whether each change of the users that this node can show is in force. Never blocks.
  bool AreCurrent();
  // Calls `done` when that holds for what is committed by now. UNAVAILABLE: they cannot be read.
  void WhenCurrent(std::function<void(absl::Status)> done);
  // The same, and blocks.
  absl::Status AwaitCurrent();
  // Whether the database has had a table at a time when its users were read. No import can follow.
  bool had_tables() const { return had_tables_; }
  // Not OK: an import was unfinished when the users were read last.
  absl::Status CheckNoImport() const;
  // Whether this node has known the user, and does so no longer.
  bool WasRemoved(const std::string& user) const;

 private:
  bool SkipIfUnchanged(sql::SqlEngine& engine, Lsn now);
  void ReadIfChanged();
  void NoteNames(const sql::Users& users);
  // nullopt: no executor is attached, so nothing is shown.
  std::optional<Lsn> Shown();

  const std::function<void()> changed_;
  Attachment<sql::SqlExecutor> executor_;
  std::atomic<bool> had_tables_ = false;

  mutable std::mutex mutex_;     // of what follows
  std::function<void()> known_;  // of the executor attached last, until it was called
  std::optional<Lsn> seen_;      // how far the database was when it was read; unset: read it anyway
  std::vector<PageNo> pages_;    // of their table then; empty: not known
  std::map<std::string, bool> is_removed_;  // of all names so far
  bool is_known_ = false;
  absl::Status no_import_;
  sql::UserCache cache_;  // last: its thread uses all of the above
};

}  // namespace sextant::server
