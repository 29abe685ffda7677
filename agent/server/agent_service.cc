// See agent_service.h.
#include "agent/server/agent_service.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "agent/client/shared_folder.h"
#include "agent/core/access.h"
#include "agent/server/agent.h"
#include "common/base/database.h"
#include "common/base/status.h"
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

// Every method does its work through this function, so that no revoked caller reaches the agent.
// The agent does not let gRPC refuse such callers, because Exchange must see the refusal.
template <typename Work>
std::invoke_result_t<Work> UnlessRevoked(const grpc::ServerContext& context, const Work& work) {
  RETURN_IF_ERROR(channel::CheckNotRevoked(rpc::HolderOfCaller(context)));
  return work();
}

}  // namespace

grpc::Status AgentService::Exchange(grpc::ServerContext* context, const FleetState* heard,
                                    FleetState* answer) {
  absl::StatusOr<FleetState> state = UnlessRevoked(*context, [&]() -> absl::StatusOr<FleetState> {
    if (heard->has_catalog()) RETURN_IF_ERROR(CheckCatalog(heard->catalog()));
    return exchanger_.Answer(*heard);
  });
  // An agent ends when its own cluster refuses it, which another cluster must not bring about.
  if (absl::IsUnauthenticated(state.status())) {
    const std::string theirs = heard->stamp().cluster() != 0
                                   ? ClusterIdOf(heard->stamp().cluster())
                                   : rpc::HolderOfCaller(*context).cluster;
    if (!theirs.empty() && theirs != ClusterIdOf(exchanger_.State().stamp().cluster())) {
      state = absl::FailedPreconditionError("the clusters differ");
    }
  }
  return ReplyWith(std::move(state), answer);
}

grpc::Status AgentService::OfferPlan(grpc::ServerContext* context, const Catalog* plan,
                                     Catalog* kept) {
  const auto offer = [&]() -> absl::StatusOr<Catalog> {
    RETURN_IF_ERROR(CheckCatalog(*plan));
    return exchanger_.Offer(*plan);
  };
  return ReplyWith(UnlessRevoked(*context, offer), kept);
}

grpc::Status AgentService::UsePrograms(grpc::ServerContext* context,
                                       const v1::UseProgramsRequest* request,
                                       v1::Programs* programs) {
  const auto use = [&] { return agent_.UsePrograms(*request); };
  return ReplyWith(UnlessRevoked(*context, use), programs);
}

grpc::Status AgentService::Restart(grpc::ServerContext* context, const v1::RestartRequest* request,
                                   v1::RestartResponse* /*response*/) {
  return rpc::ToGrpc(UnlessRevoked(*context, [&] { return agent_.Restart(*request); }));
}

grpc::Status AgentService::SetRunning(grpc::ServerContext* context,
                                      const v1::SetRunningRequest* request,
                                      v1::RestartResponse* /*response*/) {
  return rpc::ToGrpc(UnlessRevoked(*context, [&] { return agent_.SetRunning(*request); }));
}

grpc::Status AgentService::Sign(grpc::ServerContext* context, const v1::SignRequest* request,
                                v1::SignResponse* response) {
  const auto sign = [&] {
    return certifier_.Sign(exchanger_.State().stamp(), rpc::HolderOfCaller(*context), *request);
  };
  return ReplyWith(UnlessRevoked(*context, sign), response);
}

grpc::Status AgentService::UseAuthority(grpc::ServerContext* context,
                                        const v1::UseAuthorityRequest* request,
                                        v1::UseAuthorityResponse* /*response*/) {
  return rpc::ToGrpc(UnlessRevoked(*context, [&] {
    // An authority of the caller's own would outlast its revocation.
    return rpc::HolderOfCaller(*context).kind == auth::Holder::Kind::kOther
               ? agent_.UseAuthority(*request)
               : absl::PermissionDeniedError("this needs the certificate of an operator");
  }));
}

grpc::Status AgentService::ProbeFolder(grpc::ServerContext* context,
                                       const v1::ProbeFolderRequest* request,
                                       v1::ProbeFolderResponse* /*response*/) {
  return rpc::ToGrpc(UnlessRevoked(*context, [&] { return AnswerFolderProbe(*request); }));
}

}  // namespace sextant::fleet
