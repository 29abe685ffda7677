// sql/types.h <-> sextant.v1 SqlService messages, at the service's edge.
#pragma once

#include "common/sql/types.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::server {

// Moves texts and blobs out of the message.
sql::Request FromProto(v1::SqlRequest* in);
sql::Value FromProto(v1::SqlValue* in);
// Text that is not valid UTF-8 (SQLite stores any bytes) goes as a blob, for protobuf allows no
// other.
void ToProto(sql::Response response, v1::SqlResponse* out);
void ToProto(sql::Value value, v1::SqlValue* out);

}  // namespace sextant::server
