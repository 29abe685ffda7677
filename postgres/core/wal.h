// PostgreSQL's WAL: positions, timelines, file names, and the records that store it. Core.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace sextant::postgres {

// A byte position in PostgreSQL's WAL. It is unrelated to Sextant's LSNs.
using WalLsn = uint64_t;
using Timeline = uint32_t;

inline constexpr absl::Time kPostgresEpoch = absl::FromUnixSeconds(946'684'800);  // 2000-01-01

std::string LsnText(WalLsn lsn);  // "1/A0000028"
absl::StatusOr<WalLsn> ParseLsn(std::string_view text);

inline WalLsn SegmentStart(WalLsn lsn, uint64_t segment_bytes) { return lsn - lsn % segment_bytes; }
// The first segment boundary at or after `lsn`.
inline WalLsn SegmentEnd(WalLsn lsn, uint64_t segment_bytes) {
  return SegmentStart(lsn + segment_bytes - 1, segment_bytes);
}

// The part of a server's history that one timeline holds.
struct Span {
  Timeline timeline = 1;
  WalLsn begin = 0;
  WalLsn end = UINT64_MAX;
  bool operator==(const Span&) const = default;
};
// A timeline after its ancestors, without gaps. Never empty.
using History = std::vector<Span>;

// Null if the timeline is not part of the history.
const Span* FindSpan(const History& history, Timeline timeline);
// `file` is the history file of `timeline`. Timelines that the server never reached are left out.
absl::StatusOr<History> ParseHistory(Timeline timeline, std::string_view file);
std::string HistoryFile(const History& history);
std::string HistoryFileName(Timeline timeline);
// The timeline in whose file recovery looks for `lsn`. A segment with a fork belongs to the new
// one.
Timeline TimelineOfSegment(const History& history, WalLsn lsn, uint64_t segment_bytes);
std::string SegmentFileName(const History& history, WalLsn lsn, uint64_t segment_bytes);

// What a restore_command is asked for.
struct WalFile {
  Timeline timeline = 0;
  std::optional<WalLsn> segment;  // its start; nullopt for the history file
};
std::optional<WalFile> ParseWalFileName(std::string_view name, uint64_t segment_bytes);

// One record of the WAL's log: what the server has sent in one message.
struct WalChunk {
  Timeline timeline = 0;
  WalLsn lsn = 0;
  absl::Time sent;  // by the server's clock
  std::string bytes;
  WalLsn end() const { return lsn + bytes.size(); }
};
// Leaves out trailing zeros, with which a segment switch fills the rest of its segment.
std::string EncodeChunk(const WalChunk& chunk);
absl::StatusOr<WalChunk> DecodeChunk(std::string_view record);

// A message of the replication stream: WAL, or a keepalive.
struct SenderMessage {
  std::optional<WalChunk> wal;
  bool wants_reply = false;
};
absl::StatusOr<SenderMessage> ParseSenderMessage(Timeline timeline, std::string_view message);
// Reports the WAL before `durable` as written, flushed and applied.
std::string FeedbackMessage(WalLsn durable, absl::Time now);

}  // namespace sextant::postgres
