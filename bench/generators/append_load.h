// AppendLoad: keeps N clients busy with requests through the client library, each with one under
// way.
//
// The next free client takes each request that is due (due_commits.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "bench/generators/due_commits.h"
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
  // Whether the stream cannot go on after this error.
  virtual bool EndsAt(const absl::Status& /*error*/) const { return false; }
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
  // Gives the requests that are due by now one timeout more. The report's figures are then final.
  ~AppendLoad();
  AppendLoad(const AppendLoad&) = delete;

  void SetMeasuring(bool begins);
  uint64_t answered() const { return answered_; }
  bool is_broken() const { return is_broken_; }

 private:
  struct Client {
    AppendStream* stream = nullptr;
    std::optional<Instant> due;  // of the request that is under way
  };

  void Answered(Client* client, const absl::Status& status);
  // With the mutex.
  void Failed(Client* client, const absl::Status& error);
  void After(absl::Duration delay, std::function<void()> step);
  void SendWhatIsDue();

  std::vector<std::unique_ptr<AppendStream>> streams_;
  std::vector<Client> clients_;
  run::TimerQueue timers_;
  std::atomic<bool> is_broken_{false};
  std::atomic<uint64_t> answered_{0};

  std::recursive_mutex mutex_;  // of what follows; a stream that has failed answers inside Send
  std::deque<Client*> free_;
  bool is_stopping_ = false, has_timer_ = false;
  Instant succeeded_at_;
  DueCommits commits_;
  BenchReport& report_;
};

// Runs a load on the streams to its end, and fills the report's figures.
absl::Status Measure(std::vector<std::unique_ptr<AppendStream>> streams,
                     const BenchProgress& progress, BenchReport* report);

}  // namespace sextant::cli
