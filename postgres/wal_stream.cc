// See wal_stream.h.
#include "postgres/wal_stream.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "postgres/continuity.h"

namespace sextant::postgres {
namespace {

constexpr size_t kMostChunksInAppend = 8;  // of up to 128 KiB each
// An idle stream appends nothing so often, to notice a fence.
constexpr absl::Duration kFenceCheckInterval = absl::Seconds(1);

}  // namespace

WalStream::WalStream(Connection* connection, const Admission& admission, WalDecoder decoder)
    : timeline_(admission.timeline),
      timeline_end_(admission.end),
      has_backups_(!admission.catalog.current().backups.empty()),
      decoder_(std::move(decoder)),
      received_{.lsn = admission.lsn},
      connection_(connection) {}

absl::Status WalStream::Run(client::RecordWriter* writer) {
  received_.position = writer->end();
  Confirm(absl::OkStatus(), received_);
  const absl::Status pumped = Pump(writer);
  RETURN_IF_ERROR(writer->Flush());
  RETURN_IF_ERROR(pumped);
  RETURN_IF_ERROR(obstacle_);
  const absl::Status end = connection_->NextResult().status();
  return absl::IsOutOfRange(end) ? WalIsGone(received_.lsn) : end;
}

WalStream::Durable WalStream::durable() const {
  std::lock_guard lock(mutex_);
  return durable_;
}

absl::Status WalStream::Pump(client::RecordWriter* writer) {
  Instant next_check = run::Now();
  for (bool has_more = true;;) {
    if (const Instant now = run::Now(); !append_.records.empty() || now >= next_check) {
      received_.position = writer->end() + append_.records.size();
      writer->AppendAsync(append_,
                          [this, end = received_](const absl::StatusOr<uint64_t>& position) {
                            Confirm(position.status(), end);
                          });
      append_.records.clear();
      next_check = now + kFenceCheckInterval;
    }
    if (has_ended_ || !obstacle_.ok()) return absl::OkStatus();
    if (!has_more) RETURN_IF_ERROR(connection_->Wait());
    std::lock_guard lock(mutex_);
    RETURN_IF_ERROR(failure_);
    if (!has_more) RETURN_IF_ERROR(connection_->Receive());
    ASSIGN_OR_RETURN(has_more, TakeMessages());
  }
}

absl::StatusOr<bool> WalStream::TakeMessages() {
  while (append_.records.size() < kMostChunksInAppend && obstacle_.ok()) {
    ASSIGN_OR_RETURN(const std::optional<std::string_view> bytes, connection_->NextMessage());
    has_ended_ = !bytes.has_value();
    if (!bytes.has_value() || bytes->empty()) return false;
    ASSIGN_OR_RETURN(SenderMessage message, ParseSenderMessage(timeline_, *bytes));
    if (message.wal.has_value()) RETURN_IF_ERROR(TakeWal(*std::move(message.wal)));
    if (message.wants_reply) {
      RETURN_IF_ERROR(connection_->SendMessage(FeedbackMessage(durable_.lsn, run::WallTime())));
    }
  }
  return true;
}

absl::Status WalStream::TakeWal(WalChunk chunk) {
  if (chunk.lsn != received_.lsn) {
    return absl::DataLossError(Text("PostgreSQL sent the WAL at ", LsnText(chunk.lsn),
                                    " in place of that at ", LsnText(received_.lsn)));
  }
  // PostgreSQL sends a timeline up to its line in the history file, which can be after the fork.
  // A confirmation of that WAL would release commits of the next timeline.
  if (chunk.end() > timeline_end_) {
    chunk.bytes.resize(timeline_end_ - chunk.lsn);
    obstacle_ = absl::AbortedError(Text("timeline ", timeline_, " has ended"));
  }
  WalLsn end = chunk.end();
  const absl::StatusOr<bool> decoded = decoder_.Feed(chunk.bytes, [&](const WalRecord& record) {
    if (record.kind == WalRecord::kNewTablespace) received_.tablespace = record.end;
    // A server that streams has a higher level again, so backups of this session do not care.
    if (record.kind != WalRecord::kMinimalLevel || !has_backups_) return true;
    obstacle_ = WalGap(Text("the server ran with wal_level=minimal from ", LsnText(record.start)));
    end = std::max(chunk.lsn, record.start);
    return false;
  });
  if (absl::IsDataLoss(decoded.status())) return Diverged(View(decoded.status().message()));
  RETURN_IF_ERROR(decoded.status());
  chunk.bytes.resize(end - chunk.lsn);
  if (chunk.bytes.empty()) return absl::OkStatus();
  received_.lsn = end;
  received_.sent = chunk.sent;
  append_.records.push_back(EncodeChunk(chunk));
  return absl::OkStatus();
}

void WalStream::Confirm(const absl::Status& appended, const Durable& end) {
  std::lock_guard lock(mutex_);
  failure_.Update(appended);
  if (!failure_.ok()) return;
  durable_ = end;
  durable_.confirmed = run::Now();
  // The receiving thread learns from the connection why it takes no more.
  connection_->SendMessage(FeedbackMessage(end.lsn, run::WallTime())).IgnoreError();
}

}  // namespace sextant::postgres
