// See record_load.h.
#include "fault/load/record_load.h"

#include <algorithm>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/limits.h"
#include "common/run/poll.h"
#include "fault/history/record_draws.h"
#include "fault/load/clock.h"

namespace sextant::fault {
namespace {

constexpr char kLoadedLog[] = "load";
constexpr uint64_t kEditedPage = 0;
constexpr RecordSizes kLoadedSizes{.large_one_in = 200, .most_bytes = raw::kMaxRecordBytes};
constexpr uint64_t kMostPipelinedRecords = 500;
constexpr absl::Duration kRecordClientPause = absl::Milliseconds(50);

// Longer than a failover, so that appends are repeated at the next writer.
client::VolumeOptions RecordClientOptions(client::Preference preference) {
  return {
      .preference = preference, .patience = absl::Seconds(10), .append_timeout = absl::Seconds(5)};
}

void NoteAnswer(const absl::Status& answer, RecordHistory::Call* call) {
  call->completed = MonotonicNow();
  call->outcome = answer.ok()                        ? Outcome::kCommitted
                  : client::IsOutcomeUnknown(answer) ? Outcome::kUnknown
                                                     : Outcome::kAborted;
}

void JoinAll(std::vector<run::Thread>* threads) {
  for (run::Thread& thread : *threads) thread.join();
  threads->clear();
}

}  // namespace

client::RecordLogs RecordLoad::Connect(client::Preference preference) const {
  return client::RecordLogs(options_.find_nodes(), RecordClientOptions(preference));
}

template <typename Entry>
size_t RecordLoad::Add(std::vector<Entry>* list, Entry entry) {
  const std::lock_guard lock(mutex_);
  list->push_back(std::move(entry));
  return list->size() - 1;
}

// No fault explains these.
void RecordLoad::NoteError(const std::string& who, const absl::Status& error) {
  if (absl::IsDataLoss(error) || absl::IsAlreadyExists(error) || absl::IsInternal(error) ||
      absl::IsInvalidArgument(error) || absl::IsNotFound(error) ||
      client::DivergedAt(error).has_value()) {
    Add(&history_.errors, Text(who, ": ", error.ToString()));
  }
}

absl::Status RecordLoad::Start() {
  client::RecordLogs logs(options_.find_nodes(), {.patience = options_.timeout});
  RETURN_IF_ERROR(Open(&logs).status());
  for (const Consumer& consumer : consumers_) RETURN_IF_ERROR(MoveCursor(&logs, consumer));
  Prng seeds(options_.seed);
  for (Consumer& consumer : consumers_) {
    writing_threads_.emplace_back("leader", [this, seed = seeds.Next()] { Lead(Prng(seed)); });
    reading_threads_.emplace_back(
        "consumer", [this, &consumer, seed = seeds.Next()] { Consume(&consumer, Prng(seed)); });
  }
  writing_threads_.emplace_back("trimmer", [this, seed = seeds.Next()] { Tend(Prng(seed)); });
  producers_.Start(seeds.Next());
  return absl::OkStatus();
}

void RecordLoad::Stop() {
  is_writing_ = is_reading_ = false;
  {
    const std::lock_guard lock(mutex_);
    for (const Consumer& consumer : consumers_) {
      if (consumer.reader != nullptr) consumer.reader->Cancel();
    }
  }
  JoinAll(&writing_threads_);
  JoinAll(&reading_threads_);
  producers_.Stop();
}

absl::Status RecordLoad::Finish() {
  is_writing_ = false;
  JoinAll(&writing_threads_);
  client::RecordLogs logs(options_.find_nodes(), {.patience = options_.timeout});
  RETURN_IF_ERROR(producers_.Finish(&logs));
  ASSIGN_OR_RETURN(const auto last, Open(&logs));
  RETURN_IF_ERROR(ReadCopy("the final log", options_.find_nodes(), MonotonicNow()));
  for (const Consumer& consumer : consumers_) {
    const auto has_all = [&] { return consumer.position >= last->end(); };
    if (run::PollUntil(options_.timeout, kRecordClientPause, has_all)) continue;
    return absl::DeadlineExceededError(Text("consumer ", consumer.name, " stays at position ",
                                            consumer.position.load(), " of ", last->end()));
  }
  return absl::OkStatus();
}

absl::Status RecordLoad::ReadCopy(const std::string& name, const Endpoints& endpoints,
                                  Nanos began) {
  client::RecordLogs logs(endpoints, {.patience = options_.timeout});
  client::Volume volume(endpoints, {.patience = options_.timeout});
  ASSIGN_OR_RETURN(const client::LogFacts facts, Inspect(name, &logs, &volume, began));
  const auto reader = logs.Read(kLoadedLog, {.position = facts.start});
  for (uint64_t position = facts.start; position < facts.end;) {
    ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
    if (batch.records.empty()) {
      return absl::DataLossError(Text(name, " ends at ", position, ", not at ", facts.end));
    }
    AddBatch(name, position, batch);
    position += batch.records.size();
  }
  return absl::OkStatus();
}

// --- leaders

absl::StatusOr<std::unique_ptr<client::RecordWriter>> RecordLoad::Open(client::RecordLogs* logs) {
  const Nanos invoked = MonotonicNow();
  ASSIGN_OR_RETURN(auto writer, logs->Open(kLoadedLog));
  Add(&history_.opens, {invoked, MonotonicNow(), writer->term(), writer->end()});
  return writer;
}

void RecordLoad::Lead(Prng prng) {
  for (; is_writing_; AwaitTurn(&prng)) {
    client::RecordLogs logs = Connect();
    const auto writer = Open(&logs);
    NoteError("Open", writer.status());
    if (!writer.ok()) continue;
    ++leaders_;
    AppendUntilFailure(writer->get(), &prng);
    --leaders_;
  }
}

// Most turns come after some appends of the rival, so that its term lasts through a failover.
void RecordLoad::AwaitTurn(Prng* prng) {
  const int64_t due = acknowledged_ + static_cast<int64_t>(prng->Between(10, 200));
  const absl::Duration limit =
      prng->OneIn(4) ? absl::Milliseconds(prng->Below(2000)) : absl::InfiniteDuration();
  run::Pause(kRecordClientPause);
  run::PollUntil(limit, absl::Milliseconds(5),
                 [&] { return !is_writing_ || leaders_ == 0 || acknowledged_ >= due; });
}

void RecordLoad::AppendUntilFailure(client::RecordWriter* writer, Prng* prng) {
  std::atomic<bool> has_failed = false;
  for (uint64_t flushed = writer->end(); is_writing_ && !has_failed; run::Pause(options_.rest)) {
    for (uint64_t count = prng->Between(1, 8); count > 0; --count) Send(writer, prng, &has_failed);
    if (writer->end() - flushed < kMostPipelinedRecords) continue;
    writer->Flush().IgnoreError();
    flushed = writer->end();
  }
  NoteError("Append", writer->Flush());
}

void RecordLoad::Send(client::RecordWriter* writer, Prng* prng, std::atomic<bool>* has_failed) {
  DrawnAppend drawn = DrawAppend(kLoadedSizes, prng);
  const uint64_t position = writer->end();
  const size_t index = Add(&history_.appends, drawn.Sent(writer->term(), position, MonotonicNow()));
  client::RecordAppend append{.records = std::move(drawn.records)};
  if (drawn.edit.has_value()) {
    append.edits = {
        {.page = kEditedPage, .ranges = {{OffsetOf(*drawn.edit), BytesOf(*drawn.edit)}}}};
  }
  if (drawn.trims) {
    append.trim_before = position - std::min(position, prng->Below(2000));
    Add(&history_.trims, {{.invoked = MonotonicNow()}, append.trim_before});
  }
  writer->AppendAsync(append, [this, index, position, has_failed](const auto& answer) {
    const std::lock_guard lock(mutex_);
    NoteAnswer(answer.status(), &history_.appends[index].call);
    if (!answer.ok()) {
      *has_failed = true;
    } else if (++acknowledged_; *answer != position) {
      history_.errors.push_back(Text("the append at ", position, " was answered with ", *answer));
    }
  });
}

// --- consumers

void RecordLoad::Consume(Consumer* consumer, Prng prng) {
  for (; is_reading_; run::Pause(kRecordClientPause)) {
    const absl::Status ended = Follow(consumer, &prng);
    NoteError(consumer->name, ended);
  }
}

absl::Status RecordLoad::Follow(Consumer* consumer, Prng* prng) {
  client::RecordLogs logs = Connect(consumer->preference);
  const std::shared_ptr<client::RecordReader> reader =
      logs.Read(kLoadedLog, {.position = consumer->position.load(), .follows = true});
  {
    const std::lock_guard lock(mutex_);
    consumer->reader = reader;
  }
  while (is_reading_) {
    ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
    AddBatch(consumer->name, consumer->position, batch);
    consumer->position += batch.records.size();
    if (prng->OneIn(16)) NoteError("SetCursor", MoveCursor(&logs, *consumer));
  }
  return absl::OkStatus();
}

absl::Status RecordLoad::MoveCursor(client::RecordLogs* logs, const Consumer& consumer) {
  RecordHistory::CursorMove move{{.invoked = MonotonicNow()}, consumer.name, consumer.position};
  absl::Status moved = logs->SetCursor(kLoadedLog, move.cursor, move.position);
  NoteAnswer(moved, &move.call);
  Add(&history_.cursor_moves, std::move(move));
  return moved;
}

void RecordLoad::AddBatch(const std::string& consumer, uint64_t position,
                          const client::RecordBatch& batch) {
  if (batch.position != position) {
    Add(&history_.errors, Text(consumer, " wanted position ", position, ", got ", batch.position));
  }
  RecordHistory::Batch shown{consumer, batch.position};
  for (const std::string& record : batch.records) shown.records.push_back(DigestOfRecord(record));
  Add(&history_.batches, std::move(shown));
  if (consumer == consumers_.front().name) ++batches_at_writer_;
}

// --- trims

void RecordLoad::Tend(Prng prng) {
  for (; is_writing_; run::Pause(kRecordClientPause)) {
    client::RecordLogs logs = Connect();
    client::Volume volume(options_.find_nodes(), RecordClientOptions(client::Preference::kWriter));
    for (; is_writing_; run::Pause(kRecordClientPause + 4 * options_.rest)) {
      const auto facts = Inspect("the log", &logs, &volume, MonotonicNow());
      NoteError("Describe", facts.status());
      if (!facts.ok()) break;
      if (!prng.OneIn(4)) continue;
      RecordHistory::Trim trim{{.invoked = MonotonicNow()}, prng.Between(facts->start, facts->end)};
      const absl::Status trimmed = logs.Trim(kLoadedLog, trim.before);
      NoteAnswer(trimmed, &trim.call);
      NoteError("Trim", trimmed);
      Add(&history_.trims, trim);
    }
  }
}

absl::StatusOr<client::LogFacts> RecordLoad::Inspect(const std::string& name,
                                                     client::RecordLogs* logs,
                                                     client::Volume* volume, Nanos began) {
  ASSIGN_OR_RETURN(const client::LogFacts before, logs->Describe(kLoadedLog));
  ASSIGN_OR_RETURN(const client::Page page, volume->ReadPage(kEditedPage));
  ASSIGN_OR_RETURN(client::LogFacts facts, logs->Describe(kLoadedLog));
  Add(&history_.pages, {name, before.end, facts.end, CellsOf(page.bytes)});
  RecordHistory::Description seen{name, began, MonotonicNow(), true, facts.start, facts.end};
  for (const auto& cursor : facts.cursors) seen.cursors[cursor.name] = cursor.position;
  Add(&history_.descriptions, std::move(seen));
  return facts;
}

// --- results

std::vector<Anomaly> RecordLoad::Check() {
  Stop();
  std::vector<Anomaly> anomalies = CheckRecords(history_);
  if (auto anomaly = producers_.anomaly()) anomalies.push_back(*std::move(anomaly));
  return anomalies;
}

std::vector<Sample> RecordLoad::samples() const {
  const std::lock_guard lock(mutex_);
  std::vector<Sample> samples;
  for (const RecordHistory::Append& append : history_.appends) {
    const RecordHistory::Call& call = append.call;
    samples.push_back({call.completed, call.completed - call.invoked, true, call.outcome});
  }
  for (const RecordHistory::Description& seen : history_.descriptions) {
    samples.push_back({seen.completed, seen.completed - seen.invoked});
  }
  return samples;
}

std::string RecordLoad::Summary() const {
  const std::lock_guard lock(mutex_);
  const auto last =
      history_.descriptions.empty() ? RecordHistory::Description() : history_.descriptions.back();
  return Text("the record log had ", history_.opens.size(), " terms and ", acknowledged_.load(),
              " acknowledged appends; ", last.start, " of its ", last.end, " records are trimmed; ",
              producers_.Summary());
}

}  // namespace sextant::fault
