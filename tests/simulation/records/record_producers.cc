// The part of RecordClients (record_clients.h) that appends to the shared log.
#include <algorithm>
#include <memory>

#include "common/base/status.h"
#include "common/run/outcome.h"
#include "tests/simulation/records/record_clients.h"

namespace sextant::simulation {
namespace {

constexpr size_t kMostUnansweredOfProducer = 6;

}  // namespace

uint64_t RecordClients::produced() const {
  uint64_t records = 0;
  for (const Producer& producer : producers_) records += producer.counts.acknowledged;
  return records;
}

// A message begins with the new append, with the first unanswered one, or with any earlier one.
void RecordClients::Produce(size_t number) {
  Producer& producer = producers_[number];
  if (phase_ == Phase::kMarking || phase_ > Phase::kFencing) return;
  if (sim_.loop.now() < producer.quiet_until) return;
  std::vector<uint64_t>& ends = producer.ends;
  const size_t answered =
      std::ranges::upper_bound(ends, producer.counts.acknowledged) - ends.begin();
  const bool is_full = ends.size() - answered >= kMostUnansweredOfProducer;
  if (producer.id == 0 || is_full) producer.quiet_until = sim_.loop.now() + plan_.timeout / 4;
  if (producer.id == 0) return Join(&producer);
  if (!is_full) ends.push_back(producer.counts.sent += sim_.rng.Between(1, 3));
  size_t first = is_full || sim_.rng.OneIn(4) ? answered : ends.size() - 1;
  if (sim_.Happens(plan_.repeat_one_in)) first -= sim_.rng.Between(0, std::min<size_t>(first, 5));
  SendProduced(number, first);
}

void RecordClients::Join(Producer* producer) {
  CallWriter([this, producer, random = sim_.rng.Next(),
              timeout = DrawTimeout()](ComputeHost* host) -> Answered {
    uint64_t id = 0;
    const auto join = [&](records::LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(id, records::JoinLog(space, shared_log_, TermSourceOf(host), random));
      return absl::OkStatus();
    };
    if (!ChangeLogsAt(host, join, timeout).error.ok()) return nullptr;
    return [producer, id] {
      if (producer->id == 0) producer->id = id;
    };
  });
}

void RecordClients::SendProduced(size_t number, size_t first_append) {
  Producer* const producer = &producers_[number];
  const auto batch = std::make_shared<page::EditBatch>();
  for (size_t index = first_append; index < producer->ends.size(); ++index) {
    const uint64_t begin = index == 0 ? 0 : producer->ends[index - 1], end = producer->ends[index];
    batch->AddMtr(/*id=*/end, /*timeout_ms=*/0);
    batch->AddRecordAppend(shared_log_, producer->id, begin, /*trim_before=*/0);
    for (uint64_t at = begin; at < end; ++at) batch->AddRecord(fault::ProducedRecord(number, at));
  }
  CallWriter([this, producer, batch, timeout = DrawTimeout()](ComputeHost* host) -> Answered {
    return [this, producer, batch, answers = AppendAt(host, batch, timeout)] {
      // The last read need not have what is acknowledged after it has begun.
      for (size_t i = 0; i < answers.size() && phase_ < Phase::kReadingShared; ++i) {
        if (absl::IsPermissionDenied(answers[i].error)) {
          sim_.Violate("Q6", shared_log_, ": ", answers[i].error.ToString());
        }
        if (answers[i].outcome != fault::Outcome::kCommitted) continue;
        uint64_t& acknowledged = producer->counts.acknowledged;
        acknowledged = std::max(acknowledged, batch->mtrs()[i].id);
        producer->has_resumed = !has_faults_;
      }
    };
  });
}

void RecordClients::CheckSharedLog() {
  CallWriter([this, timeout = DrawTimeout()](ComputeHost* host) -> Answered {
    const run::Outcome<absl::Status> current;
    host->pages().WhenCurrent(timeout,
                              [current](const absl::Status& status) { current.Set(status); });
    if (!current.Take().ok()) return nullptr;
    absl::StatusOr<LogSight> sight = ReadLogAt(
        &host->pages(), {.log = shared_log_, .most_records = UINT64_MAX, .keeps_records = true});
    if (!sight.ok()) return nullptr;
    return [this, log = std::move(sight->records)] {
      std::vector<fault::ProducerCounts> counts;
      for (const Producer& producer : producers_) counts.push_back(producer.counts);
      if (const auto anomaly = fault::CheckProducers(counts, log)) {
        sim_.Violate("Q6", shared_log_, ": ", anomaly->detail);
      }
      phase_ = Phase::kDone;
    };
  });
}

}  // namespace sextant::simulation
