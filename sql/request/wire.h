// Converts the types of types.h to the messages of SqlService, and back.
//
// All conversions move texts and blobs out of their argument. Protobuf allows only UTF-8 in a
// string, while SQLite stores any bytes, so other text is sent as a blob.
#pragma once

#include "sextant/v1/sql.pb.h"
#include "sql/request/types.h"

namespace sextant::sql {

void ToProto(Value value, v1::SqlValue* out);
Value FromProto(v1::SqlValue* in);

v1::SqlRequest ToProto(Request request);
// The request has passed CheckControlFields (wire_control.h).
Request FromProto(v1::SqlRequest* in);

void ToProto(Response response, v1::SqlResponse* out);
Response FromProto(v1::SqlResponse* in);

}  // namespace sextant::sql
