// NameService: tells clients where a database's compute nodes are (common/rpc/database_address.h).
//
// It needs no login, because every compute node tells strangers the same. It has a port of its own,
// so that the agent's port stays closed to callers without a certificate.
#pragma once

#include "agent/server/exchanger.h"
#include "sextant/v1/compute.grpc.pb.h"

namespace sextant::fleet {

class NameService final : public v1::ComputeService::Service {
 public:
  explicit NameService(const Exchanger* exchanger) : exchanger_(*exchanger) {}

  grpc::Status GetStatus(grpc::ServerContext* context, const v1::ComputeStatusRequest* request,
                         v1::ComputeStatus* answer) override;

 private:
  const Exchanger& exchanger_;
};

}  // namespace sextant::fleet
