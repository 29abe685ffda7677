// AppendLoad: keeps N clients busy with requests through the client library, each with one under
// way.
//
// A client sends its next request from the callback of the last one. Its time runs from when it
// wants to send until the answer. With a rate, requests are due at equal intervals, and the next
// free client takes each. One that is sent late because all clients were busy has waited since it
// was due, so a server that pauses is charged for everything that it kept waiting.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "bench/generators/bench.h"
#include "client/volume.h"
#include "common/base/prng.h"
#include "common/run/timer_queue.h"

namespace sextant::cli {

// One connection of the load. Its destructor waits for the appends that are under way.
class AppendStream {
 public:
  virtual ~AppendStream() = default;
  // Makes the next append and sends it; one call at a time, for all streams together.
  virtual void Send(std::function<void(const absl::Status&)> done) = 0;
  // Whether an error ends the stream, whatever its kind.
  virtual bool EndsAtError() const { return false; }
  virtual client::AppendTransport transport() const = 0;
};

client::VolumeOptions OptionsOfLoad(const BenchOptions& options);
// Random bytes for one append.
std::string DrawValue(Prng* prng, size_t bytes);

class AppendLoad {
 public:
  // The clients are spread evenly over the streams. The load follows the report's options, and
  // counts its answers there.
  AppendLoad(std::vector<std::unique_ptr<AppendStream>> streams, BenchReport* report);
  ~AppendLoad() { Stop(); }
  AppendLoad(const AppendLoad&) = delete;

  void SetMeasuring(bool measuring) { is_measuring_ = measuring; }
  uint64_t answered() const { return answered_; }
  bool is_broken() const { return is_broken_; }
  // No new appends; waits for those under way. The report's counts are then final.
  void Stop();

 private:
  using Clock = std::chrono::steady_clock;
  struct Client {
    AppendStream* stream = nullptr;
    Clock::time_point start;  // when its append wanted to go out
  };

  void Answered(Client* client, const absl::Status& status);
  // With the mutex.
  void Failed(Client* client, const absl::Status& error);
  void CloseSeconds();
  void After(absl::Duration delay, std::function<void()> step);
  void Want(Client* client, Clock::time_point now);
  void Send(Client* client, Clock::time_point since);

  const Clock::duration interval_;  // between appends; zero: as fast as they are answered
  std::vector<std::unique_ptr<AppendStream>> streams_;
  std::vector<Client> clients_;
  run::TimerQueue timers_;
  std::atomic<bool> is_measuring_{false}, is_broken_{false};
  std::atomic<uint64_t> answered_{0};

  std::recursive_mutex mutex_;  // of what follows; a stream that has failed answers inside Send
  Clock::time_point due_;       // of the next append
  bool is_stopping_ = false;
  Instant succeeded_at_;
  Instant second_end_;
  Histogram second_ns_;
  BenchReport& report_;
};

// Runs a load on the streams to its end, and fills the report's figures.
absl::Status Measure(std::vector<std::unique_ptr<AppendStream>> streams,
                     const BenchProgress& progress, BenchReport* report);

}  // namespace sextant::cli
