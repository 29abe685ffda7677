// See witness.h.
#include "storage-node/store/witness.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "storage-node/store/store_codec.h"

namespace sextant::storage {
namespace {

constexpr size_t kHeaderBytes = 8;  // crc, size of the body

// Size and checksum before `body`.
std::string WithHeader(std::string_view body) {
  std::string bytes;
  bytes.reserve(kHeaderBytes + body.size());
  PutFixed32(&bytes, Crc32c(body));
  PutFixed32(&bytes, static_cast<uint32_t>(body.size()));
  bytes.append(body);
  return bytes;
}

// Takes header and body off; false: they are damaged.
bool GetBody(std::string_view* bytes, std::string_view* body) {
  uint32_t crc, size;
  return GetFixed32(bytes, &crc) && GetFixed32(bytes, &size) && GetBytes(bytes, size, body) &&
         crc == Crc32c(*body);
}

absl::Status DamagedWitness() { return absl::DataLossError("witness file is damaged"); }

template <typename Map, typename EncodeValue>
void PutEntries(const Map& entries, EncodeValue encode, std::string* out) {
  PutVarint(out, entries.size());
  for (const auto& [segment, value] : entries) {
    const std::string bytes = encode(value);
    out->append(SegmentKey(segment));
    PutVarint(out, bytes.size());
    out->append(bytes);
  }
}

// Calls take(key, value) for each entry until it fails.
template <typename Take>
absl::Status GetEntries(std::string_view* in, Take take) {
  uint64_t count;
  if (!GetVarint(in, &count)) return DamagedWitness();
  for (uint64_t i = 0; i < count; ++i) {
    std::string_view key, value;
    uint64_t size;
    if (!GetBytes(in, kSegmentKeyBytes, &key) || !GetVarint(in, &size) ||
        !GetBytes(in, size, &value)) {
      return DamagedWitness();
    }
    RETURN_IF_ERROR(take(key, value));
  }
  return absl::OkStatus();
}

// The incarnation that a state map knows of a segment; nullopt: it knows no such segment.
std::optional<IncarnationId> IncarnationIn(const std::map<SegmentId, SegmentState>& states,
                                           SegmentId segment) {
  const auto state = states.find(segment);
  if (state == states.end() || state->second.is_dropped) return std::nullopt;
  return state->second.incarnation;
}

using States = std::map<SegmentId, SegmentState>;
using Marks = std::map<SegmentId, LogHighWater>;

// The marks of those segments that `kept` knows as the same incarnation as `states` does.
Marks MarksThatCount(const Marks& marks, const States& states, const States& kept) {
  Marks result;
  for (const auto& [segment, mark] : marks) {
    if (IncarnationIn(states, segment) == IncarnationIn(kept, segment)) result[segment] = mark;
  }
  return result;
}

Marks RaisedByJournal(Marks marks, std::span<const JournalMark> journal, const States& states) {
  for (const auto& [incarnation, mark] : journal) {
    if (IncarnationIn(states, mark.segment) != incarnation) continue;
    LogHighWater& known = marks.try_emplace(mark.segment, mark).first->second;
    known = HigherMark(known, mark);
  }
  return marks;
}

// The end of a log that the database lost without a word, as a torn end is.
void FindLostEnds(const Marks& database, const Marks& witness, std::vector<std::string>* losses) {
  for (const auto& [segment, mark] : witness) {
    const auto held = database.find(segment);
    const LogPosition last = held == database.end() ? LogPosition() : held->second.last_position;
    if (last >= mark.last_position) continue;
    losses->push_back(Text("the end of the log of volume ", FormatVolumeId(segment.volume), " pg ",
                           segment.pg, " is lost: ", last, " of ", mark.last_position,
                           " batches were found"));
  }
}

// Nothing says how far the logs reached.
void Distrust(Witness* contents) {
  for (const auto& [segment, state] : contents->states) {
    if (state.is_dropped) continue;
    LogHighWater& mark = contents->marks.try_emplace(segment).first->second;
    mark.segment = segment;
  }
  for (auto& [segment, mark] : contents->marks) mark.scl = kUnknownScl;
}

bool IsBehind(const DatabaseContents& database, const Reconciled& result) {
  return !database.version.ok() || *database.version != result.contents.version ||
         !database.states.ok() || *database.states != result.contents.states ||
         !database.marks.ok() || *database.marks != result.contents.marks;
}

// Whether the states come from the witness, and why.
bool PreferWitness(const DatabaseContents& database, const Witness& witness, Reconciled* result) {
  if (!database.states.ok() || !database.version.ok()) {
    result->losses.push_back(Text(
        "the segment states in the database are damaged; using those of the witness files: ",
        (database.states.ok() ? database.version.status() : database.states.status()).ToString()));
    return true;
  }
  if (*database.version >= witness.version) return false;
  result->losses.push_back(Text("the database lost ", witness.version - *database.version,
                                " changes of segment states; using those of the witness files"));
  return true;
}

}  // namespace

LogHighWater HigherMark(const LogHighWater& a, const LogHighWater& b) {
  return {a.segment, std::max(a.last_position, b.last_position), std::max(a.scl, b.scl)};
}

bool ChangesStates(const StoreWrite& write) {
  return !write.states.empty() || !write.dropped_segments.empty();
}

void Witness::Apply(const StoreWrite& write) {
  for (const SegmentId segment : write.dropped_segments) {
    states.erase(segment);
    marks.erase(segment);
  }
  // The journal may have told of a higher one while this write was under way.
  for (const LogHighWater& mark : write.high_water) RaiseMark(mark);
  for (const SegmentState& state : write.remains) states[state.segment] = state;
  for (const SegmentState& state : write.states) states[state.segment] = state;
  if (ChangesStates(write)) ++version;
}

void Witness::RaiseMark(const LogHighWater& mark) {
  LogHighWater& high = marks.try_emplace(mark.segment, mark).first->second;
  high = HigherMark(high, mark);
}

std::string EncodeStates(const Witness& witness) {
  std::string states;
  PutEntries(witness.states, EncodeState, &states);
  return states;
}

std::string EncodeWitness(const Witness& witness) {
  return EncodeWitness(witness, EncodeStates(witness));
}

std::string EncodeWitness(const Witness& witness, std::string_view states) {
  std::string body;
  PutFixed32(&body, kDirectoryFormat);
  PutFixed64(&body, witness.sequence);
  PutFixed64(&body, witness.version);
  SEXTANT_CHECK(kHeaderBytes + body.size() == kWitnessStatesOffset);
  body.append(states);
  PutEntries(witness.marks, EncodeHighWater, &body);
  return WithHeader(body);
}

std::string EncodeSurroundings(const Surroundings& surroundings) {
  std::string body;
  PutFixed64(&body, surroundings.manifest_number);
  PutFixed64(&body, surroundings.manifest_bytes);
  body.append(surroundings.marker);
  return WithHeader(body);
}

std::optional<Surroundings> DecodeSurroundings(std::string_view file) {
  std::string_view body;
  Surroundings found;
  if (!GetBody(&file, &body) || !GetBody(&file, &body) ||
      !GetFixed64(&body, &found.manifest_number) || !GetFixed64(&body, &found.manifest_bytes)) {
    return std::nullopt;
  }
  found.marker = std::string(body);
  return found;
}

absl::StatusOr<Witness> DecodeWitness(std::string_view bytes) {
  uint32_t format;
  std::string_view body;
  if (!GetBody(&bytes, &body) || !GetFixed32(&body, &format)) return DamagedWitness();
  if (format != kDirectoryFormat) {
    return absl::FailedPreconditionError(
        Text("witness file has format ", format, "; this binary knows format ", kDirectoryFormat));
  }
  Witness witness;
  if (!GetFixed64(&body, &witness.sequence) || !GetFixed64(&body, &witness.version)) {
    return DamagedWitness();
  }
  RETURN_IF_ERROR(GetEntries(&body, [&](std::string_view key, std::string_view value) {
    const absl::StatusOr<SegmentState> state = DecodeState(key, value);
    if (state.ok()) witness.states[state->segment] = *state;
    return state.status();
  }));
  RETURN_IF_ERROR(GetEntries(&body, [&](std::string_view key, std::string_view value) {
    const SegmentId segment = ParseSegmentKey(key);
    const absl::StatusOr<LogHighWater> mark = DecodeHighWater(segment, value);
    if (mark.ok()) witness.marks[segment] = *mark;
    return mark.status();
  }));
  if (!body.empty()) return DamagedWitness();
  return witness;
}

absl::StatusOr<Reconciled> Reconcile(const DatabaseContents& database,
                                     const absl::StatusOr<Witness>& witness,
                                     std::span<const JournalMark> journal) {
  Reconciled result;
  Witness& contents = result.contents;
  const Marks no_marks;
  const Marks& database_marks = database.marks.ok() ? *database.marks : no_marks;
  if (!witness.ok()) {
    RETURN_IF_ERROR(database.version.status());
    RETURN_IF_ERROR(database.states.status());
    result.losses.push_back(
        Text("cannot determine whether the logs are complete: they are treated as permanently "
             "damaged; replace the segments of this node (sextant segment replace): ",
             witness.status().ToString()));
    contents.version = *database.version;
    contents.states = *database.states;
    contents.marks = database_marks;
    Distrust(&contents);
  } else {
    const bool from_witness = PreferWitness(database, *witness, &result);
    contents.sequence = witness->sequence;
    contents.version = from_witness ? witness->version : *database.version;
    contents.states = from_witness ? witness->states : *database.states;
    contents.marks = MarksThatCount(witness->marks, witness->states, contents.states);
    if (!database.marks.ok()) {
      result.losses.push_back(Text(
          "the high-water marks in the database are damaged; using those of the witness files: ",
          database.marks.status().ToString()));
    } else if (database.states.ok()) {
      FindLostEnds(RaisedByJournal(database_marks, journal, contents.states), contents.marks,
                   &result.losses);
    }
    if (database.states.ok()) {
      for (const auto& [segment, mark] :
           MarksThatCount(database_marks, *database.states, contents.states)) {
        contents.RaiseMark(mark);
      }
      for (const auto& [segment, state] : *database.states) {
        const bool is_live = !state.is_dropped;
        if (is_live && IncarnationIn(contents.states, segment) != state.incarnation)
          result.dropped_segments.push_back(segment);
      }
    }
  }
  contents.marks = RaisedByJournal(std::move(contents.marks), journal, contents.states);
  result.is_database_behind = IsBehind(database, result);
  return result;
}

}  // namespace sextant::storage
