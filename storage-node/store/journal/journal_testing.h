// A journal on disks in memory, with a model of what its commits have stored.
#pragma once

#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/prng.h"
#include "common/base/status.h"
#include "storage-node/store/journal/journal.h"
#include "tests/support/journal_disk.h"
#include "tests/support/memory_store.h"

namespace sextant::storage {

// What a node would load of a segment.
struct LoadedLog {
  SegmentState state;
  std::map<LogPosition, std::string> batches;
  LogPosition mark;

  bool operator==(const LoadedLog&) const = default;
  friend void PrintTo(const LoadedLog& log, std::ostream* out) {
    *out << "mark " << log.mark << ", positions";
    for (const auto& [position, bytes] : log.batches) *out << " " << position;
  }
};
using LoadedLogs = std::map<SegmentId, LoadedLog>;

inline LoadedLogs After(const StoreWrite& write, LoadedLogs logs) {
  for (const SegmentId segment : write.dropped_segments) logs.erase(segment);
  for (const SegmentState& state : write.states) logs[state.segment].state = state;
  for (const LogAppend& append : write.log) {
    logs[append.segment].batches[append.position] = *append.batch;
  }
  for (const LogHighWater& mark : write.high_water) logs[mark.segment].mark = mark.last_position;
  for (const LogDrop& drop : write.log_drops) {
    auto& batches = logs[drop.segment].batches;
    batches.erase(batches.begin(), batches.lower_bound(drop.before));
  }
  return logs;
}

class JournalRig {
 public:
  // Calls `step` before and after each write, so that a test can end the process there.
  class Backing final : public MemoryStore {
   public:
    explicit Backing(JournalRig* rig) : MemoryStore(rig->store_disk), rig_(*rig) {}
    absl::Status Commit(const StoreWrite& write) override {
      RETURN_IF_ERROR(Step());
      RETURN_IF_ERROR(MemoryStore::Commit(write));
      return Step();
    }
    uint64_t RoomLeft() const override { return rig_.free_bytes; }
    void NoteMarks(const std::vector<LogHighWater>& marks) override {
      for (const LogHighWater& mark : marks) rig_.noted[mark.segment] = mark.last_position;
    }

   private:
    absl::Status Step() { return rig_.step().ok() ? absl::OkStatus() : Fail(PowerOff()); }
    JournalRig& rig_;
  };

  JournalRig() { spdlog::set_level(spdlog::level::off); }

  static absl::Status PowerOff() { return absl::UnavailableError("the power is off"); }
  static SegmentId Segment(uint32_t pg) { return {VolumeId(7), PgId(pg)}; }

  // Also after a crash.
  void Open() {
    journal.reset();
    disk.Crash(&prng);
    store_disk->Crash();
    backing = std::make_unique<Backing>(this);
    files = disk.Files({.during = [this](JournalDisk::Operation operation) {
      RETURN_IF_ERROR(during(operation));
      return operation == JournalDisk::Operation::kRead ? absl::OkStatus() : step();
    }});
    journal = std::make_unique<Journal>(options, files.get(), backing.get());
    const absl::StatusOr<JournalContents> contents = ReadJournal(files.get());
    ASSERT_TRUE(contents.ok()) << contents.status();
    ASSERT_TRUE(journal->Replay(*contents).ok());
  }

  // Updates the model if it succeeds.
  absl::Status Commit(const StoreWrite& write) {
    RETURN_IF_ERROR(journal->Commit(write));
    model = After(write, std::move(model));
    return absl::OkStatus();
  }
  // Creates the segment, or begins it again in another incarnation.
  StoreWrite Create(uint32_t pg) {
    const SegmentState state{.segment = Segment(pg), .incarnation = IncarnationId(prng.Next())};
    return {.states = {state}, .dropped_segments = {state.segment}};
  }
  // One batch for each of the groups.
  StoreWrite Append(const std::vector<uint32_t>& pgs, size_t bytes) {
    StoreWrite write;
    for (const uint32_t pg : pgs) {
      std::string batch(bytes, '\0');
      for (char& c : batch) c = static_cast<char>(prng.Next());
      const LogPosition position = model.at(Segment(pg)).mark.Next();
      write.log.push_back({Segment(pg), position, std::make_shared<std::string>(std::move(batch))});
      write.high_water.push_back({Segment(pg), position, Lsn(position.value())});
    }
    return write;
  }
  // Drops the log of a group, except for its last `kept` positions.
  StoreWrite Collect(uint32_t pg, uint64_t kept = 0) {
    const LoadedLog& log = model.at(Segment(pg));
    SegmentState state = log.state;
    const uint64_t end = log.mark.Next().value();
    state.first_position = std::max(state.first_position, LogPosition(end - std::min(end, kept)));
    return {.states = {state}, .log_drops = {{state.segment, state.first_position}}};
  }

  // From position 1 on, so that a dropped batch shows if it comes back.
  template <typename Store>
  LoadedLogs LoadFrom(Store* store) {
    LoadedLogs logs;
    const std::vector<SegmentState> states = backing->LoadStates().value();
    for (const SegmentState& state : states) {
      LoadedLog& log = logs[state.segment];
      log.state = state;
      const auto visit = [&](LogPosition position, const auto& batch) {
        EXPECT_TRUE(log.batches.empty() || log.batches.rbegin()->first < position);
        log.batches[position] = *batch;
      };
      EXPECT_TRUE(store->ScanLog(state.segment, LogPosition(1), visit).ok());
      log.mark = store->LoadHighWater(state.segment).value().value_or(LogHighWater()).last_position;
    }
    return logs;
  }
  LoadedLogs Load() { return LoadFrom(journal.get()); }

  Prng prng{1};
  JournalOptions options{.file_bytes = 8 * kJournalBlockBytes, .max_files = 4, .cache_bytes = 0};
  uint64_t free_bytes = UINT64_MAX;
  // An error fails the change of a disk that is under way.
  std::function<absl::Status()> step = absl::OkStatus;
  std::function<absl::Status(JournalDisk::Operation)> during = [](auto) { return absl::Status(); };

  JournalDisk disk;
  const std::shared_ptr<MemoryDisk> store_disk = std::make_shared<MemoryDisk>();
  std::map<SegmentId, LogPosition> noted;
  LoadedLogs model;
  std::unique_ptr<Backing> backing;
  std::unique_ptr<JournalFiles> files;
  std::unique_ptr<Journal> journal;
};

}  // namespace sextant::storage
