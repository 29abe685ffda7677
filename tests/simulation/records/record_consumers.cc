// The part of RecordClients (record_clients.h) that reads, trims and reclaims the log.
#include <algorithm>
#include <memory>

#include "common/base/status.h"
#include "common/run/outcome.h"
#include "compute-node/records/catalog.h"
#include "compute-node/records/reclaim.h"
#include "tests/simulation/records/record_clients.h"

namespace sextant::simulation {

void RecordClients::Consume(Consumer* consumer) {
  if (phase_ != Phase::kWorking || history_.opens.empty()) return;
  // A consumer also reads again what it has had, as long as the log keeps it.
  const uint64_t position = sim_.rng.OneIn(4) ? 0 : consumer->position;
  const LogRead read{log_, edited_page_, position, sim_.rng.Between(1, 100)};
  const auto seen = [this, consumer](const LogSight& sight) {
    const uint64_t next = sight.batch.position + sight.batch.records.size();
    consumer->position = std::max(consumer->position, next);
    if (sim_.rng.OneIn(2)) MoveCursor(*consumer);
  };
  if (sim_.rng.OneIn(2)) return ReadAtWriter(Text("the ", consumer->name, " consumer"), read, seen);
  Call<ReadingHost>(readers_[sim_.rng.Below(readers_.size())],
                    [this, read, seen](ReadingHost* host) -> Answered {
                      const std::shared_ptr<compute::ServedVolume> volume = host->served();
                      if (!volume->CheckOpen().ok()) return nullptr;
                      return Read(Text("a consumer at reader ", host->number()), volume.get(), read,
                                  std::nullopt, seen);
                    });
}

void RecordClients::ReadAtWriter(const std::string& who, const LogRead& read,
                                 const std::function<void(const LogSight&)>& seen) {
  CallWriter([this, who, read, seen, invoked = now(),
              timeout = DrawTimeout()](ComputeHost* host) -> Answered {
    const run::Outcome<absl::Status> current;
    host->pages().WhenCurrent(timeout,
                              [current](const absl::Status& status) { current.Set(status); });
    if (!current.Take().ok()) return nullptr;
    return Read(who, &host->pages(), read, invoked, seen);
  });
}

RecordClients::Answered RecordClients::Read(const std::string& who, compute::PageVolume* volume,
                                            const LogRead& read,
                                            std::optional<fault::Nanos> current_at,
                                            std::function<void(const LogSight&)> seen) {
  absl::StatusOr<LogSight> sight = ReadLogAt(volume, read);
  if (Life::IsOver()) return nullptr;
  const bool is_missing =
      absl::IsNotFound(sight.status()) || absl::IsInvalidArgument(sight.status());
  if (absl::IsDataLoss(sight.status()) || (is_missing && current_at.has_value())) {
    history_.errors.push_back(Text(who, ": ", sight.status().ToString()));
  }
  if (!sight.ok()) return nullptr;
  if (!current_at.has_value() && !sight->batch.records.empty()) sim_.Count(Rare::kRecordsAtReader);
  fault::RecordHistory::Description& description = sight->description;
  description.source = sight->batch.consumer = who;
  description.is_current = current_at.has_value();
  description.invoked = current_at.value_or(0);
  description.completed = now();
  history_.descriptions.push_back(description);
  history_.batches.push_back(sight->batch);
  history_.pages.push_back({who, description.end, description.end, sight->cells});
  known_start_ = std::max(known_start_, description.start);
  known_end_ = std::max(known_end_, description.end);
  return [seen = std::move(seen), sight = *std::move(sight)] { seen(sight); };
}

void RecordClients::MoveCursor(const Consumer& consumer) {
  const size_t index = history_.cursor_moves.size();
  history_.cursor_moves.push_back({{.invoked = now()}, consumer.name, consumer.position});
  Change(
      [this, consumer](records::LogSpace* space) -> absl::Status {
        ASSIGN_OR_RETURN(records::RecordLog log, records::FindLog(space, log_));
        return log.SetCursor(consumer.name, consumer.position);
      },
      [this, index](const CallAnswer& answer) {
        fault::RecordHistory::Call& call = history_.cursor_moves[index].call;
        call = {call.invoked, now(), answer.outcome};
      });
}

// Some trims would pass a cursor.
void RecordClients::Trim() {
  if (phase_ != Phase::kWorking || known_end_ == 0) return;
  const uint64_t before = sim_.rng.Between(known_start_, known_end_);
  const size_t index = history_.trims.size();
  history_.trims.push_back({{.invoked = now()}, before});
  Change(
      [this, before](records::LogSpace* space) -> absl::Status {
        ASSIGN_OR_RETURN(records::RecordLog log, records::FindLog(space, log_));
        return log.Trim(before, /*passes_cursors=*/false);
      },
      [this, index](const CallAnswer& answer) {
        if (absl::IsAborted(answer.error)) sim_.Count(Rare::kTrimMetCursor);
        fault::RecordHistory::Call& call = history_.trims[index].call;
        call = {call.invoked, now(), answer.outcome};
      });
}

void RecordClients::Reclaim() {
  if (phase_ != Phase::kWorking || known_start_ == 0) return;
  const auto has_worked = std::make_shared<bool>(false);
  Change(
      [has_worked](records::LogSpace* space) -> absl::Status {
        ASSIGN_OR_RETURN(*has_worked, records::Reclaim(space));
        return absl::OkStatus();
      },
      [this, has_worked](const CallAnswer& answer) {
        if (answer.error.ok() && *has_worked) sim_.Count(Rare::kChunkReclaimed);
      });
}

void RecordClients::Conclude() {
  Check();
  if (phase_ == Phase::kFencing && std::ranges::all_of(producers_, &Producer::has_resumed)) {
    Open([this](const auto&) { phase_ = std::max(phase_, Phase::kReading); });
  } else if (phase_ == Phase::kReading) {
    ReadAtWriter("the last read", {log_, edited_page_, 0, UINT64_MAX}, [this](const LogSight&) {
      phase_ = std::max(phase_, Phase::kReadingShared);
      Check();
    });
  } else if (phase_ == Phase::kReadingShared) {
    CheckSharedLog();
  }
}

}  // namespace sextant::simulation
