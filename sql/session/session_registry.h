// SessionRegistry holds the client sessions of one process, of every protocol. It lists them, kills
// them, and ends those of revoked users. A compute node and an edge derive from it, and provide the
// backends.
//
// Thread-safety: all methods from any thread. None blocks or needs a worker thread. The registry
// outlives its sessions.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/auth/authenticator.h"
#include "sql/session/client_session.h"
#include "sql/session/session_backend.h"

namespace sextant::sql {

class SessionRegistry {
 public:
  virtual ~SessionRegistry() = default;

  // An id that no open session has. Ids count up from a random number, so that a KILL which reaches
  // another node, or the same node after a restart, is unlikely to find a session there.
  // The registries of a process share the counter: a client has its id before it names a database.
  uint32_t NewId();
  // For a client that has logged in. If its user was revoked meanwhile, the session is closed.
  std::shared_ptr<ClientSession> Open(SessionClient client);

  // The sessions that `caller` may see: their own, or all for an admin. The statements of other
  // users have no values.
  std::vector<SessionInfo> List(const auth::Login& caller) const;
  std::optional<SessionInfo> FindWriteLockHolder() const;
  // Returns how many sessions were told to stop. NOT_FOUND: no session has the id.
  // PERMISSION_DENIED: it belongs to another user, and `caller` is not an admin.
  absl::StatusOr<size_t> Kill(const KillTarget& target, const auth::Login& caller);

  // Null, the default: all users are let in. The authenticator outlives the sessions.
  void SetAuthenticator(const auth::Authenticator* authenticator) {
    authenticator_ = authenticator;
  }
  // Closes the sessions of users who are no longer let in.
  void EndRevoked();
  // Ends each backend with `why` once its request is answered. OpenBackend must refuse by then.
  void EndBackends(const absl::Status& why);
  // Stops the requests that still run, and disconnects the clients that take no answers.
  void DisconnectAll();
  // Closed sessions count too, because they use the registry until they are destroyed.
  bool has_sessions() const { return alive_ > 0; }

  // OK if a backend could be opened now, apart from the limit on sessions.
  virtual absl::Status CheckServing() = 0;
  // The time limit of statements in a session that sets none. Zero: none, or not known here.
  virtual absl::Duration default_time_limit() { return absl::ZeroDuration(); }
  // Whether writes are refused here, as on a reader.
  virtual bool is_read_only() { return false; }

 private:
  friend class ClientSession;

  // UNAVAILABLE: no SQL is served now. RESOURCE_EXHAUSTED: too many sessions, if `is_counted`.
  virtual absl::StatusOr<std::shared_ptr<SessionBackend>> OpenBackend(const SessionClient& client,
                                                                      bool is_counted) = 0;
  // Whether the changes of users that are committed by now are in force.
  virtual bool AreUsersCurrent() { return true; }
  // Calls `done` when they are, or with the reason why they cannot be read.
  virtual void WhenUsersAreCurrent(const std::function<void(absl::Status)>& done) {
    done(absl::OkStatus());
  }
  // False: the database had no tables when the users were read, so an import may bring users.
  virtual bool HadTables() const { return true; }
  // Not OK: an import was unfinished then.
  virtual absl::Status CheckNoImport() const { return absl::OkStatus(); }
  // The target whose logins are served here; kAny: all are.
  virtual auth::Target served_target() { return auth::Target::kAny; }
  // For the client of an edge, of whom only the name is known here.
  virtual bool WasRemoved(const std::string& /*user*/) const { return false; }

  // Closes the user's sessions, except `changer`. CheckUser fails until Resume, so that the user
  // cannot take the write lock again before the change is made.
  void Suspend(const std::string& user, const ClientSession& changer);
  void Resume(const std::string& user);
  absl::Status CheckUser(const std::string& user) const;
  // The end of an error message. Empty: no session holds the write lock.
  std::string DescribeLockHolder() const;
  absl::Status CheckLogin(const auth::Login& login) const;
  // As LoginLimits::CheckTime and CheckNode.
  absl::Status CheckLimits(const std::string& user);
  void CloseIfRevoked(ClientSession& session) const;
  void Remove(uint32_t id);
  // Sessions are called, and released, without the lock.
  std::vector<std::shared_ptr<ClientSession>> All() const;

  std::atomic<const auth::Authenticator*> authenticator_{nullptr};
  std::atomic<size_t> alive_{0};
  std::atomic<bool> has_suspended_{false};  // spares each request the lock
  mutable std::mutex mutex_;                // of what follows
  std::map<uint32_t, std::weak_ptr<ClientSession>> sessions_;
  std::multiset<std::string> suspended_;
};

}  // namespace sextant::sql
