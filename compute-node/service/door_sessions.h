// DoorSessions: SQL sessions for doors other than gRPC's, on the executor that SqlService works on,
// with the same limits. They end with it: their users are told why.
#pragma once

#include <memory>
#include <string>

#include "common/sql/sql_sessions.h"
#include "compute-node/service/sql_service.h"

namespace sextant::server {

class DoorSessions final : public frontend::SqlSessions {
 public:
  explicit DoorSessions(SqlService* service) : service_(*service) {}  // outlives all sessions

  absl::StatusOr<std::shared_ptr<frontend::SqlSession>> Open(std::string client,
                                                             auth::Login login) override;
  absl::Status CheckServing() override { return service_.executor().Take().status(); }

 private:
  SqlService& service_;
};

}  // namespace sextant::server
