// The last frame of an SQL channel or an append channel. Internal to server/.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/base/text.h"
#include "common/channel/connection.h"
#include "common/rpc/frame_message.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::server {

inline v1::SqlEnd EndOf(const absl::Status& why) {
  v1::SqlEnd end;
  end.set_code(static_cast<uint32_t>(why.code()));
  end.set_message(std::string(View(why.message())));
  return end;
}

// Tells the client why, where there is a reason, and ends the connection.
inline void EndWith(const absl::Status& why, channel::Connection* connection,
                    const std::string& other_node = "") {
  v1::SqlEnd end = EndOf(why);
  end.set_other_node(other_node);
  connection->Send(channel::FrameKind::kSqlEnd, rpc::Payload(end),
                   [connection = connection->shared_from_this(), why](bool) {
                     connection->End(why.ok() ? absl::CancelledError("the client left") : why);
                   });
}

}  // namespace sextant::server
