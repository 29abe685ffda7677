// ClientSession is the session of one client, whatever its protocol. It applies the user's role,
// records what the session does, and knows whether it is busy, cancelled, killed or ended.
//
// The SQL runs on a SessionBackend, which is opened when it is needed. A protocol whose connections
// are mostly idle releases the backend between transactions, and the session keeps its id.
//
// Thread-safety: all methods from any thread. Execute, Connect and Release only while no request is
// running. The session ends with its last reference, and an open transaction is rolled back.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/auth/authenticator.h"
#include "common/base/instant.h"
#include "sql/request/types.h"
#include "sql/session/session_backend.h"

namespace sextant::sql {

class SessionRegistry;

enum class Protocol { kGrpc, kChannel, kMysql, kLibsql, kPlanetscale };

struct SessionClient {
  uint32_t id = 0;      // from SessionRegistry::NewId; 0: the registry chooses it
  std::string address;  // HOST:PORT
  Protocol protocol = Protocol::kGrpc;
  auth::Login login;

  ClientIdentity identity() const;
};

// One row of a session list.
struct SessionInfo {
  enum State { kIdle, kIdleInTransaction, kRunning, kEnding };

  ClientIdentity client;
  std::string edge;  // HOST:PORT of the edge that acts for the client; empty: there is none
  State state = kIdle;
  absl::Duration time;    // in that state
  std::string statement;  // a prefix of what runs, or ran last in the open transaction
  std::optional<absl::Duration> write_lock_time;
  LockWaits locks;
  std::vector<uint32_t> waits_for;  // the ids of the sessions in locks.awaited; set by the registry
  uint32_t waits_for_writer = 0;    // likewise, of the write lock's holder; 0: none

  const char* StateName() const;
  // "holds the write lock for 12 s (3 MiB written)". Empty: it does not hold it.
  std::string DescribeHold() const;
};

// Selects sessions by id, or all those of a user.
struct KillTarget {
  uint32_t id = 0;
  std::string user;
  bool is_only_statement = false;
  // If `key` is set, only the request with this ClientIdentity::key and this id.
  uint64_t key = 0, request_id = 0;
};

class ClientSession : public std::enable_shared_from_this<ClientSession> {
 public:
  // Made by SessionRegistry::Open.
  ClientSession(SessionRegistry* registry, SessionClient client);
  ~ClientSession();

  // Both are called on any thread, and must not block or call SetEvents.
  struct Events {
    std::function<void()> ended;       // why_ended() has changed; a request may still be running
    std::function<void()> disconnect;  // the client takes no answers, and the server cannot wait
  };
  // The previous events are not running when this returns.
  void SetEvents(Events events);

  // Opens the backend if there is none. Errors: why_ended(), and those of OpenBackend.
  absl::Status Connect();
  // As SessionBackend::Execute. Connects first, and answers with the error if that fails.
  void Execute(Request request, std::shared_ptr<ResponseSink> sink, std::function<void()> finished);
  // The client is gone: stops what runs.
  void Cancel();
  // Gives up the backend, and with it the transaction and the settings.
  void Release();

  // Not OK: the backend is lost or the session is closed, and the transaction is rolled back.
  absl::Status why_ended() const;
  // Not OK: the session was killed (CANCELLED) or its user was revoked. Release does not undo that.
  absl::Status why_closed() const;

  const SessionClient& client() const { return client_; }
  SessionRegistry& registry() const { return registry_; }

 private:
  friend class SessionRegistry;
  class Sink;
  enum class Match { kNo, kForbidden, kYes };

  // --- for the registry
  std::optional<SessionInfo> Describe() const;  // nullopt: it is over
  Match Kill(const KillTarget& target, const auth::Login& caller, const absl::Status& why);
  // Stops the running request, and takes no more.
  void Close(const absl::Status& why);
  // Drops the backend, if there is one, once the running request is answered.
  void EndBackend(const absl::Status& why);
  void Disconnect();

  absl::Status ConnectLocked(bool is_counted);
  absl::Status BeginRequest(Request* request);
  // Runs the request if it is `allowed`, and refuses it otherwise.
  void Run(absl::Status allowed, Request request, std::shared_ptr<ResponseSink> sink,
           std::function<void()> done);
  absl::Status AdmitWithoutLogin(Request* request);
  void Forward(Response response, const std::shared_ptr<ResponseSink>& sink,
               std::function<void(bool)> sent);
  void WithholdOnError(const absl::Status& why, const Response& response);
  absl::Status CheckLogin() const;
  void Deliver(Response response, const std::shared_ptr<ResponseSink>& sink,
               std::function<void(bool)> sent);
  void EndRequest();
  void CloseLocked(const absl::Status& why);
  void AfterEnd();
  void ResumeUser();
  bool has_no_login() const { return user().empty() && !client_.login.is_by_certificate; }
  const std::string& user() const { return proxied_ ? proxied_->user : client_.login.user; }

  SessionRegistry& registry_;
  const SessionClient client_;

  // Used by the running request alone.
  bool has_managed_users_ = false;   // in the current transaction
  bool was_managing_users_ = false;  // when the request began; such a transaction may finish
  bool has_shown_rows_ = false;
  bool may_meet_import_ = false;  // It has no login, and the database had no tables when it began.
  absl::Status why_only_reads_;
  size_t results_sent_ = 0;
  std::optional<Error> withheld_;  // takes the place of all further results
  std::string suspended_user_;     // until that transaction ends; empty: none

  mutable std::mutex mutex_;  // of what follows
  std::shared_ptr<SessionBackend> backend_;
  // The client of an edge, while its request runs or something of its own is on the backend.
  std::optional<ClientIdentity> proxied_;
  uint64_t key_ = 0, request_id_ = 0;  // of the last request
  std::string statement_;
  Instant since_;
  bool is_busy_ = false, in_transaction_ = false;
  bool is_cancelled_ = false, is_interrupted_ = false;
  absl::Status why_ended_, why_closed_;

  std::mutex events_mutex_;  // held while an event runs
  Events events_;
};

}  // namespace sextant::sql
