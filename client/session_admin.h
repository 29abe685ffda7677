// The calls that list and kill the sessions of one compute node. They are not installed.
//
// Their errors are in sql.proto.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::client {

absl::StatusOr<v1::ListSessionsResponse> ListSessions(const std::string& address,
                                                      absl::Duration timeout);
absl::StatusOr<v1::KillSessionResponse> KillSession(const std::string& address,
                                                    const v1::KillSessionRequest& request,
                                                    absl::Duration timeout);

}  // namespace sextant::client
