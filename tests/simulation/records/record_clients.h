// RecordClients: the clients of one record log, and the history of their answers.
//
// Two rival leaders open the log and pipeline appends. Their messages are late, lost, repeated and
// out of order, and go to any node that takes itself for the writer. Two consumers read at writers
// and readers and move their cursors, and the log is trimmed and reclaimed behind them.
// Three producers send such messages to a second log, which is shared.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "fault/history/producer_history.h"
#include "fault/history/record_draws.h"
#include "tests/simulation/compute/reading_host.h"
#include "tests/simulation/records/record_calls.h"
#include "tests/simulation/records/record_plan.h"

namespace sextant::simulation {

class RecordClients {
 public:
  RecordClients(Sim* sim, const RecordPlan& plan, int number, std::vector<ComputeHost*> writers,
                std::vector<ReadingHost*> readers);

  void Start();
  // After the faults: the leaders append some more, and then the log is fenced and read.
  void Finish();
  bool is_done() const { return phase_ == Phase::kDone; }
  // At any time. An anomaly of the history so far is a violation.
  void Check();
  // Counts the records of the shared log that were acknowledged.
  uint64_t produced() const;

 private:
  enum class Phase { kMarking, kWorking, kFencing, kReading, kReadingShared, kDone };
  struct Leader {
    uint64_t term = 0;  // 0: it is fenced
    uint64_t end = 0;
    std::set<size_t> unanswered;  // indexes of the history's appends
    std::vector<size_t> sent;     // in its term
    Instant quiet_until;
  };
  struct SentAppend {
    fault::DrawnAppend drawn;
    uint64_t trim_before = 0;
    int doubts = 0;  // attempts that were not refused
  };
  struct Consumer {
    std::string name;
    uint64_t position = 0;
  };
  struct Producer {
    uint64_t id = 0;             // 0: it has not joined
    std::vector<uint64_t> ends;  // of its appends
    fault::ProducerCounts counts;
    bool has_resumed = false;  // an append was acknowledged after the faults
    Instant quiet_until;
  };
  // Runs on the node, and returns what the client does with the answer.
  using Answered = std::function<void()>;
  using Request = std::function<Answered(ComputeHost*)>;

  fault::Nanos now() const { return sim_.loop.now().nanos(); }
  absl::Duration DrawTimeout();
  // Empty: the message is lost.
  std::optional<absl::Duration> DrawDelay();
  void Repeat(absl::Duration most_pause, const std::function<void()>& step);
  template <typename Host>
  void Call(Host* host, std::function<Answered(Host*)> request);
  void CallWriter(Request request);
  void Change(compute::MtrAppender::LogChange change, std::function<void(CallAnswer)> answered);

  // --- leaders
  void Lead(Leader* leader);
  void MarkAsRaw();
  void Open(std::function<void(const fault::RecordHistory::Open&)> opened);
  size_t AddAppend(Leader* leader);
  void Send(Leader* leader, const std::vector<size_t>& appends);
  void TakeAnswer(Leader* leader, size_t index, fault::Nanos invoked, const CallAnswer& answer);

  // --- producers (record_producers.cc)
  void Produce(size_t number);
  void Join(Producer* producer);
  void SendProduced(size_t number, size_t first_append);
  void CheckSharedLog();

  // --- consumers and trims (record_consumers.cc)
  void Consume(Consumer* consumer);
  void ReadAtWriter(const std::string& who, const LogRead& read,
                    const std::function<void(const LogSight&)>& seen);
  Answered Read(const std::string& who, compute::PageVolume* volume, const LogRead& read,
                std::optional<fault::Nanos> current_at, std::function<void(const LogSight&)> seen);
  void MoveCursor(const Consumer& consumer);
  void Trim();
  void Reclaim();
  void Conclude();

  Sim& sim_;
  const RecordPlan plan_;
  const std::string log_, shared_log_;
  const uint64_t edited_page_;
  const std::vector<ComputeHost*> writers_;
  const std::vector<ReadingHost*> readers_;

  Phase phase_ = Phase::kMarking;
  bool has_faults_ = true;
  std::array<Leader, 2> leaders_;
  std::array<Producer, 3> producers_;
  std::array<Consumer, 2> consumers_{{{"first"}, {"second"}}};
  uint64_t known_start_ = 0, known_end_ = 0;  // the highest that a consumer has seen
  uint64_t sent_bytes_ = 0;
  int acknowledged_since_faults_ = 0;
  std::vector<SentAppend> appends_;  // as in the history
  fault::RecordHistory history_;
};

template <typename Host>
void RecordClients::Call(Host* host, std::function<Answered(Host*)> request) {
  const std::optional<absl::Duration> delay = DrawDelay();
  if (!delay.has_value() || !host->is_open()) return;
  sim_.loop.After(*delay, host->process(), [this, host, request = std::move(request)] {
    host->Do([this, host, request] {
      Answered answered = request(host);
      if (Life::IsOver() || !answered) return;
      if (const auto back = DrawDelay()) sim_.loop.After(*back, kWorld, std::move(answered));
    });
  });
}

}  // namespace sextant::simulation
