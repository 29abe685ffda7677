// SharedLink: one connection to a compute node that carries many sessions (docs/design/formats.md,
// "Channels"). Each session keeps its link alive, and the connection closes with the link.
//
// Thread-safety: all methods from any thread, but Tick from one. Sessions follow SqlStream's rules.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/links/session_inboxes.h"
#include "client/open_session.h"
#include "client/sql_stream.h"
#include "common/channel/call_sender.h"
#include "common/channel/loop.h"

namespace sextant::client {

class SharedLink : public std::enable_shared_from_this<SharedLink> {
 public:
  // Returns null if the node shares no connection with this client, and an error if the node
  // refuses or does not answer. `loop` outlives the link.
  static absl::StatusOr<std::shared_ptr<SharedLink>> Connect(const SessionTarget& target,
                                                             channel::Loop* loop, Instant deadline);
  ~SharedLink();
  SharedLink(const SharedLink&) = delete;

  // Open waits for the node's consent only if the node has refused a session lately. Otherwise a
  // refusal ends the session later, and says that none of its requests has run.
  absl::StatusOr<std::unique_ptr<SqlStream>> Open(bool needs_writer, Instant deadline);
  // The owner calls Tick every second. Tick pings a silent node, and ends the link if no frame
  // comes while a session waits. Returns whether it has ended the link.
  bool Tick();
  const std::string& address() const { return address_; }
  SessionInboxes::Facts facts() const { return inboxes_->facts(); }

 private:
  class Session;

  SharedLink(std::string address, std::shared_ptr<channel::Connection> connection,
             std::shared_ptr<SessionInboxes> inboxes, absl::Duration handshake);

  const std::string address_;
  const std::shared_ptr<channel::Connection> connection_;
  const std::shared_ptr<SessionInboxes> inboxes_;
  const std::shared_ptr<channel::CallSender> sender_;
  const int64_t window_;  // At most about this many bytes are under way to one session.
  uint64_t frames_seen_ = 0;
  int idle_ticks_ = 0;     // This counts the ticks since the last frame.
  int awaited_ticks_ = 0;  // This counts the latest of those at which a session was waiting.
};

}  // namespace sextant::client
