// ShardLoad: clients of a sharded database that move money and append to lists, mostly on several
// shards at once, and write down what they are told.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/fault/load/record.h"
#include "common/run/thread.h"

namespace sextant::fault {

class ShardLoad {
 public:
  static constexpr int64_t kAccounts = 64, kOpeningBalance = 1000;
  static constexpr int64_t kBankTotal = kAccounts * kOpeningBalance;

  // `routers`: the compute nodes of each shard. The clients are spread over them.
  ShardLoad(std::vector<std::vector<std::string>> routers, uint64_t seed)
      : routers_(std::move(routers)), seed_(seed) {}
  ~ShardLoad() { Stop(); }

  absl::Status MakeTables();
  void Start(int clients);
  void Stop();
  // After Stop: reads every list and the bank once more.
  absl::Status ReadAll();

  // Transfers that have committed so far.
  int64_t commits() const { return commits_; }
  const LoadRecord& record() const { return record_; }  // after Stop

 private:
  class Client;

  const std::vector<std::vector<std::string>> routers_;
  const uint64_t seed_;
  std::atomic<bool> is_stopping_{false};
  std::atomic<int64_t> next_value_{1}, commits_{0};
  std::vector<run::Thread> threads_;
  std::mutex mutex_;  // of the record
  LoadRecord record_;
};

}  // namespace sextant::fault
