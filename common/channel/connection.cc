// See connection.h.
#include "common/channel/connection.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/idle.h"

namespace sextant::channel {

Connection::Connection(int epoll, int fd, std::unique_ptr<TlsEnd> tls, ConnectionOptions options,
                       Events events)
    : options_(std::move(options)),
      hello_by_(run::Now() + options_.hello_within),
      events_(std::move(events)),
      epoll_(epoll),
      wire_(fd, std::move(tls)) {}

Connection::~Connection() = default;

void Connection::Send(FrameKind kind, std::shared_ptr<const std::string> payload, Sent sent) {
  const bool is_sent = Queue(kind, {&payload, 1}, &sent);
  if (sent != nullptr) sent(is_sent);
}

void Connection::SendAll(FrameKind kind,
                         std::span<const std::shared_ptr<const std::string>> payloads) {
  Sent none;
  Queue(kind, payloads, &none);
}

void Connection::SendSoon(FrameKind kind, std::shared_ptr<const std::string> payload) {
  const bool gathers = run::WhenIdle([self = shared_from_this()] { self->WriteGathered(); });
  Sent none;
  Queue(kind, {&payload, 1}, &none, gathers);
}

void Connection::WriteGathered() {
  std::lock_guard lock(mutex_);
  if (is_gathering_ && !is_ending_) WriteLocked();
}

void Connection::MoveTo(Loop* loop, Events events) {
  next_loop_ = loop;
  next_events_ = std::move(events);
}

// Whether it has left; if it may do so later, `sent` is taken.
bool Connection::Queue(FrameKind kind, std::span<const std::shared_ptr<const std::string>> payloads,
                       Sent* sent, bool gathers) {
  std::lock_guard lock(mutex_);
  if (is_ending_) return false;
  const bool is_first = queue_.empty() || is_gathering_;
  for (const auto& payload : payloads) {
    queue_.push_back({FrameHeader(kind, payload->size()), payload});
    queued_bytes_ += queue_.back().size();
  }
  if (is_first && gathers) {
    is_gathering_ = true;
  } else if (is_first) {
    WriteLocked();
  } else {
    WatchLocked();
  }
  if (queued_bytes_ > options_.max_queued_bytes) {
    EndLocked(absl::ResourceExhaustedError(
        Text(options_.peer, " is receiving too slowly: closed the connection with ",
             options_.max_queued_bytes >> 20, " MiB waiting")));
    return false;
  }
  if (has_sent_all() || *sent == nullptr) return true;
  when_sent_ = std::exchange(*sent, nullptr);
  return true;
}

void Connection::End(absl::Status why) {
  std::lock_guard lock(mutex_);
  EndLocked(std::move(why));
}

void Connection::EndLocked(absl::Status why) {
  if (std::exchange(is_ending_, true)) return;
  why_ = std::move(why);
  queue_.clear();
  queued_bytes_ = 0;
  wire_.Close();  // the loop's thread hears of it
}

bool Connection::has_certificate() {
  std::lock_guard lock(mutex_);
  return wire_.has_certificate();
}

// A broken socket is told to whoever reads it.
void Connection::WriteLocked() {
  constexpr size_t kMostFrames = IOV_MAX / 2;
  is_gathering_ = false;
  while (!has_sent_all()) {
    iovec parts[2 * kMostFrames];
    size_t count = 0, offered = 0, skip = sent_of_first_;
    for (size_t i = 0; i < std::min(queue_.size(), kMostFrames); ++i) {
      const std::string_view header(queue_[i].header.data(), kFrameHeaderBytes);
      for (std::string_view part : {header, std::string_view(*queue_[i].payload)}) {
        const size_t skipped = std::min(skip, part.size());
        part.remove_prefix(skipped);
        skip -= skipped;
        if (part.empty()) continue;
        parts[count++] = {const_cast<char*>(part.data()), part.size()};
        offered += part.size();
      }
    }
    const ssize_t sent = wire_.Send(parts, count, MSG_DONTWAIT);
    if (sent > 0) sent_of_first_ += static_cast<size_t>(sent);
    while (!queue_.empty() && sent_of_first_ >= queue_.front().size()) {
      sent_of_first_ -= queue_.front().size();
      queued_bytes_ -= queue_.front().size();
      queue_.pop_front();
    }
    if (sent < static_cast<ssize_t>(offered)) break;
  }
  WatchLocked();
}

void Connection::WatchLocked() {
  // During a handshake it is the other end that is waited for.
  const bool is_sending =
      wire_.has_unsent() || (!queue_.empty() && !is_gathering_ && wire_.is_open());
  // Only Handle calls `when_sent_`, but with TLS any call of the wire may send the last bytes.
  const bool owes_call = when_sent_ != nullptr && has_sent_all();
  uint32_t wanted = is_sending || owes_call ? uint32_t{EPOLLOUT} : 0u;
  if (queued_bytes_ <= options_.reads_below_bytes && reader_ != Reader::kCaller) wanted |= EPOLLIN;
  if (std::exchange(watched_for_, wanted) == wanted) return;
  epoll_event event{.events = wanted, .data = {.ptr = this}};
  SEXTANT_CHECK(::epoll_ctl(epoll_, EPOLL_CTL_MOD, wire_.fd(), &event) == 0)
      << std::strerror(errno);
}

bool Connection::Handle(uint32_t epoll_events) {
  Sent sent;
  {
    std::lock_guard lock(mutex_);
    if (is_ending_) return reader_ == Reader::kCaller;  // who is about to notice the end
    if ((epoll_events & EPOLLOUT) != 0) WriteLocked();
    if (has_sent_all()) sent = std::exchange(when_sent_, nullptr);
    WatchLocked();
  }
  if (sent != nullptr) sent(true);
  if ((epoll_events & (EPOLLIN | EPOLLERR | EPOLLHUP)) == 0) return true;
  Reader nobody = Reader::kNobody;
  if (!reader_.compare_exchange_strong(nobody, Reader::kLoop)) return true;
  absl::Status status = Read();
  const bool goes_on = status.ok();
  if (!goes_on) End(std::move(status));
  reader_ = Reader::kNobody;
  return goes_on;
}

void Connection::ReadHere(absl::Duration patience, const std::function<bool()>& is_done) {
  const Instant deadline = run::Now() + patience;
  {
    std::lock_guard lock(mutex_);
    Reader nobody = Reader::kNobody;
    if (is_ending_ || !reader_.compare_exchange_strong(nobody, Reader::kCaller)) return;
    WatchLocked();
  }
  absl::Status status;
  for (absl::Duration left = patience; status.ok() && left > absl::ZeroDuration() && !is_done();
       left = deadline - run::Now()) {
    pollfd input = {.fd = wire_.fd(), .events = POLLIN, .revents = 0};
    const timespec wait = absl::ToTimespec(left);
    if (::ppoll(&input, 1, &wait, nullptr) == 1) status = Read();
  }
  std::lock_guard lock(mutex_);
  reader_ = Reader::kNobody;
  if (!status.ok()) EndLocked(std::move(status));
  if (!is_ending_) WatchLocked();
}

ssize_t Connection::Receive(const FrameReader::Room& room) {
  if (!wire_.has_tls()) return wire_.Receive(room.begin, room.size, MSG_DONTWAIT);
  std::lock_guard lock(mutex_);
  const ssize_t got = wire_.Receive(room.begin, room.size, MSG_DONTWAIT);
  if (!is_ending_) WatchLocked();  // the handshake may be over, or have more to send
  return got;
}

absl::Status Connection::Read() {
  const FrameReader::Room room = incoming_.MakeRoom();
  const ssize_t got = Receive(room);
  if (got == -EAGAIN || got == -EINTR) return absl::OkStatus();
  if (got < 0) return wire_.Explain(got, options_.peer);
  if (got == 0) {
    return absl::UnavailableError(
        Text(options_.peer, " ended the connection",
             incoming_.is_within_frame() ? " in the middle of a frame" : ""));
  }
  incoming_.Took(static_cast<size_t>(got));
  while (true) {
    const absl::StatusOr<std::optional<Frame>> frame = incoming_.Next();
    if (!frame.ok()) {
      return absl::InvalidArgumentError(Text(options_.peer, " ", View(frame.status().message())));
    }
    if (!*frame) break;
    RETURN_IF_ERROR(events_.on_frame(this, **frame));
    if (next_loop_ != nullptr && incoming_.is_within_frame()) {
      return absl::InvalidArgumentError(Text(options_.peer, " did not wait for an answer"));
    }
  }
  incoming_.Rest();
  return absl::OkStatus();
}

void Connection::EndIfSilent(Instant now) {
  if (!is_silent() || now < hello_by_) return;
  End(absl::DeadlineExceededError(Text(options_.peer, " sent no hello")));
}

void Connection::Finish() {
  absl::Status why;
  Sent sent;
  {
    std::lock_guard lock(mutex_);
    why = why_;
    sent = std::exchange(when_sent_, nullptr);
  }
  if (sent != nullptr) sent(false);
  const Events events = std::exchange(events_, {});
  events.on_end(why);
}

}  // namespace sextant::channel
