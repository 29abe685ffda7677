// SqlService over gRPC: streams become sessions, unary calls batches. Thin; SQL is
// compute-node/sql.
//
// It stays registered while executors come and go: until Attach, and after Detach, every call is
// refused. Callback API: no thread belongs to a client.
#pragma once

#include "compute-node/service/admission.h"
#include "compute-node/service/attachment.h"
#include "compute-node/service/database_users.h"
#include "compute-node/service/node_sessions.h"
#include "compute-node/service/session_call.h"
#include "compute-node/sql/executor.h"
#include "sextant/v1/sql.grpc.pb.h"

namespace sextant::server {

class SqlService final : public v1::SqlService::CallbackService {
 public:
  // `users`: null: everybody may do everything. Calls for another node than `node` are refused.
  explicit SqlService(DatabaseUsers* users = nullptr, std::string node = "");

  const std::string& node() const { return node_; }

  // Calls are taken once the users are known. `executor` lives until AwaitUnused has returned.
  void Attach(sql::SqlExecutor* executor);
  // Refuses new calls with `why`, and ends every session with it once the request that it is at is
  // answered; what it was sent besides is not run, and its client is told so. Batches run to their
  // end.
  void Detach(const absl::Status& why);
  // Ends the sessions of users who are no longer let in, whatever their protocol.
  void EndRevoked() { sessions_.EndRevoked(); }
  // Waits until no call uses the executor. Sessions whose clients take no answers are cut after
  // `patience`; what waits or runs ends only when the volume and the executor make it.
  void AwaitUnused(absl::Duration patience);

  // For a session of the SQL channel, or of gRPC. Errors: as a call is refused.
  absl::StatusOr<SessionOrigin> AdmitSession(std::string client, const Proof& proof,
                                             const Expectation& expected,
                                             sql::Protocol protocol = sql::Protocol::kChannel);
  Attachment<sql::SqlExecutor>& executor() { return executor_; }
  // The sessions of this node; the other protocols open theirs here too.
  NodeSessions& sessions() { return sessions_; }
  const NodeSessions& sessions() const { return sessions_; }

  grpc::ServerBidiReactor<v1::SqlRequest, v1::SqlResponse>* Session(
      grpc::CallbackServerContext* context) override;
  grpc::ServerUnaryReactor* Batch(grpc::CallbackServerContext* context,
                                  const v1::SqlRequest* request,
                                  v1::SqlResponse* response) override;
  grpc::ServerUnaryReactor* ListSessions(grpc::CallbackServerContext* context,
                                         const v1::ListSessionsRequest* request,
                                         v1::ListSessionsResponse* response) override;
  grpc::ServerUnaryReactor* KillSession(grpc::CallbackServerContext* context,
                                        const v1::KillSessionRequest* request,
                                        v1::KillSessionResponse* response) override;

 private:
  absl::StatusOr<SessionOrigin> AdmitCall(grpc::CallbackServerContext* context);
  absl::StatusOr<auth::Login> AdmitWithoutSession(grpc::CallbackServerContext* context);
  auth::Authenticator* authenticator() {
    return users_ != nullptr ? &users_->authenticator() : nullptr;
  }

  DatabaseUsers* const users_;
  const std::string node_;
  Attachment<sql::SqlExecutor> executor_;
  NodeSessions sessions_{&executor_, users_};
};

}  // namespace sextant::server
