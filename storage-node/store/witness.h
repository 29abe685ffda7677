// Witness: what the database must at least hold, said apart from it. Core.
//
// A log cannot say that it lost its own end, nor a database that it lost its last commits. So a
// storage node keeps the states of its segments (their promises) and the high-water marks of their
// logs a second time, outside the database, in two small files (witness_files.h). After a restart
// the two are reconciled: what the witness has seen and the database does not hold is damage, never
// absence ("Protocol-Aware Recovery", FAST'18), and a promise stands if either remembers it.
//
// States are in the witness before the Commit that changes them returns. Marks follow within 100
// ms: a log end that is damaged on the disk within that time before a crash looks absent.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

// What lies around the database's contents, as it was seen last: it follows a witness in its file.
// Releases that do not know it leave it alone.
struct Surroundings {
  std::string marker;  // text of the file that says whose directory this is; empty: not known
  // The file that lists the database's tables, and how long it was at least. 0: not known.
  uint64_t manifest_number = 0;
  uint64_t manifest_bytes = 0;
};

struct Witness {
  uint64_t sequence = 0;  // of the copy: rises with each time that one is written
  uint64_t version = 0;   // of the states: rises with each Commit that changes or drops any
  std::map<SegmentId, SegmentState> states;
  std::map<SegmentId, LogHighWater> marks;

  // Takes a write in that the database holds.
  void Apply(const StoreWrite& write);
  void RaiseMark(const LogHighWater& mark);
};

// A mark as the journal keeps it. It counts only while its segment has that incarnation.
struct JournalMark {
  IncarnationId incarnation;
  LogHighWater mark;

  bool operator==(const JournalMark&) const = default;
};

// Says all that two marks of one segment say.
LogHighWater HigherMark(const LogHighWater& a, const LogHighWater& b);

// Whether a write changes or drops a state.
bool ChangesStates(const StoreWrite& write);

std::string EncodeWitness(const Witness& witness);
// The same with the result of EncodeStates, which begins at kWitnessStatesOffset of the file.
std::string EncodeWitness(const Witness& witness, std::string_view states);
std::string EncodeStates(const Witness& witness);
inline constexpr size_t kWitnessStatesOffset = 28;
// DATA_LOSS: damaged. FAILED_PRECONDITION: of another format. Bytes that follow are left alone.
absl::StatusOr<Witness> DecodeWitness(std::string_view bytes);

std::string EncodeSurroundings(const Surroundings& surroundings);
// Of what `file` holds behind its witness; nullopt: damaged, or not there.
std::optional<Surroundings> DecodeSurroundings(std::string_view file);

// What the database says. DATA_LOSS: that part of it cannot be read.
struct DatabaseContents {
  absl::StatusOr<uint64_t> version = 0;  // of the last write that changed states
  absl::StatusOr<std::map<SegmentId, SegmentState>> states;
  absl::StatusOr<std::map<SegmentId, LogHighWater>> marks;

  bool IsDamaged() const { return !version.ok() || !states.ok() || !marks.ok(); }
};

struct Reconciled {
  Witness contents;  // what holds from now on
  // In this order the database is brought in line: segments to drop, then all states and marks.
  std::vector<SegmentId> dropped_segments;
  bool is_database_behind = false;
  std::vector<std::string> losses;  // for the log; a person must look
};

// Where marks or states of the database are damaged, `witness` must know how far the logs reach
// that can still be read: its own marks may be 100 ms old. DATA_LOSS if neither of its files can be
// read. Then no log is trusted to be whole: the marks become kUnknownScl. DATA_LOSS: neither side
// can say which segments there are. What the marks of `journal` cover, the database need not hold.
absl::StatusOr<Reconciled> Reconcile(const DatabaseContents& database,
                                     const absl::StatusOr<Witness>& witness,
                                     std::span<const JournalMark> journal = {});

}  // namespace sextant::storage
