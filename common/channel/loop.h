// Loop: one thread that reads many connections of frames.
//
// What run::WhenIdle is given on this thread is done once all that has come was read.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>

#include "common/channel/connection.h"
#include "common/run/thread.h"

namespace sextant::channel {

class Loop {
 public:
  static constexpr int kMostSilent = 4096;
  static constexpr char kDefaultName[] = "channel-loop";

  // `most_silent`: connections of which no hello has come; one more ends at once.
  explicit Loop(int most_silent = kMostSilent) : Loop(kDefaultName, most_silent) {}
  // `name` names the thread, and must outlive the loop.
  Loop(const char* name, int most_silent);
  ~Loop();  // ends all connections; not on the loop's own thread
  Loop(const Loop&) = delete;

  // The process's loop of that name, a literal. It lives as long as anybody holds it.
  static std::shared_ptr<Loop> Shared(const char* name = kDefaultName);

  // Takes a non-blocking socket, which may still be connecting. Events may come before this
  // returns. `tls`: null: plain.
  std::shared_ptr<Connection> Add(int fd, ConnectionOptions options, Connection::Events events,
                                  std::unique_ptr<TlsEnd> tls = nullptr);
  // Connections that have said hello.
  size_t open_connections();

 private:
  void Run();
  void EndSilent();
  void Remove(Connection* connection);
  void HandOver(Connection* connection);  // see Connection::MoveTo
  std::shared_ptr<Connection> Release(Connection* connection);

  const int most_silent_, epoll_, stop_;
  std::atomic<int> silent_{0};
  std::mutex mutex_;
  std::map<Connection*, std::shared_ptr<Connection>> connections_;  // guarded by mutex_
  run::Thread thread_;                                              // last: uses all of the above
};

}  // namespace sextant::channel
