// StreamBook: the streams that no request is under way on, by the baton that the next one names.
//
// A baton is a random number of 192 bits, and good for one request. Thread-safe.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "common/sql/session_registry.h"
#include "frontend/hrana/stream.h"

namespace sextant::frontend {

struct OpenStream {
  std::string user;                             // whose it is
  std::shared_ptr<sql::ClientSession> session;  // null until SQL is asked for
  hrana::Stream state;
};

class StreamBook {
 public:
  using Clock = std::chrono::steady_clock;

  // A stream ends when no request has named it for so long.
  explicit StreamBook(Clock::duration idle_limit) : idle_limit_(idle_limit) {}

  static std::string NewBaton();
  void Put(const std::string& baton, std::unique_ptr<OpenStream> stream);
  // NOT_FOUND: there is none, any more.
  absl::StatusOr<std::unique_ptr<OpenStream>> Take(const std::string& baton);
  // To be called now and then.
  void EndIdle(Clock::time_point now = Clock::now());
  size_t size() const;

 private:
  struct Idle {
    std::unique_ptr<OpenStream> stream;
    Clock::time_point since;
  };
  const Clock::duration idle_limit_;
  mutable std::mutex mutex_;
  std::map<std::string, Idle> idle_;
};

}  // namespace sextant::frontend
