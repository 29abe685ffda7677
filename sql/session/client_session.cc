// See client_session.h.
#include "sql/session/client_session.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "sql/session/session_registry.h"

namespace sextant::sql {
namespace {

constexpr size_t kListedBytes = 1024;

// Joins the statements, and cuts them at a character.
void CopyPrefix(const std::vector<Statement>& statements, std::string* prefix) {
  prefix->clear();
  for (const Statement& statement : statements) {
    if (!prefix->empty()) prefix->append("; ");
    if (statement.lock_call != nullptr) prefix->append("CALL named_lock");
    if (statement.step != nullptr) prefix->append("CALL shard_step");
    const std::string& sql = statement.sql;
    size_t size = std::min(sql.size(), kListedBytes - std::min(kListedBytes, prefix->size()));
    while (size > 0 && size < sql.size() && (sql[size] & 0xc0) == 0x80) --size;
    prefix->append(sql, 0, size);
    if (size < sql.size() || prefix->size() >= kListedBytes) return;
  }
}

}  // namespace

ClientIdentity SessionClient::identity() const {
  constexpr const char* kNames[] = {"grpc", "channel", "mysql", "libsql", "planetscale"};
  return {.session_id = id,
          .user = login.user,
          .address = address,
          .protocol = kNames[static_cast<int>(protocol)]};
}

const char* SessionInfo::StateName() const {
  constexpr const char* kNames[] = {"idle", "idle in transaction", "running", "ending"};
  return kNames[state];
}

std::string SessionInfo::DescribeHold() const {
  if (!write_lock_time.has_value()) return "";
  return Text("holds the write lock for ", absl::ToInt64Seconds(*write_lock_time), " s",
              locks.progress.empty() ? "" : Text(" (", locks.progress, ")"));
}

class ClientSession::Sink final : public ResponseSink {
 public:
  Sink(ClientSession* session, std::shared_ptr<ResponseSink> sink)
      : session_(*session), sink_(std::move(sink)) {}

  void Send(Response response, std::function<void(bool)> sent) override {
    session_.Forward(std::move(response), sink_, std::move(sent));
  }
  bool is_one_shot() const override { return sink_->is_one_shot(); }
  void Abort() override { sink_->Abort(); }

