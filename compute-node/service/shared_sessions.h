// SharedSessions: the node's side of one shared link (docs/design/formats.md, "Channels"). It
// passes each frame to the session that the frame names. client/links/shared_link.h has the
// client's side.
//
// Thread-safety: Take and Ended on the thread of the connection. Sessions send from any thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "common/channel/call_sender.h"
#include "common/channel/connection.h"
#include "compute-node/service/frame_session.h"
#include "compute-node/service/sql_service.h"

namespace sextant::server {

class SharedSessions : public std::enable_shared_from_this<SharedSessions> {
 public:
  // `address` is the client's.
  SharedSessions(SqlService* service, channel::Connection* connection, std::string address);

  // An error ends the connection, and with it all sessions.
  absl::Status Take(const channel::Frame& frame);
  void Ended();

 private:
  class Wire;
  struct Entry {
    std::shared_ptr<Wire> wire;
    std::shared_ptr<FrameSession> session;
    channel::PartJoiner request = {};  // Only the connection's thread uses the last two fields.
    sql::MemoryReservation memory = {};
  };

  absl::Status Open(const channel::CallFrame& call);
  static absl::Status TakeRequest(const channel::Frame& frame, Entry* entry);
  std::shared_ptr<Entry> Find(channel::CallId id);
  // Returns null if the session is over already.
  std::shared_ptr<Entry> Remove(channel::CallId id);
  void Close(channel::CallId id);

  SqlService& service_;
  const std::string address_;
  const bool has_certificate_;
  const std::shared_ptr<channel::CallSender> sender_;
  std::mutex mutex_;  // The mutex guards the member below.
  std::map<channel::CallId, std::shared_ptr<Entry>> entries_;
};

}  // namespace sextant::server
