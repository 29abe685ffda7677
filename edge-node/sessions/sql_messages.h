// What doors ask and are answered, in SqlService's messages and back.
#pragma once

#include "absl/status/status.h"
#include "common/sql/types.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::edge {

v1::SqlRequest ToProto(sql::Request request);
// Moves texts and blobs out of the message.
sql::Response FromProto(v1::SqlResponse* in);

// For a request that ended with an error of client/. Where a transaction is open it is lost, and
// its client has yet to end it.
sql::Response BrokenOff(uint64_t id, const absl::Status& why, bool in_transaction);

}  // namespace sextant::edge
