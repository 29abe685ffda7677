// SqlService over gRPC: streams become sessions, unary calls batches. Thin; SQL is
// compute-node/sql.
//
// It stays registered while executors come and go: until Attach, and after Detach, every call is
// refused. Callback API: no thread belongs to a client.
#pragma once

#include "common/auth/open_calls.h"
#include "compute-node/service/admission.h"
#include "compute-node/service/attachment.h"
#include "compute-node/service/database_users.h"
#include "compute-node/service/session_call.h"
#include "compute-node/sql/executor.h"
#include "sextant/v1/sql.grpc.pb.h"

namespace sextant::server {

class SqlService final : public v1::SqlService::CallbackService {
 public:
  // `users`: null: everybody may do everything.
  explicit SqlService(DatabaseUsers* users = nullptr);

  // Calls are taken once the users are known. `executor` lives until AwaitUnused has returned.
  void Attach(sql::SqlExecutor* executor);
  // Refuses new calls with `why`, and ends every session with it once the request that it is at is
  // answered; what it was sent besides is not run, and its client is told so. Batches run to their
  // end.
  void Detach(const absl::Status& why);
  // Ends the sessions of users who are no longer let in, also at other doors.
  void EndRevoked() { sessions_.EndRevoked(); }
  // Waits until no call uses the executor. Sessions whose clients take no answers are cut after
  // `patience`; what waits or runs ends only when the volume and the executor make it.
  void AwaitUnused(absl::Duration patience);

  // For a session that comes by other means than gRPC. Errors: as a call is refused.
  absl::StatusOr<SessionOrigin> AdmitSession(std::string client, const Proof& proof);

  // For other doors to the same executor (door_sessions.h).
  Attachment<sql::SqlExecutor>& executor() { return executor_; }
  OpenCalls& sessions() { return sessions_; }

  grpc::ServerBidiReactor<v1::SqlRequest, v1::SqlResponse>* Session(
      grpc::CallbackServerContext* context) override;
  grpc::ServerUnaryReactor* Batch(grpc::CallbackServerContext* context,
                                  const v1::SqlRequest* request,
                                  v1::SqlResponse* response) override;

 private:
  auth::Authenticator* authenticator() {
    return users_ != nullptr ? &users_->authenticator() : nullptr;
  }

  DatabaseUsers* const users_;
  Attachment<sql::SqlExecutor> executor_;
  OpenCalls sessions_;
};

}  // namespace sextant::server
