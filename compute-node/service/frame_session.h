// FrameSession: a session of the SQL channel, on a connection of its own or on a shared one.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "compute-node/service/session_call.h"
#include "sql/session/memory_budget.h"

namespace sextant::server {

// A wire carries the frames of one session to its client.
class SessionWire {
 public:
  virtual ~SessionWire() = default;
  virtual void SendHello(const v1::SqlHello& hello) = 0;
  // As Connection::Send.
  virtual void Send(const v1::SqlResponse& response, std::function<void(bool)> sent) = 0;
  // Tells the client why the session is over, and that what was not answered was not begun.
  virtual void Finish(const absl::Status& why) = 0;
  // Breaks off, which leads to FrameSession::Ended.
  virtual void Cut(const absl::Status& why) = 0;
};

// What a node says of itself when it accepts a hello.
v1::SqlHello HelloOfNode();

// The session keeps itself alive from Start until Finish.
class FrameSession final : public std::enable_shared_from_this<FrameSession>, private SessionCall {
 public:
  FrameSession(std::shared_ptr<SessionWire> wire, SessionOrigin origin)
      : SessionCall(std::move(origin)), wire_(std::move(wire)) {}
  ~FrameSession() override { Leave(); }

  void Start();
  // Takes the payload of a request, on the connection's thread. An error is the client's fault.
  absl::Status Take(std::string_view request);
  // The client is gone.
  void Ended();

 private:
  absl::Status Decode(std::string_view payload);
  void DecodeBacklog();

  // --- SessionCall
  void Opened() override;
  void ReadNext() override { is_reading_ = true; }
  void Write(const v1::SqlResponse& message) override;
  void Finish(const absl::Status& why) override;
  void Cancel() override { wire_->Cut(absl::CancelledError("the session was cut")); }

  const std::shared_ptr<SessionWire> wire_;
  std::shared_ptr<FrameSession> self_;
  std::atomic<bool> is_reading_{false};
  bool expects_piece_ = false;  // the last piece of a large request may be small

  std::mutex backlog_mutex_;  // The mutex guards the members below.
  std::list<std::string> backlog_;
  sql::MemoryReservation backlog_memory_;
  bool has_ended_ = false;
};

inline absl::Status UnexpectedSqlMessage() {
  return absl::InvalidArgumentError("an SQL client sent an unexpected message");
}

}  // namespace sextant::server
