// See agent_service.h.
#include "cli/fleet/agent/agent_service.h"

#include <algorithm>
#include <utility>

#include "common/base/database.h"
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

}  // namespace

grpc::Status AgentService::Exchange(grpc::ServerContext* /*context*/, const FleetState* heard,
                                    FleetState* answer) {
  const absl::Status checked =
      heard->has_catalog() ? CheckCatalog(heard->catalog()) : absl::OkStatus();
  return ReplyWith(checked.ok() ? exchanger_.Answer(*heard) : checked, answer);
}

grpc::Status AgentService::OfferPlan(grpc::ServerContext* /*context*/, const Catalog* plan,
                                     Catalog* kept) {
  const absl::Status checked = CheckCatalog(*plan);
  return ReplyWith(checked.ok() ? exchanger_.Offer(*plan) : checked, kept);
}

grpc::Status AgentService::UsePrograms(grpc::ServerContext* /*context*/,
                                       const v1::UseProgramsRequest* request,
                                       v1::Programs* programs) {
  return ReplyWith(control_.UsePrograms(*request), programs);
}

grpc::Status AgentService::Restart(grpc::ServerContext* /*context*/,
                                   const v1::RestartRequest* request,
                                   v1::RestartResponse* /*response*/) {
  return rpc::ToGrpc(control_.Restart(*request));
}

}  // namespace sextant::fleet
