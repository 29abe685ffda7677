// AppendLoad: keeps N clients busy with appends through the client library, each with one under
// way.
//
// A client sends its next append from the callback of the last one. Times and rates count as in
// load_generator.h.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "cli/bench/bench.h"
#include "cli/bench/load_generator.h"
#include "client/volume.h"
#include "common/run/timer_queue.h"

namespace sextant::cli {

class AppendLoad {
 public:
  // Makes the next mini-transaction; one call at a time.
  using MakeEdits = std::function<std::vector<client::PageEdit>()>;

  // The clients are spread evenly over options.streams connections.
  AppendLoad(const BenchOptions& options, MakeEdits make_edits);
  ~AppendLoad() { Stop(); }
  AppendLoad(const AppendLoad&) = delete;

  void SetMeasuring(bool measuring) { is_measuring_ = measuring; }
  uint64_t answered() const { return answered_; }
  bool is_broken() const { return is_broken_; }
  // No new appends; waits for those under way. The result is then final.
  const LoadResult& Stop();
  // After Stop: "channel", "grpc", or "mixed" where the streams differ.
  const std::string& transport() const { return transport_; }

 private:
  using Clock = std::chrono::steady_clock;
  struct Client {
    client::Volume* volume = nullptr;
    Clock::time_point start;  // when its append wanted to go out
  };

  void Answered(Client* client, const absl::Status& status);
  // With the mutex.
  void Want(Client* client, Clock::time_point now);
  void Send(Client* client, Clock::time_point since);

  const MakeEdits make_edits_;
  const Clock::duration interval_;  // between appends; zero: as fast as they are answered
  std::vector<std::unique_ptr<client::Volume>> volumes_;
  std::vector<Client> clients_;
  run::TimerQueue timers_;
  std::string transport_;
  std::atomic<bool> is_measuring_{false}, is_broken_{false};
  std::atomic<uint64_t> answered_{0};

  std::mutex mutex_;       // of what follows
  Clock::time_point due_;  // of the next append
  bool is_stopping_ = false;
  LoadResult result_;
};

}  // namespace sextant::cli
