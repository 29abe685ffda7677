// See continuity.h. Two samples are compared: the end of the WAL, and its last commit. The commit
// has a time, so no other history repeats it.
#include "postgres/continuity.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/status.h"
#include "common/base/text.h"
#include "postgres/stored_wal.h"

namespace sextant::postgres {
namespace {

constexpr uint64_t kSampleBytes = 32 << 10;

absl::Status CheckNoCommitFollows(const StoredWal& wal, const History& history,
                                  WalDecoder decoder) {
  const WalLsn fork = decoder.lsn();
  const auto is_harmless = [](const WalRecord& record) {
    return record.kind != WalRecord::kCommit;
  };
  bool has_all = true;
  RETURN_IF_ERROR(wal.Read(history, fork, UINT64_MAX, [&](WalLsn lsn, std::string_view bytes) {
    return has_all = lsn == decoder.lsn() && decoder.Feed(bytes, is_harmless).value_or(false);
  }));
  if (has_all) return absl::OkStatus();
  return Diverged(Text("its timeline ", history.back().timeline, " ends at ", LsnText(fork),
                       ", and commits are stored after that"));
}

// Streams the server's WAL from `lsn` on, without a slot and without confirming it.
absl::Status CompareSample(Connection* connection, const ServerFacts& server, WalLsn lsn,
                           std::string_view expected) {
  const Timeline timeline = TimelineOfSegment(server.history, lsn, server.segment_bytes);
  RETURN_IF_ERROR(connection->StartStream("", timeline, lsn));
  while (!expected.empty()) {
    ASSIGN_OR_RETURN(const std::optional<std::string_view> bytes, connection->AwaitMessage());
    if (!bytes.has_value()) {
      const absl::Status end = connection->NextResult().status();
      if (!absl::IsOutOfRange(end))
        return absl::UnavailableError("PostgreSQL has ended the stream");
      RETURN_IF_ERROR(connection->Finish());
      return WalIsGone(lsn);
    }
    ASSIGN_OR_RETURN(const SenderMessage message, ParseSenderMessage(timeline, *bytes));
    if (!message.wal.has_value()) continue;
    const std::string_view sent = std::string_view(message.wal->bytes).substr(0, expected.size());
    if (!expected.starts_with(sent)) {
      return Diverged(Text("it has other WAL after ", LsnText(message.wal->lsn)));
    }
    expected.remove_prefix(sent.size());
  }
  return connection->EndStream();
}

}  // namespace

absl::StatusOr<WalDecoder> CheckContinuity(Store* store, const Stored& stored,
                                           const Admission& admission, Connection* connection,
                                           const ServerFacts& server) {
  const uint64_t segment_bytes = server.segment_bytes;
  if (admission.kind == Admission::kNewGeneration) return WalDecoder(segment_bytes, admission.lsn);
  if (admission.kind == Admission::kRestored) {
    return WalDecoder::AfterRecord(segment_bytes, admission.lsn);
  }
  const Generation& generation = stored.catalog.value().current();
  const WalChunk& last = stored.last.value();
  const History history = HistoryOf(generation, last.timeline);
  const StoredWal wal(store, stored, generation);
  ASSIGN_OR_RETURN(const WalTail tail, wal.TailAt(history, admission.lsn, 2 * segment_bytes));
  if (admission.lsn < last.end()) RETURN_IF_ERROR(CheckNoCommitFollows(wal, history, tail.decoder));

  const auto compare_before = [&](WalLsn end) -> absl::Status {
    if (end == 0) return absl::OkStatus();
    const WalLsn from = std::max(SegmentStart(end - 1, segment_bytes), end - kSampleBytes);
    ASSIGN_OR_RETURN(const std::string sample, wal.Bytes(history, from, end));
    return sample.empty() ? absl::OkStatus() : CompareSample(connection, server, from, sample);
  };
  // A server that has returned to an earlier state has an earlier slot too, which keeps this WAL.
  if (tail.commit.has_value() && tail.commit->end < tail.content_end) {
    const absl::Status same = compare_before(tail.commit->end);
    if (!IsWalGap(same)) RETURN_IF_ERROR(same);
  }
  // At a segment boundary the slot keeps nothing to compare. It shows that this server sent it.
  const absl::Status same = compare_before(tail.content_end);
  if (!IsWalGap(same) || server.slot != admission.lsn) RETURN_IF_ERROR(same);
  return tail.decoder;
}

absl::Status WalIsGone(WalLsn lsn) {
  return WalGap(Text("the server has removed its WAL at ", LsnText(lsn)));
}

}  // namespace sextant::postgres