 private:
  ClientSession& session_;  // kept alive by the request's `finished`
  const std::shared_ptr<ResponseSink> sink_;
};

ClientSession::ClientSession(SessionRegistry* registry, SessionClient client)
    : registry_(*registry), client_(std::move(client)), since_(run::Now()) {}

ClientSession::~ClientSession() {
  ResumeUser();
  registry_.Remove(client_.id);
}

void ClientSession::SetEvents(Events events) {
  std::lock_guard lock(events_mutex_);
  events_ = std::move(events);
}

absl::Status ClientSession::Connect() {
  std::lock_guard lock(mutex_);
  return ConnectLocked(/*is_counted=*/true);
}

// The lock is held while the backend is opened, so that EndBackend cannot miss it.
absl::Status ClientSession::ConnectLocked(bool is_counted) {
  if (!why_ended_.ok() || backend_ != nullptr) return why_ended_;
  ASSIGN_OR_RETURN(backend_, registry_.OpenBackend(client_, is_counted));
  if (is_cancelled_) backend_->Cancel(absl::OkStatus());
  return absl::OkStatus();
}

void ClientSession::Execute(Request request, std::shared_ptr<ResponseSink> sink,
                            std::function<void()> finished) {
  auto done = [self = shared_from_this(), finished = std::move(finished)] {
    self->EndRequest();
    finished();
  };
  absl::Status begun = BeginRequest(&request);
  // An import brings its users and its rows with one commit, which no session announces.
  may_meet_import_ = has_no_login() && !was_managing_users_ && !registry_.HadTables();
  if (!begun.ok() || !may_meet_import_ || registry_.AreUsersCurrent()) {
    return Run(std::move(begun), std::move(request), std::move(sink), std::move(done));
  }
  registry_.WhenUsersAreCurrent([this, waiting = std::make_shared<Request>(std::move(request)),
                                 sink = std::move(sink),
                                 done = std::move(done)](const absl::Status& current) {
    Run(current, std::move(*waiting), sink, done);
  });
}

// A write could wait for the last commit of an import, and then run on what that has brought.
absl::Status ClientSession::AdmitWithoutLogin(Request* request) {
  if (may_meet_import_ && !request->manages_users && !request->shard.has_value()) {
    why_only_reads_ = registry_.CheckNoImport();
    if (!why_only_reads_.ok()) request->role = auth::Role::kReader;
  }
  // An edge with a login of its own learns of the first user later than this node does.
  // Routers may leave the user out.
  const bool is_of_edge = proxied_ && !request->shard.has_value() && !client_.login.user.empty();
  if (!may_meet_import_ && !is_of_edge) return absl::OkStatus();
  absl::Status allowed = registry_.CheckLogin({});
  if (absl::IsUnauthenticated(allowed)) Close(allowed);
  return allowed;
}

void ClientSession::Run(absl::Status allowed, Request request, std::shared_ptr<ResponseSink> sink,
                        std::function<void()> done) {
  why_only_reads_ = absl::OkStatus();
  if (allowed.ok() && has_no_login() && !was_managing_users_) allowed = AdmitWithoutLogin(&request);
  if (!allowed.ok()) {
    Response refused{.id = request.id, .is_last = true};
    refused.error =
        ErrorFromStatus(allowed, why_closed().ok() && !absl::IsFailedPrecondition(allowed));
    return Forward(std::move(refused), sink, [done = std::move(done)](bool) { done(); });
  }
  // Nobody changes backend_ during a request, but the request may end inside this call.
  const std::shared_ptr<SessionBackend> backend = backend_;
  backend->Execute(std::move(request), std::make_shared<Sink>(this, std::move(sink)),
                   std::move(done));
}

absl::Status ClientSession::BeginRequest(Request* request) {
  const bool is_admin = client_.login.role == auth::Role::kAdmin;
  request->role = std::min(request->role, client_.login.role);
  std::optional<ClientIdentity> proxied = std::exchange(request->on_behalf_of, std::nullopt);
  const uint64_t key = proxied ? proxied->key : 0;
  was_managing_users_ = has_managed_users_;
  results_sent_ = 0;
  withheld_.reset();
  {
    std::lock_guard lock(mutex_);
    is_busy_ = true;
    RETURN_IF_ERROR(why_ended_);
    since_ = run::Now();
    request_id_ = request->id;
    CopyPrefix(request->statements, &statement_);
    if (is_admin) proxied_ = std::move(proxied);
    if (std::exchange(key_, key) != key && backend_ != nullptr) {
      // The edge has passed its connection to another client, who gets a new backend in the old
      // one's place: nothing of the previous client is left then.
      const std::shared_ptr<SessionBackend> previous = std::exchange(backend_, nullptr);
      why_ended_ = ConnectLocked(/*is_counted=*/false);
    }
    // Users can be revoked even when all sessions are taken.
    RETURN_IF_ERROR(ConnectLocked(/*is_counted=*/!(request->manages_users && is_admin)));
  }
  if (request->manages_users && request->role == auth::Role::kAdmin) {
    has_managed_users_ = true;
    if (!request->ends_sessions_of.empty()) {
      ResumeUser();
      suspended_user_ = request->ends_sessions_of;
      registry_.Suspend(suspended_user_, *this);
    } else if (suspended_user_ != user()) {
      // A router reaches the other shards only with later statements of the transaction. It acts
      // for this session's user, so a shard would end this session too if that user were named.
      request->ends_sessions_of = suspended_user_;
    }
  }
  // An admin who changes their own user reaches this node a second time, through its router.
  const bool may_be_changer = request->shard.has_value() && request->manages_users && is_admin;
  // Suspend either finds this request under its user, or is seen here.
  absl::Status allowed =
      user() == suspended_user_ || may_be_changer ? absl::OkStatus() : registry_.CheckUser(user());
  // An edge learns of a removal later than this node does.
  if (allowed.ok() && proxied_ && !was_managing_users_ && registry_.WasRemoved(user()) &&
      registry_.AreUsersCurrent()) {
    allowed = CheckLogin();
  }
  if (allowed.ok()) allowed = registry_.CheckLimits(user());
  // An edge that has chosen the wrong node goes on elsewhere.
  if (!allowed.ok() && !absl::IsFailedPrecondition(allowed)) Close(allowed);
  return allowed;
}

absl::Status ClientSession::CheckLogin() const {
  if (!proxied_ || !registry_.WasRemoved(user())) return registry_.CheckLogin(client_.login);
  return absl::UnauthenticatedError(Text("the user ", user(), " was removed"));
}

// The rows may be of a commit that follows the revocation of their user, or the creation of the
// first one. A client without a login has no rights to lose, so only its admission is checked.
void ClientSession::Forward(Response response, const std::shared_ptr<ResponseSink>& sink,
                            std::function<void(bool)> sent) {
  const bool has_rows = std::ranges::any_of(response.results, [](const StatementResult& result) {
    return !result.columns.empty() || !result.rows.empty();
  });
  if (!has_rows || was_managing_users_ || withheld_.has_value() ||
      (user().empty() && !may_meet_import_ && std::exchange(has_shown_rows_, true))) {
    return Deliver(std::move(response), sink, std::move(sent));
  }
  if (registry_.AreUsersCurrent()) {
    WithholdOnError(CheckLogin(), response);
    return Deliver(std::move(response), sink, std::move(sent));
  }
  auto shared = std::make_shared<Response>(std::move(response));
  registry_.WhenUsersAreCurrent(
      [this, shared, sink, sent = std::move(sent)](const absl::Status& current) mutable {
        WithholdOnError(current.ok() ? CheckLogin() : current, *shared);
        Deliver(std::move(*shared), sink, std::move(sent));
      });
}

// The statements have run, and may have committed.
void ClientSession::WithholdOnError(const absl::Status& why, const Response& response) {
  if (why.ok()) return;
  withheld_ = ErrorFromStatus(why, /*is_retriable=*/false);
  withheld_->outcome = Outcome::kUnknown;
  withheld_->statement_index = results_sent_ - (response.results[0].is_continuation ? 1 : 0);
  Close(absl::IsUnauthenticated(why) ? why : absl::CancelledError(why.message()));
}

void ClientSession::Deliver(Response response, const std::shared_ptr<ResponseSink>& sink,
                            std::function<void(bool)> sent) {
  if (withheld_.has_value()) {
    if (!response.is_last) return sent(true);
    response.results.clear();
    response.error = withheld_;
    response.statements_done = std::min(response.statements_done, withheld_->statement_index);
  }
  results_sent_ += std::ranges::count(response.results, false, &StatementResult::is_continuation);
  response.session_id = client_.id;
  if (!response.is_last) return sink->Send(std::move(response), std::move(sent));
  const bool in_transaction = response.in_transaction && !response.is_rolled_back;
  {
    std::lock_guard lock(mutex_);
    in_transaction_ = in_transaction;
    if (response.error) response.error->ends_session |= !why_closed_.ok();
    if (!response.in_transaction && !response.has_state) proxied_.reset();
    if (!in_transaction) statement_.clear();
  }
  if (response.error && response.error->code == absl::StatusCode::kPermissionDenied &&
      !why_only_reads_.ok()) {
    response.error->code = why_only_reads_.code();
    response.error->message = Text(why_only_reads_.message());
  }
  if (response.error && response.error->is_write_lock_timeout) {
    response.error->message += registry_.DescribeLockHolder();
  }
  if (in_transaction || !std::exchange(has_managed_users_, false)) {
    return sink->Send(std::move(response), std::move(sent));
  }
  // A change of the users is in force when its client gets the answer.
  auto shared = std::make_shared<Response>(std::move(response));
  registry_.WhenUsersAreCurrent(
      [this, shared, sink, sent = std::move(sent)](const absl::Status& /*current*/) mutable {
        ResumeUser();
        sink->Send(std::move(*shared), std::move(sent));
      });
}

void ClientSession::EndRequest() {
  std::shared_ptr<SessionBackend> ended;  // destroyed without the lock
  std::lock_guard lock(mutex_);
  is_busy_ = false;
  since_ = run::Now();
  if (std::exchange(is_interrupted_, false) && backend_) backend_->Interrupt(absl::OkStatus());
  if (!why_ended_.ok()) ended = std::move(backend_);
}

void ClientSession::ResumeUser() {
  if (!suspended_user_.empty()) registry_.Resume(std::exchange(suspended_user_, {}));
}

void ClientSession::Cancel() {
  std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  if (backend_ != nullptr) backend_->Cancel(absl::OkStatus());
}

void ClientSession::Release() {
  std::shared_ptr<SessionBackend> released;  // destroyed without the lock
  std::lock_guard lock(mutex_);
  released = std::move(backend_);
  in_transaction_ = false;
  statement_.clear();
  if (why_closed_.ok()) why_ended_ = absl::OkStatus();
}

absl::Status ClientSession::why_ended() const {
  std::lock_guard lock(mutex_);
  return why_ended_;
}

absl::Status ClientSession::why_closed() const {
  std::lock_guard lock(mutex_);
  return why_closed_;
}

std::optional<SessionInfo> ClientSession::Describe() const {
  std::lock_guard lock(mutex_);
  const bool is_closed = !why_closed_.ok();
  if (is_closed && !is_busy_) return std::nullopt;
  const bool in_transaction = in_transaction_ && backend_ != nullptr;
  return SessionInfo{.client = proxied_ ? *proxied_ : client_.identity(),
                     .edge = proxied_ ? client_.address : "",
                     .state = is_closed        ? SessionInfo::kEnding
                              : is_busy_       ? SessionInfo::kRunning
                              : in_transaction ? SessionInfo::kIdleInTransaction
                                               : SessionInfo::kIdle,
                     .time = run::Now() - since_,
                     .statement = statement_,
                     .write_lock_time = backend_ ? backend_->write_lock_time() : std::nullopt,
                     .locks = backend_ ? backend_->lock_waits() : LockWaits()};
}

ClientSession::Match ClientSession::Kill(const KillTarget& target, const auth::Login& caller,
                                         const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    const uint32_t id = proxied_ ? proxied_->session_id : client_.id;
    const bool is_named = target.user.empty() ? id == target.id : user() == target.user;
    const bool is_other_request =
        target.key != 0 && (target.key != key_ || target.request_id != request_id_ || !is_busy_);
    if (!is_named || is_other_request || (!why_closed_.ok() && !is_busy_)) return Match::kNo;
    if (caller.role != auth::Role::kAdmin && caller.user != user()) return Match::kForbidden;
    if (target.is_only_statement) {
      is_interrupted_ = is_busy_ && backend_ != nullptr;
      if (is_interrupted_) backend_->Interrupt(why);
      return Match::kYes;
    }
    CloseLocked(why);
  }
  AfterEnd();
  return Match::kYes;
}

