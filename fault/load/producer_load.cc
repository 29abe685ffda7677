// See producer_load.h.
#include "fault/load/producer_load.h"

#include <memory>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fault {
namespace {

constexpr char kSharedLog[] = "shared";
constexpr int kProducerThreads = 3;
constexpr uint64_t kMostUnflushedRecords = 200;

}  // namespace

void ProducerLoad::Start(uint64_t seed) {
  Prng seeds(seed);
  for (int i = 0; i < kProducerThreads; ++i) {
    threads_.emplace_back("producer", [this, own = seeds.Next()] { Produce(Prng(own)); });
  }
}

void ProducerLoad::Stop() {
  is_running_ = false;
  for (run::Thread& thread : threads_) thread.join();
  threads_.clear();
}

void ProducerLoad::Produce(Prng prng) {
  for (; is_running_; run::Pause(rest_)) {
    const auto writer = connect_().Join(kSharedLog);
    if (writer.ok()) AppendUntilFailure(writer->get(), &prng);
  }
}

void ProducerLoad::AppendUntilFailure(client::RecordWriter* writer, Prng* prng) {
  std::unique_lock lock(mutex_);
  const size_t producer = producers_.size();
  producers_.emplace_back();
  lock.unlock();
  std::atomic<bool> has_failed = false;
  for (uint64_t flushed = 0; is_running_ && !has_failed; run::Pause(rest_)) {
    client::RecordAppend append;
    uint64_t end = writer->end();
    for (uint64_t count = prng->Between(1, 4); count > 0; --count) {
      append.records.push_back(ProducedRecord(producer, end++));
    }
    writer->AppendAsync(append, [this, producer, end, &has_failed](const auto& answer) {
      const std::lock_guard held(mutex_);
      if (!answer.ok()) has_failed = true;
      if (answer.ok()) acknowledged_ += end - std::exchange(producers_[producer].acknowledged, end);
    });
    if (end - flushed < kMostUnflushedRecords) continue;
    writer->Flush().IgnoreError();
    flushed = end;
  }
  const absl::Status failure = writer->Flush();
  lock.lock();
  producers_[producer].sent = writer->end();
  // No fault explains these.
  if (client::IsFenced(failure) || absl::IsOutOfRange(failure) || absl::IsDataLoss(failure)) {
    anomaly_ = Anomaly{"record-producer", failure.ToString()};
  }
}

absl::Status ProducerLoad::Finish(client::RecordLogs* logs) {
  Stop();
  const std::unique_ptr<client::RecordReader> reader = logs->Read(kSharedLog);
  std::vector<std::string> log;
  for (;;) {
    ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
    if (batch.records.empty()) break;
    log.insert(log.end(), batch.records.begin(), batch.records.end());
  }
  const std::lock_guard lock(mutex_);
  if (!anomaly_.has_value()) anomaly_ = CheckProducers(producers_, log);
  return acknowledged_ > 0 ? absl::OkStatus() : absl::UnavailableError("no producer has appended");
}

std::optional<Anomaly> ProducerLoad::anomaly() const {
  const std::lock_guard lock(mutex_);
  return anomaly_;
}

std::string ProducerLoad::Summary() const {
  const std::lock_guard lock(mutex_);
  return Text(producers_.size(), " producers of a shared log had ", acknowledged_,
              " acknowledged records");
}

}  // namespace sextant::fault
