// See sql_service.h.
#include "compute-node/service/sql_service.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/status.h"
#include "common/rpc/nothing_done.h"
#include "common/rpc/status.h"
#include "common/sql/wire.h"
#include "compute-node/service/refused_call.h"

namespace sextant::server {
namespace {

using ExecutorUse = Attachment<sql::SqlExecutor>::Use;
using SqlReactor = grpc::ServerBidiReactor<v1::SqlRequest, v1::SqlResponse>;

// gRPC says "ipv4:127.0.0.1:4711".
std::string ClientOf(const grpc::CallbackServerContext& context) {
  const std::string peer = context.peer();
  return peer.substr(peer.find(':') + 1);
}

// A client's stream. It deletes itself in OnDone, which comes after Finish.
class GrpcSession final : public SqlReactor, private SessionCall {
 public:
  GrpcSession(grpc::CallbackServerContext* context, SessionOrigin origin)
      : SessionCall(std::move(origin)), context_(*context) {}

  void Start() { Open(); }
  void OnReadDone(bool ok) override { OnMessage(ok); }
  void OnWriteDone(bool ok) override { OnWritten(ok); }
  void OnCancel() override { OnGone(); }
  void OnDone() override {
    Leave();
    delete this;
  }

 private:
  // --- SessionCall
  void Opened() override {
    // Tells the client that from here on a lost stream may have done something (sql.proto).
    context_.AddInitialMetadata("sextant-session", "open");
    context_.AddInitialMetadata("sextant-pieces", "taken");
    StartSendInitialMetadata();
    ReadNext();
  }
  void ReadNext() override { StartRead(&incoming()); }
  void Write(const v1::SqlResponse& message) override { StartWrite(&message); }
  void Finish(const absl::Status& why) override {
    if (!why.ok()) rpc::SayNothingWasDone(&context_);
    SqlReactor::Finish(rpc::ToGrpc(why));
  }
  void Cancel() override { context_.TryCancel(); }

  grpc::CallbackServerContext& context_;
};

class BatchReactor final : public grpc::ServerUnaryReactor {
 public:
  BatchReactor(ExecutorUse use, std::string client, sql::Request request, v1::SqlResponse* response)
      : use_(std::move(use)),
        client_(std::move(client)),
        request_(std::move(request)),
        response_(response) {}

  // On the pool, for a connection may have to be opened.
  void Start() {
    const auto limit = use_->StartClock(&request_);
    use_->pool().Post([this] { Run(); }, limit);
  }

  void OnCancel() override {
    std::function<void()> cancel;
    {
      std::lock_guard lock(mutex_);
      is_cancelled_ = true;
      cancel = cancel_;
    }
    if (cancel) cancel();
  }
  void OnDone() override { delete this; }

 private:
  void Run() {
    std::function<void()> cancel = use_->Batch(
        std::move(request_),
        [this](sql::Response response) {
          sql::ToProto(std::move(response), response_);
          Release();
        },
        client_);
    bool is_cancelled = false;
    {
      std::lock_guard lock(mutex_);
      cancel_ = cancel;
      is_cancelled = is_cancelled_;
    }
    if (is_cancelled) cancel();
    Release();
  }

  // Both Run and the batch have to be done with this object before it may go.
  void Release() {
    if (users_.fetch_sub(1) == 1) Finish(grpc::Status::OK);
  }

  const ExecutorUse use_;
  const std::string client_;
  sql::Request request_;
  v1::SqlResponse* const response_;
  std::atomic<int> users_{2};
  std::mutex mutex_;
  bool is_cancelled_ = false;
  std::function<void()> cancel_;
};

}  // namespace

SqlService::SqlService(DatabaseUsers* users)
    : users_(users),
      executor_(absl::UnavailableError(
          "the volume is not open on this node, which may still be recovering: retry, or ask "
          "ComputeService what it waits for")) {
  sessions_.SetAuthenticator(authenticator());
}

void SqlService::Attach(sql::SqlExecutor* executor) {
  sessions_.Reset();
  if (users_ == nullptr) return executor_.Attach(executor);
  users_->Attach(executor, [this, executor] { executor_.Attach(executor); });
}

void SqlService::Detach(const absl::Status& why) {
  if (users_ != nullptr) users_->Detach(why);
  executor_.Detach(why);
  sessions_.EndAll(why);
}

void SqlService::AwaitUnused(absl::Duration patience) {
  if (users_ != nullptr) users_->AwaitUnused();
  if (executor_.AwaitUnused(patience)) return;
  sessions_.CancelAll();
  executor_.AwaitUnused();
}

absl::StatusOr<SessionOrigin> SqlService::AdmitSession(std::string client, const Proof& proof) {
  ASSIGN_OR_RETURN(ExecutorUse use, executor_.Take());
  ASSIGN_OR_RETURN(auth::Login login, Admit(authenticator(), proof, auth::Deed::kReadRows));
  return SessionOrigin{std::move(client), std::move(login), std::move(use), &sessions_, users_};
}

grpc::ServerBidiReactor<v1::SqlRequest, v1::SqlResponse>* SqlService::Session(
    grpc::CallbackServerContext* context) {
  absl::StatusOr<ExecutorUse> use = executor_.Take();
  if (!use.ok()) return new RefusedCall<SqlReactor>(use.status());
  absl::StatusOr<auth::Login> login = Admit(authenticator(), *context, auth::Deed::kReadRows);
  if (!login.ok()) {
    rpc::SayNothingWasDone(context);
    return new RefusedCall<SqlReactor>(login.status());
  }
  auto* const session = new GrpcSession(
      context, {ClientOf(*context), *std::move(login), *std::move(use), &sessions_, users_});
  session->Start();
  return session;
}

grpc::ServerUnaryReactor* SqlService::Batch(grpc::CallbackServerContext* context,
                                            const v1::SqlRequest* request,
                                            v1::SqlResponse* response) {
  absl::StatusOr<ExecutorUse> use = executor_.Take();
  const absl::StatusOr<auth::Login> login =
      use.ok() ? Admit(authenticator(), *context, auth::Deed::kReadRows) : use.status();
  if (!login.ok()) {
    rpc::SayNothingWasDone(context);
    auto* const refused = context->DefaultReactor();
    refused->Finish(rpc::ToGrpc(login.status()));
    return refused;
  }
  v1::SqlRequest ours = *request;  // gRPC's is const, so its texts are copied, not moved
  ours.set_takes_pieces(false);    // there is one message to answer with
  sql::Request asked = sql::FromProto(&ours);
  asked.role = std::min(login->role, asked.role);
  auto* const reactor =
      new BatchReactor(*std::move(use), ClientOf(*context), std::move(asked), response);
  reactor->Start();
  return reactor;
}

}  // namespace sextant::server
