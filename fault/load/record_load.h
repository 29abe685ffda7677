// RecordLoad: the clients of one record log on real processes, and the history of their answers.
//
// Two rival leaders keep opening the log and pipeline appends. Two consumers follow it, at the
// writer and at a reader, and move their cursors. A fifth client describes and trims it.
// Beside them, a ProducerLoad works on a second log.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/record_logs.h"
#include "common/base/prng.h"
#include "common/run/thread.h"
#include "fault/history/liveness.h"
#include "fault/history/record_history.h"
#include "fault/load/producer_load.h"
#include "fault/load/record.h"

namespace sextant::fault {

class RecordLoad {
 public:
  using Endpoints = std::vector<std::string>;
  struct Options {
    std::function<Endpoints()> find_nodes;  // from any thread
    uint64_t seed = 1;
    absl::Duration rest;     // of a leader between two bursts of appends
    absl::Duration timeout;  // for what must succeed
  };

  explicit RecordLoad(Options options) : options_(std::move(options)) {}
  ~RecordLoad() { Stop(); }

  // Creates the log and its cursors first.
  absl::Status Start();
  // Stops the leaders and fences them, waits for the consumers, and reads the log a last time.
  absl::Status Finish();
  // Adds a copy of the volume to the history. It must have what was acknowledged at `began`.
  absl::Status ReadCopy(const std::string& name, const Endpoints& endpoints, Nanos began);

  int64_t acknowledged() const { return acknowledged_; }  // appends
  // Appends count as commits, and the batches that the writer's consumer got count as reads.
  Progress progress() const { return {acknowledged_, batches_at_writer_}; }
  // Stops all clients.
  std::vector<Anomaly> Check();
  std::vector<Sample> samples() const;
  // "12 terms, 345 records, ..."
  std::string Summary() const;

 private:
  struct Consumer {
    std::string name;
    client::Preference preference = client::Preference::kWriter;
    std::atomic<uint64_t> position = 0;
    std::shared_ptr<client::RecordReader> reader = nullptr;  // under mutex_
  };

  client::RecordLogs Connect(client::Preference preference = client::Preference::kWriter) const;
  template <typename Entry>
  size_t Add(std::vector<Entry>* list, Entry entry);
  void NoteError(const std::string& who, const absl::Status& error);
  void Stop();

  absl::StatusOr<std::unique_ptr<client::RecordWriter>> Open(client::RecordLogs* logs);
  void Lead(Prng prng);
  void AwaitTurn(Prng* prng);
  void AppendUntilFailure(client::RecordWriter* writer, Prng* prng);
  void Send(client::RecordWriter* writer, Prng* prng, std::atomic<bool>* has_failed);

  void Consume(Consumer* consumer, Prng prng);
  absl::Status Follow(Consumer* consumer, Prng* prng);
  absl::Status MoveCursor(client::RecordLogs* logs, const Consumer& consumer);
  void AddBatch(const std::string& consumer, uint64_t position, const client::RecordBatch& batch);

  void Tend(Prng prng);
  // Describes the log, and reads the page that appends edit.
  absl::StatusOr<client::LogFacts> Inspect(const std::string& name, client::RecordLogs* logs,
                                           client::Volume* volume, Nanos began);

  const Options options_;
  std::array<Consumer, 2> consumers_{
      {{"at-writer", client::Preference::kWriter}, {"at-reader", client::Preference::kReader}}};
  std::atomic<bool> is_writing_ = true, is_reading_ = true;
  std::atomic<int> leaders_ = 0;  // that have a term, as far as they know
  std::atomic<int64_t> acknowledged_ = 0, batches_at_writer_ = 0;
  std::vector<run::Thread> writing_threads_, reading_threads_;

  mutable std::mutex mutex_;  // of what follows
  RecordHistory history_;

  ProducerLoad producers_{[this] { return Connect(); }, options_.rest + absl::Milliseconds(10)};
};

}  // namespace sextant::fault
