// SharedLink: one connection to a compute node that carries many sessions (docs/design/formats.md,
// "Channels"). It closes when it and all its sessions are gone.
//
// Thread-safety: all methods from any thread, but Tick from one. A session as any SqlStream.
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
  // Null: the node shares no connection with this client. An error: why it refuses or does not
  // answer. `loop` outlives the link.
  static absl::StatusOr<std::shared_ptr<SharedLink>> Connect(const SessionTarget& target,
                                                             channel::Loop* loop, Instant deadline);
  ~SharedLink();
  SharedLink(const SharedLink&) = delete;

  // A session is used without a wait for the node's consent, and a refusal then ends it in order.
  // Only a node that has refused one lately is waited for.
  absl::StatusOr<std::unique_ptr<SqlStream>> Open(bool needs_writer, Instant deadline);
  // Every second: asks a silent node for a life sign, and ends the link if none comes. Returns
  // whether it has ended the link.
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
  const int64_t window_;  // the bytes of answers that may be under way to one session
  uint64_t frames_seen_ = 0;
  int idle_ticks_ = 0, awaited_ticks_ = 0;  // without a frame
};

}  // namespace sextant::client
