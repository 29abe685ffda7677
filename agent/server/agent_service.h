// AgentService (proto/sextant/v1/fleet.proto). With TLS, only holders of a certificate reach it,
// and it refuses those that are revoked.
#pragma once

#include "agent/server/certifier.h"
#include "agent/server/exchanger.h"
#include "sextant/v1/fleet.grpc.pb.h"

namespace sextant::fleet {

class Agent;

class AgentService final : public v1::AgentService::Service {
 public:
  AgentService(Exchanger* exchanger, const Certifier* certifier, Agent* agent)
      : exchanger_(*exchanger), certifier_(*certifier), agent_(*agent) {}

  grpc::Status Exchange(grpc::ServerContext* context, const FleetState* heard,
                        FleetState* answer) override;
  grpc::Status OfferPlan(grpc::ServerContext* context, const Catalog* plan, Catalog* kept) override;
  grpc::Status UsePrograms(grpc::ServerContext* context, const v1::UseProgramsRequest* request,
                           v1::Programs* programs) override;
  grpc::Status Restart(grpc::ServerContext* context, const v1::RestartRequest* request,
                       v1::RestartResponse* response) override;
  grpc::Status SetRunning(grpc::ServerContext* context, const v1::SetRunningRequest* request,
                          v1::RestartResponse* response) override;
  grpc::Status Sign(grpc::ServerContext* context, const v1::SignRequest* request,
                    v1::SignResponse* response) override;
  grpc::Status UseAuthority(grpc::ServerContext* context, const v1::UseAuthorityRequest* request,
                            v1::UseAuthorityResponse* response) override;
  grpc::Status ProbeFolder(grpc::ServerContext* context, const v1::ProbeFolderRequest* request,
                           v1::ProbeFolderResponse* response) override;

 private:
  Exchanger& exchanger_;
  const Certifier& certifier_;
  Agent& agent_;
};

}  // namespace sextant::fleet
