// ProducerLoad: producers that pipeline appends to one shared log on real processes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/record_logs.h"
#include "common/base/prng.h"
#include "common/run/thread.h"
#include "fault/history/producer_history.h"

namespace sextant::fault {

class ProducerLoad {
 public:
  // `connect` is called from any thread. `rest` is the pause between two bursts of a producer.
  ProducerLoad(std::function<client::RecordLogs()> connect, absl::Duration rest)
      : connect_(std::move(connect)), rest_(rest) {}
  ~ProducerLoad() { Stop(); }

  void Start(uint64_t seed);
  void Stop();
  // Stops the producers, and checks the whole log. It is an error if nothing was acknowledged.
  absl::Status Finish(client::RecordLogs* logs);

  std::optional<Anomaly> anomaly() const;
  // "3 producers ..."
  std::string Summary() const;

 private:
  void Produce(Prng prng);
  void AppendUntilFailure(client::RecordWriter* writer, Prng* prng);

  const std::function<client::RecordLogs()> connect_;
  const absl::Duration rest_;
  std::atomic<bool> is_running_ = true;
  std::vector<run::Thread> threads_;

  mutable std::mutex mutex_;               // of what follows
  std::vector<ProducerCounts> producers_;  // one for each join
  uint64_t acknowledged_ = 0;              // records
  std::optional<Anomaly> anomaly_;
};

}  // namespace sextant::fault
