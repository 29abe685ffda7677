// See wal_stream.h.
#include "cli/postgres/wal_stream.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::postgres {
namespace {

constexpr size_t kMostChunksInAppend = 8;  // of up to 128 KiB each
// An idle stream appends nothing so often, to notice a fence.
constexpr absl::Duration kFenceCheckInterval = absl::Seconds(1);

}  // namespace

WalStream::WalStream(Connection* connection, const Admission& admission, std::string slot)
    : timeline_(admission.timeline),
      slot_(std::move(slot)),
      first_(admission.lsn),
      overlap_(admission.overlap),
      received_(admission.lsn - admission.overlap.size()),
      connection_(connection) {}

absl::Status WalStream::Start() {
  RETURN_IF_ERROR(connection_->EnsureSlot(slot_));
  RETURN_IF_ERROR(connection_->Send(Text("START_REPLICATION SLOT ", slot_, " PHYSICAL ",
                                         LsnText(received_), " TIMELINE ", timeline_)));
  RETURN_IF_ERROR(connection_->NextResult().status());
  for (;;) {
    ASSIGN_OR_RETURN(const bool has_more, TakeMessages());
    if (overlap_.empty()) return absl::OkStatus();
    if (has_ended_) {
      RETURN_IF_ERROR(EndOfStream());
      return absl::UnavailableError("PostgreSQL has ended the stream");
    }
    if (!has_more) RETURN_IF_ERROR(connection_->Wait());
    RETURN_IF_ERROR(connection_->Receive());
  }
}

absl::Status WalStream::Run(client::RecordWriter* writer) {
  Confirm(absl::OkStatus(), {.lsn = first_, .position = writer->end()});
  const absl::Status pumped = Pump(writer);
  RETURN_IF_ERROR(writer->Flush());
  RETURN_IF_ERROR(pumped);
  return EndOfStream();
}

WalStream::Durable WalStream::durable() const {
  std::lock_guard lock(mutex_);
  return durable_;
}

absl::Status WalStream::Pump(client::RecordWriter* writer) {
  Instant next_check = run::Now();
  for (bool has_more = true;;) {
    if (const Instant now = run::Now(); !append_.records.empty() || now >= next_check) {
      const Durable end{received_, writer->end() + append_.records.size(), sent_};
      writer->AppendAsync(append_, [this, end](const absl::StatusOr<uint64_t>& position) {
        Confirm(position.status(), end);
      });
      append_.records.clear();
      next_check = now + kFenceCheckInterval;
    }
    if (has_ended_) return absl::OkStatus();
    if (!has_more) RETURN_IF_ERROR(connection_->Wait());
    std::lock_guard lock(mutex_);
    RETURN_IF_ERROR(failure_);
    if (!has_more) RETURN_IF_ERROR(connection_->Receive());
    ASSIGN_OR_RETURN(has_more, TakeMessages());
  }
}

absl::StatusOr<bool> WalStream::TakeMessages() {
  while (append_.records.size() < kMostChunksInAppend) {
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
  if (chunk.lsn != received_) {
    return absl::DataLossError(Text("PostgreSQL sent the WAL at ", LsnText(chunk.lsn),
                                    " in place of that at ", LsnText(received_)));
  }
  received_ = chunk.end();
  if (const size_t known = std::min(overlap_.size(), chunk.bytes.size()); known > 0) {
    if (chunk.bytes.compare(0, known, overlap_, 0, known) != 0) {
      return Diverged(Text("it has other WAL at ", LsnText(chunk.lsn)));
    }
    overlap_.erase(0, known);
    chunk.bytes.erase(0, known);
    chunk.lsn += known;
  }
  if (chunk.bytes.empty()) return absl::OkStatus();
  sent_ = chunk.sent;
  append_.records.push_back(EncodeChunk(chunk));
  return absl::OkStatus();
}

absl::Status WalStream::EndOfStream() {
  const absl::Status end = connection_->NextResult().status();
  return absl::IsOutOfRange(end) ? WalIsGone(received_, slot_) : end;
}

void WalStream::Confirm(const absl::Status& appended, const Durable& end) {
  std::lock_guard lock(mutex_);
  failure_.Update(appended);
  if (!failure_.ok()) return;
  durable_ = end;
  // The receiving thread learns from the connection why it takes no more.
  connection_->SendMessage(FeedbackMessage(end.lsn, run::WallTime())).IgnoreError();
}

}  // namespace sextant::postgres
