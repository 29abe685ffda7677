// See loop.h.
#include "common/channel/loop.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/idle.h"
#include "common/run/watchdog.h"

namespace sextant::channel {
namespace {

constexpr int kLookEveryMs = 1000;  // for connections that are silent, and for the watchdog

void Watch(int epoll, int fd, void* tag) {
  epoll_event event{.events = EPOLLIN, .data = {.ptr = tag}};
  SEXTANT_CHECK(::epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0) << std::strerror(errno);
}

}  // namespace

Loop::Loop(const char* name, int most_silent)
    : most_silent_(most_silent),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      stop_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  SEXTANT_CHECK(epoll_ >= 0 && stop_ >= 0) << "no descriptors left: " << std::strerror(errno);
  Watch(epoll_, stop_, nullptr);
  thread_ = run::Thread(name, [this] { Run(); });
}

std::shared_ptr<Loop> Loop::Shared(const char* name) {
  static std::mutex mutex;
  // It is never destroyed, because threads may outlive main().
  static auto& loops = *new std::map<std::string_view, std::weak_ptr<Loop>>;
  std::lock_guard lock(mutex);
  std::shared_ptr<Loop> loop = loops[name].lock();
  if (loop == nullptr) loops[name] = loop = std::make_shared<Loop>(name, kMostSilent);
  return loop;
}

Loop::~Loop() {
  SEXTANT_CHECK(::eventfd_write(stop_, 1) == 0);
  thread_.join();
  ::close(epoll_);
  ::close(stop_);
}

std::shared_ptr<Connection> Loop::Add(int fd, ConnectionOptions options, Connection::Events events,
                                      std::unique_ptr<TlsEnd> tls) {
  const std::shared_ptr<Connection> connection(
      new Connection(epoll_, fd, std::move(tls), std::move(options), std::move(events)));
  connection->watched_for_ = EPOLLIN;
  std::lock_guard lock(mutex_);
  connections_.emplace(connection.get(), connection);
  const bool is_one_too_many = ++silent_ > most_silent_;
  Watch(epoll_, fd, connection.get());
  if (is_one_too_many) {
    connection->End(absl::ResourceExhaustedError(
        Text(most_silent_, " open connections have sent no hello: refused a new one")));
  }
  return connection;
}

size_t Loop::open_connections() {
  std::lock_guard lock(mutex_);
  return connections_.size() - static_cast<size_t>(silent_);
}

void Loop::Run() {
  const run::Watched watched(run::Task::kEventLoop);
  run::IdleWork idle;
  epoll_event events[32];
  Instant next_look = run::Now();
  bool is_stopping = false;
  while (!is_stopping) {
    const int count = ::epoll_wait(epoll_, events, 32, kLookEveryMs);
    watched.Beat();
    for (int i = 0; i < count; ++i) {
      auto* const connection = static_cast<Connection*>(events[i].data.ptr);
      if (connection == nullptr) {
        is_stopping = true;
        continue;
      }
      const bool was_silent = connection->is_silent();
      const bool is_over = !connection->Handle(events[i].events);
      if (was_silent && (is_over || !connection->is_silent())) --silent_;
      if (is_over) {
        Remove(connection);
      } else if (connection->next_loop_ != nullptr) {
        HandOver(connection);
      }
    }
    idle.Run();
    if (run::Now() < next_look) continue;
    next_look = run::Now() + absl::Milliseconds(kLookEveryMs);
    EndSilent();
  }
  while (!connections_.empty()) {
    Connection* const connection = connections_.begin()->first;
    connection->End(absl::CancelledError("this side closed the connection"));
    Remove(connection);
  }
}

void Loop::EndSilent() {
  std::lock_guard lock(mutex_);
  for (const auto& [connection, owned] : connections_) connection->EndIfSilent(run::Now());
}

std::shared_ptr<Connection> Loop::Release(Connection* connection) {
  std::lock_guard lock(mutex_);
  return std::move(connections_.extract(connection).mapped());
}

void Loop::HandOver(Connection* connection) {
  const std::shared_ptr<Connection> owned = Release(connection);
  Loop& next = *std::exchange(connection->next_loop_, nullptr);
  connection->events_ = std::exchange(connection->next_events_, {});
  std::scoped_lock lock(next.mutex_, connection->mutex_);
  next.connections_.emplace(connection, owned);
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, connection->wire_.fd(), nullptr);
  connection->epoll_ = next.epoll_;
  connection->watched_for_ = EPOLLIN;
  Watch(next.epoll_, connection->wire_.fd(), connection);
  connection->WatchLocked();
}

void Loop::Remove(Connection* connection) {
  const std::shared_ptr<Connection> owned = Release(connection);
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, connection->wire_.fd(), nullptr);
  connection->Finish();
}

}  // namespace sextant::channel
