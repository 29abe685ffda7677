// See wal.h. The messages are those of "Streaming Replication Protocol" in PostgreSQL's manual.
#include "postgres/core/wal.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "common/base/big_endian.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/limits.h"

namespace sextant::postgres {
namespace {

constexpr size_t kWalHeaderBytes = 25;
constexpr size_t kKeepaliveBytes = 18;

}  // namespace

std::string LsnText(WalLsn lsn) { return absl::StrFormat("%X/%X", lsn >> 32, lsn & UINT32_MAX); }

absl::StatusOr<WalLsn> ParseLsn(std::string_view text) {
  const std::vector<std::string> halves = absl::StrSplit(Text(text), '/');
  uint32_t high = 0, low = 0;
  if (halves.size() != 2 || !absl::SimpleHexAtoi(halves[0], &high) ||
      !absl::SimpleHexAtoi(halves[1], &low)) {
    return absl::DataLossError(Text("PostgreSQL sent \"", text, "\" in place of a WAL position"));
  }
  return WalLsn{high} << 32 | low;
}

const Span* FindSpan(const History& history, Timeline timeline) {
  const auto found = std::ranges::find(history, timeline, &Span::timeline);
  return found == history.end() ? nullptr : &*found;
}

absl::StatusOr<History> ParseHistory(Timeline timeline, std::string_view file) {
  const absl::Status damaged =
      absl::DataLossError(Text("the server's file ", HistoryFileName(timeline), " is damaged"));
  const std::vector<std::string> lines = absl::StrSplit(Text(file), '\n');
  History history;
  Span last{.timeline = 0, .end = 0};
  for (const std::string& line : lines) {
    const std::vector<std::string> words =
        absl::StrSplit(line, absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.empty() || words[0].starts_with('#')) continue;
    Span span{.begin = last.end};
    if (words.size() < 2 || !absl::SimpleAtoi(words[0], &span.timeline)) return damaged;
    ASSIGN_OR_RETURN(span.end, ParseLsn(words[1]));
    if (span.timeline <= last.timeline) return damaged;
    history.push_back(last = span);
    // A recovery names its target timeline as the parent, even if it has stopped before that began.
    while (history.back().begin > span.end) history.pop_back();
    history.back().end = span.end;
  }
  if (timeline <= last.timeline) return damaged;
  history.push_back({.timeline = timeline, .begin = last.end});
  return history;
}

std::string HistoryFile(const History& history) {
  std::string file;
  for (size_t i = 0; i + 1 < history.size(); ++i) {
    file += Text(history[i].timeline, "\t", LsnText(history[i].end), "\tstored by Sextant\n");
  }
  return file;
}

std::string HistoryFileName(Timeline timeline) { return absl::StrFormat("%08X.history", timeline); }

Timeline TimelineOfSegment(const History& history, WalLsn lsn, uint64_t segment_bytes) {
  Timeline timeline = history.front().timeline;
  for (const Span& span : history) {
    if (SegmentStart(span.begin, segment_bytes) <= lsn) timeline = span.timeline;
  }
  return timeline;
}

std::string SegmentFileName(const History& history, WalLsn lsn, uint64_t segment_bytes) {
  return absl::StrFormat("%08X%08X%08X", TimelineOfSegment(history, lsn, segment_bytes), lsn >> 32,
                         (lsn & UINT32_MAX) / segment_bytes);
}

std::optional<WalFile> ParseWalFileName(std::string_view name, uint64_t segment_bytes) {
  const auto read = [name](size_t at, uint32_t* number) {
    return name.size() >= at + 8 && absl::SimpleHexAtoi(Text(name.substr(at, 8)), number);
  };
  uint32_t timeline = 0, high = 0, low = 0;
  if (!read(0, &timeline)) return std::nullopt;
  if (name == HistoryFileName(timeline)) return WalFile{timeline};
  if (name.size() != 24 || !read(8, &high) || !read(16, &low)) return std::nullopt;
  return WalFile{timeline, (WalLsn{high} << 32) + low * segment_bytes};
}

std::string EncodeChunk(const WalChunk& chunk) {
  std::string record;
  record.reserve(chunk.bytes.size() + 32);
  PutVarint(&record, chunk.timeline);
  PutVarint(&record, chunk.lsn);
  PutVarint(&record, absl::ToUnixMicros(chunk.sent));
  PutVarint(&record, chunk.bytes.size());
  record.append(chunk.bytes, 0, chunk.bytes.find_last_not_of('\0') + 1);
  return record;
}

absl::StatusOr<WalChunk> DecodeChunk(std::string_view record) {
  uint64_t timeline = 0, lsn = 0, sent = 0, size = 0;
  if (!GetVarint(&record, &timeline) || !GetVarint(&record, &lsn) || !GetVarint(&record, &sent) ||
      !GetVarint(&record, &size) || size < record.size() || size > raw::kMaxRecordBytes) {
    return absl::DataLossError("the log of the WAL contains a record that is not WAL");
  }
  WalChunk chunk{static_cast<Timeline>(timeline), lsn, absl::FromUnixMicros(sent), Text(record)};
  chunk.bytes.resize(size);
  return chunk;
}

absl::StatusOr<SenderMessage> ParseSenderMessage(Timeline timeline, std::string_view message) {
  if (message.starts_with('k') && message.size() >= kKeepaliveBytes) {
    return SenderMessage{.wants_reply = message[kKeepaliveBytes - 1] != 0};
  }
  if (!message.starts_with('w') || message.size() < kWalHeaderBytes) {
    return absl::DataLossError("PostgreSQL sent an unknown message in the replication stream");
  }
  const auto sent = absl::Microseconds(static_cast<int64_t>(GetBigEndian(message, 17, 8)));
  return SenderMessage{.wal = WalChunk{timeline, GetBigEndian(message, 1, 8), kPostgresEpoch + sent,
                                       std::string(message.substr(kWalHeaderBytes))}};
}

std::string FeedbackMessage(WalLsn durable, absl::Time now) {
  std::string message = "r";
  for (int i = 0; i < 3; ++i) PutBigEndian(&message, durable, 8);
  PutBigEndian(&message, absl::ToInt64Microseconds(now - kPostgresEpoch), 8);
  message.push_back('\0');  // asks for no reply
  return message;
}

}  // namespace sextant::postgres
