// types.h <-> sextant.v1 SqlService messages. Internal to client/.
#pragma once

#include "absl/status/status.h"
#include "client/types.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::client {

v1::SqlRequest ToProto(Request request);
// Moves the results and the position of a response into `reply`, or returns its error.
absl::Status AddTo(Reply* reply, v1::SqlResponse* message);

}  // namespace sextant::client
