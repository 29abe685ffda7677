// See event_loop.h.
#include "frontend/event_loop.h"

#include <algorithm>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/post.hpp>
#include <tuple>
#include <utility>

#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/channel/sockets.h"
#include "common/rpc/cannot_listen.h"
#include "common/run/process_limits.h"
#include "common/run/thread.h"
#include "common/run/watchdog.h"
#include "frontend/offload.h"

namespace sextant::frontend {
namespace {

// The process has no file descriptor left: others will close theirs.
constexpr auto kAcceptPause = std::chrono::milliseconds(100);

// They read, parse and write, and run the quick reads, so each processor gets one.
std::vector<std::unique_ptr<boost::asio::io_context>> MakeLoops() {
  std::vector<std::unique_ptr<boost::asio::io_context>> loops;
  const unsigned count = run::ProcessorLimit();
  while (loops.size() < count) loops.push_back(std::make_unique<boost::asio::io_context>(1));
  return loops;
}

void BeatWhileRunning(const run::Watched* watched, boost::asio::steady_timer* timer) {
  watched->Beat();
  timer->expires_after(absl::ToChronoNanoseconds(run::Watched::kBeatInterval));
  timer->async_wait([=](boost::system::error_code error) {
    if (!error) BeatWhileRunning(watched, timer);
  });
}

// Returns false if the socket is closed.
bool PlaceSocket(boost::asio::ip::tcp::socket* socket) {
  boost::system::error_code error;
  const boost::asio::ip::tcp protocol = socket->local_endpoint(error).protocol();
  const int fd = run::PlaceAcceptedSocket(socket->release(error));
  if (fd < 0) return false;
  std::ignore = socket->assign(protocol, fd, error);
  if (error) close(fd);
  return !error;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> EventLoop::Start(const std::string& listen,
                                                         Protocol protocol) {
  std::unique_ptr<EventLoop> loop(new EventLoop(std::move(protocol)));
  RETURN_IF_ERROR(loop->Listen(listen));
  return std::unique_ptr<Server>(std::move(loop));
}

EventLoop::EventLoop(Protocol protocol)
    : protocol_(std::move(protocol)),
      loops_(MakeLoops()),
      acceptor_(*loops_[0]),
      pause_(*loops_[0]),
      second_(*loops_[0]),
      workers_("frontend-work", static_cast<int>(loops_.size())) {}

EventLoop::~EventLoop() {
  for (const auto& loop : loops_) loop->stop();
  for (std::thread& thread : threads_) thread.join();
}

absl::Status EventLoop::Listen(const std::string& listen) {
  const std::optional<HostPort> at = ParseHostPort(listen);
  if (!at) {
    return absl::InvalidArgumentError(Text(protocol_.name, " address \"", listen,
                                           "\" is not HOST:PORT, for example 127.0.0.1:8080"));
  }
  boost::system::error_code error;
  for (const std::string& host : channel::HostsToListenAt(at->host)) {
    const auto found = Tcp::resolver(*loops_[0])
                           .resolve(host, Text(at->port),
                                    Tcp::resolver::passive | Tcp::resolver::numeric_service, error);
    if (!error) Bind(found.begin()->endpoint(), &error);
    if (!error) break;
  }
  if (error) return rpc::CannotListen(listen);
  address_ = WithPort(listen, acceptor_.local_endpoint().port());
  Accept();
  AwaitSecond();
  for (const auto& loop : loops_) {
    threads_.emplace_back([this, &loop] {
      run::NameThisThread("sql-frontend");
      workers_of_loop = &workers_;
      const run::Watched watched(run::Task::kEventLoop);
      boost::asio::steady_timer beats(*loop);  // also keeps a loop without connections running
      BeatWhileRunning(&watched, &beats);
      loop->run();
    });
  }
  return absl::OkStatus();
}

void EventLoop::Bind(const Tcp::endpoint& endpoint, boost::system::error_code* error) {
  std::ignore = acceptor_.close(*error);  // after a failed attempt
  std::ignore = acceptor_.open(endpoint.protocol(), *error);
  if (!*error && endpoint.address().is_v6()) {
    std::ignore = acceptor_.set_option(boost::asio::ip::v6_only(false), *error);
  }
  if (!*error) std::ignore = acceptor_.set_option(Tcp::acceptor::reuse_address(true), *error);
  if (!*error) std::ignore = acceptor_.bind(endpoint, *error);
  if (!*error) std::ignore = acceptor_.listen(Tcp::acceptor::max_listen_connections, *error);
}

void EventLoop::Accept() {
  boost::asio::io_context& loop = *loops_[next_++ % loops_.size()];
  acceptor_.async_accept(loop, [this, &loop](boost::system::error_code error, Tcp::socket socket) {
    if (error) {
      pause_.expires_after(kAcceptPause);
      pause_.async_wait([this](boost::system::error_code) { Accept(); });
      return;
    }
    if (!PlaceSocket(&socket)) return Accept();
    auto accepted = std::make_shared<Tcp::socket>(std::move(socket));
    boost::asio::post(loop, [this, accepted] {
      const std::shared_ptr<Connection> connection = protocol_.connect(std::move(*accepted), this);
      {
        std::lock_guard lock(mutex_);
        connections_[connection.get()] = connection;
      }
      connection->Start();
    });
    Accept();
  });
}

void EventLoop::AwaitSecond() {
  second_.expires_after(std::chrono::seconds(1));
  second_.async_wait([this](boost::system::error_code) {
    AbortLate();
    protocol_.every_second();
    AwaitSecond();
  });
}

void EventLoop::AbortLate() {
  std::vector<std::shared_ptr<Connection>> all;  // called and released without the lock
  {
    std::lock_guard lock(mutex_);
    for (const auto& [key, weak] : connections_) {
      if (auto connection = weak.lock()) all.push_back(std::move(connection));
    }
  }
  const Connection::Clock::time_point now = Connection::Clock::now();
  for (const auto& connection : all) connection->AbortIfLate(now);
}

size_t EventLoop::connections() const {
  std::lock_guard lock(mutex_);
  return connections_.size();
}

std::optional<std::string> EventLoop::WhyRefused(int fd, size_t max_connections) const {
  if (connections() > max_connections)
    return Text(max_connections, " are open; close some, then retry");
  if (!run::IsReservedDescriptor(fd)) return std::nullopt;
  return Text("the server may have only ", run::OpenFileLimit(),
              " open files; close some connections, or raise its hard limit");
}

void EventLoop::Remove(const Connection* connection) {
  std::lock_guard lock(mutex_);
  connections_.erase(connection);
}

}  // namespace sextant::frontend