void ClientSession::Close(const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    CloseLocked(why);
  }
  AfterEnd();
}

void ClientSession::CloseLocked(const absl::Status& why) {
  if (!why_closed_.ok()) return;
  why_closed_ = why;
  // An edge may have passed its connection on already. The next client is not the one who is
  // refused, and only has to connect again.
  why_ended_ = proxied_ ? absl::CancelledError(why.message()) : why;
  if (backend_ != nullptr) backend_->Cancel(why);
}

void ClientSession::EndBackend(const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    if (backend_ == nullptr || !why_closed_.ok()) return;
    why_ended_ = why;
  }
  AfterEnd();
}

void ClientSession::AfterEnd() {
  {
    std::shared_ptr<SessionBackend> ended;  // destroyed without the lock
    std::lock_guard lock(mutex_);
    if (!is_busy_ && !why_ended_.ok()) ended = std::move(backend_);
  }
  std::lock_guard lock(events_mutex_);
  if (events_.ended) events_.ended();
}

void ClientSession::Disconnect() {
  {
    std::lock_guard lock(mutex_);
    if (backend_ != nullptr) backend_->Cancel(absl::OkStatus());
  }
  std::lock_guard lock(events_mutex_);
  if (events_.disconnect) events_.disconnect();
}

}  // namespace sextant::sql
