// The responses that the edge gives to its own clients.
#pragma once

#include "absl/status/status.h"
#include "sextant/v1/sql.pb.h"
#include "sql/request/types.h"

namespace sextant::edge {

// A node's response. Moves texts and blobs out of the message.
sql::Response Relayed(v1::SqlResponse* message);

// Makes a conflict of a node's error after which the edge has dropped the transaction, so that the
// client retries that. `in_transaction`: the client has yet to end it.
void ReportAsRolledBack(bool in_transaction, v1::SqlResponse* message);

// For a request that ended with an error of client/. Where a transaction is open it is lost, and
// its client has yet to end it.
sql::Response BrokenOff(uint64_t id, const absl::Status& why, bool in_transaction);

}  // namespace sextant::edge
