// CallSender: sends the frames of many calls over one connection, so that a long frame delays no
// other call. Long frames go in parts (calls.h), and their calls take turns.
//
// Thread-safety: Send from any thread.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "common/channel/calls.h"
#include "common/channel/connection.h"

namespace sextant::channel {

class CallSender : public std::enable_shared_from_this<CallSender> {
 public:
  explicit CallSender(std::shared_ptr<Connection> connection)
      : connection_(std::move(connection)) {}

  // The frames of one call keep their order. `taken`, if set, is called once the connection has
  // taken or dropped all of the frame, perhaps within this call.
  void Send(CallId id, FrameKind kind, std::string body, std::function<void()> taken = nullptr);

 private:
  struct Waiting {
    FrameKind kind;
    std::string body;
    std::function<void()> taken;
    size_t sent = 0;
  };

  void SendParts();
  // False: the part is under way, and SendParts goes on when it has left.
  bool SendPart(CallId id, Waiting* frame);

  const std::shared_ptr<Connection> connection_;
  std::mutex mutex_;  // of what follows
  std::map<CallId, std::deque<Waiting>> waiting_;
  std::deque<CallId> turns_;
  bool is_sending_ = false;  // somebody is in SendParts, or a part is under way
};

}  // namespace sextant::channel
