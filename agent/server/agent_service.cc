// See agent_service.h.
#include "agent/server/agent_service.h"

#include <algorithm>
#include <utility>

#include "common/base/database.h"
#include "common/channel/peer_certificate.h"
#include "common/rpc/revoked_callers.h"
#include "common/rpc/status.h"

namespace sextant::fleet {
namespace {

template <typename Message>
grpc::Status ReplyWith(absl::StatusOr<Message> result, Message* reply) {
  if (!result.ok()) return rpc::ToGrpc(result.status());
  *reply = *std::move(result);
  return grpc::Status::OK;
}

// Agents and commands rely on this record.
absl::Status CheckCatalog(const Catalog& catalog) {
  const DatabaseRecord* const own = FindDatabase(catalog, kCatalogDatabase);
  const bool has_acceptors = std::ranges::all_of(catalog.acceptors(), [&](const std::string& name) {
    return FindMachine(catalog, name) != nullptr;
  });
  if (own != nullptr && own->page_bytes() > 0 && has_acceptors) return absl::OkStatus();
  return absl::InvalidArgumentError("the catalog is not complete");
}

absl::Status CheckCaller(const grpc::ServerContext& context) {
  return channel::CheckNotRevoked(rpc::HolderOfCaller(context));
}

}  // namespace

grpc::Status AgentService::Exchange(grpc::ServerContext* context, const FleetState* heard,
                                    FleetState* answer) {
  absl::Status checked = CheckCaller(*context);
  // An agent ends when its own cluster refuses it, which another one must not bring about.
  if (!checked.ok() && heard->stamp().cluster() != 0 &&
      heard->stamp().cluster() != exchanger_.State().stamp().cluster()) {
    checked = absl::FailedPreconditionError("the clusters differ");
  }
  if (heard->has_catalog()) checked.Update(CheckCatalog(heard->catalog()));
  return ReplyWith(checked.ok() ? exchanger_.Answer(*heard) : checked, answer);
}

grpc::Status AgentService::OfferPlan(grpc::ServerContext* context, const Catalog* plan,
                                     Catalog* kept) {
  absl::Status checked = CheckCaller(*context);
  checked.Update(CheckCatalog(*plan));
  return ReplyWith(checked.ok() ? exchanger_.Offer(*plan) : checked, kept);
}

grpc::Status AgentService::UsePrograms(grpc::ServerContext* context,
                                       const v1::UseProgramsRequest* request,
                                       v1::Programs* programs) {
  const absl::Status checked = CheckCaller(*context);
  return ReplyWith(checked.ok() ? control_.UsePrograms(*request) : checked, programs);
}

grpc::Status AgentService::Restart(grpc::ServerContext* context, const v1::RestartRequest* request,
                                   v1::RestartResponse* /*response*/) {
  const absl::Status checked = CheckCaller(*context);
  return rpc::ToGrpc(checked.ok() ? control_.Restart(*request) : checked);
}

grpc::Status AgentService::SetRunning(grpc::ServerContext* context,
                                      const v1::SetRunningRequest* request,
                                      v1::RestartResponse* /*response*/) {
  const absl::Status checked = CheckCaller(*context);
  return rpc::ToGrpc(checked.ok() ? control_.SetRunning(*request) : checked);
}

grpc::Status AgentService::Sign(grpc::ServerContext* context, const v1::SignRequest* request,
                                v1::SignResponse* response) {
  const absl::Status checked = CheckCaller(*context);
  return ReplyWith(checked.ok() ? control_.Sign(rpc::HolderOfCaller(*context), *request) : checked,
                   response);
}

grpc::Status AgentService::UseAuthority(grpc::ServerContext* context,
                                        const v1::UseAuthorityRequest* request,
                                        v1::UseAuthorityResponse* /*response*/) {
  absl::Status checked = CheckCaller(*context);
  // An authority of the caller's own would outlast its revocation.
  if (rpc::HolderOfCaller(*context).kind != auth::Holder::Kind::kOther) {
    checked.Update(absl::PermissionDeniedError("this needs the certificate of an operator"));
  }
  return rpc::ToGrpc(checked.ok() ? control_.UseAuthority(*request) : checked);
}

}  // namespace sextant::fleet
