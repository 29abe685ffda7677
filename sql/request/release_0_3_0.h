// The forms in which release 0.3.0 sends control data: in SQL text, in named parameters, and in
// the messages of errors. No other file knows them. They serve a rolling upgrade.
#pragma once

#include "sextant/v1/sql.pb.h"

namespace sextant::sql::release_0_3_0 {

// In a node, for a request without has_control_fields. What is malformed stays SQL, and fails.
void ReadRequest(v1::SqlRequest* request);
void WriteResponse(v1::SqlResponse* response);

// In an edge or a router, for a node without takes_control_fields.
void WriteRequest(v1::SqlRequest* request);
void ReadResponse(v1::SqlResponse* response);

}  // namespace sextant::sql::release_0_3_0
