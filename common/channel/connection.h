// Connection: frames over one TCP connection, plain or by TLS, read by a Loop's thread (loop.h).
//
// Whoever sends writes to the socket itself, without a hand-off; what the socket does not take
// waits for the loop's thread, up to a limit.
//
// Thread-safety: all methods from any thread. Events come one at a time, on the loop's thread or
// within ReadHere.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/channel/frames.h"
#include "common/channel/wire.h"

namespace sextant::channel {

class Loop;

struct ConnectionOptions {
  std::string peer;  // for messages: "storage node az1-a (127.0.0.1:7001)"
  // The connection ends (RESOURCE_EXHAUSTED) when more than this waits to be sent.
  uint64_t max_queued_bytes = 64ull << 20;
  // While more than this waits to be sent nothing is read. At one end of a connection only.
  uint64_t reads_below_bytes = UINT64_MAX;
  absl::Duration hello_within = absl::Seconds(5);  // of the other end, TLS's handshake included
};

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // Called once, perhaps within the call of Send: all of it has left, or, with false, it will not.
  using Sent = std::function<void(bool)>;
  struct Events {
    // An error ends the connection. The payload lives until this returns.
    std::function<absl::Status(Connection*, const Frame&)> on_frame;
    std::function<void(const absl::Status&)> on_end;  // last of all, once
  };

  ~Connection();
  Connection(const Connection&) = delete;

  // In order; dropped once the connection is ending. Where `sent` is given, only one is under way.
  void Send(FrameKind kind, std::shared_ptr<const std::string> payload, Sent sent = nullptr);
  // The same for several frames, with one write if the socket takes them.
  void SendAll(FrameKind kind, std::span<const std::shared_ptr<const std::string>> payloads);
  // On a loop's thread, the frames of one round share a write (run::WhenIdle). Elsewhere as Send.
  void SendSoon(FrameKind kind, std::shared_ptr<const std::string> payload);
  // Only in on_frame, while the other end waits for an answer. From then on `loop` reads the
  // connection, and `events` take the place of the present ones. `loop` outlives the present loop.
  void MoveTo(Loop* loop, Events events);
  // After the hello: reads in place of the loop's thread until `is_done`, for `patience` at most.
  // That spares whoever waits for a quick answer a hand-off. Returns at once if another thread
  // reads.
  void ReadHere(absl::Duration patience, const std::function<bool()>& is_done);
  // Says nothing more and hears nothing more; on_end follows. The first reason counts.
  void End(absl::Status why);
  // Whether the other end has shown a certificate, which then is good. Known from its hello on.
  bool has_certificate();

 private:
  friend class Loop;
  struct Outgoing {
    std::array<char, kFrameHeaderBytes> header;
    std::shared_ptr<const std::string> payload;
    size_t size() const { return kFrameHeaderBytes + payload->size(); }
  };

  enum class Reader : uint8_t { kNobody, kLoop, kCaller };

  Connection(int epoll, int fd, std::unique_ptr<TlsEnd> tls, ConnectionOptions options,
             Events events);

  // The loop's thread. False: it is over.
  bool Handle(uint32_t epoll_events);
  void EndIfSilent(Instant now);
  bool is_silent() const { return !incoming_.has_begun(); }  // no hello has come
  void Finish();

  bool Queue(FrameKind kind, std::span<const std::shared_ptr<const std::string>> payloads,
             Sent* sent, bool gathers = false);
  void WriteGathered();
  absl::Status Read();
  ssize_t Receive(const FrameReader::Room& room);
  void WriteLocked();
  void WatchLocked();  // for what is wanted now
  void EndLocked(absl::Status why);
  bool has_sent_all() const { return queue_.empty() && !wire_.has_unsent(); }

  const ConnectionOptions options_;
  const Instant hello_by_;
  Events events_;  // of the loop's thread, like the reader
  FrameReader incoming_;
  Loop* next_loop_ = nullptr;  // of MoveTo
  Events next_events_;

  std::atomic<Reader> reader_{Reader::kNobody};  // whose turn it is with `events_` and `incoming_`

  std::mutex mutex_;  // of all below; of the wire while it sends, and always with TLS
  int epoll_;
  Wire wire_;
  std::deque<Outgoing> queue_;
  bool is_gathering_ = false;  // queue_ waits for WriteGathered, and not for the socket
  size_t sent_of_first_ = 0;
  uint64_t queued_bytes_ = 0;
  Sent when_sent_;  // all of queue_
  uint32_t watched_for_ = 0;
  bool is_ending_ = false;
  absl::Status why_;
};

}  // namespace sextant::channel
