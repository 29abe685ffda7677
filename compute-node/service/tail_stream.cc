// See tail_stream.h.
#include "compute-node/service/tail_stream.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/time_stamp.h"
#include "common/run/clock.h"
#include "compute-node/service/await_current.h"
#include "compute-node/service/consumer_keeper.h"
#include "compute-node/service/volume_wire.h"

namespace sextant::server {
namespace {

// How often a tail that has nothing to send looks whether it is still wanted.
constexpr absl::Duration kIdleWait = absl::Milliseconds(500);
// A response ends at the first commit with which its freed pages reach this size. One piece of the
// log can free so many that their zeros would exceed the limit of a message.
constexpr uint64_t kZerosPerResponse = 1 << 20;

// A mirror stores a record with its own epoch, which is too high if the primary region has had a
// failover since. Consumers compare the epochs that different regions tell them.
VolumeEpoch EpochOfWriter(const log::RecordHeader& record,
                          const std::vector<volume::Truncation>& truncations) {
  const auto opening =
      std::find_if(truncations.rbegin(), truncations.rend(),
                   [&](const volume::Truncation& cut) { return cut.upper < record.lsn; });
  return opening != truncations.rend() ? opening->epoch : record.epoch;
}

// The engine's records are the last of their mini-transaction, so its commit stays marked.
void KeepEngineRecords(const raw::PageMap& map, std::vector<log::RedoRecord>* records) {
  std::erase_if(*records, [&map](const log::RedoRecord& record) {
    return !map.FromPhysical(record.header.page).has_value();
  });
  for (log::RedoRecord& record : *records) {
    record.header.page = PageNo(map.CountAmong(record.header.page.value()));
  }
}

}  // namespace

TailStream::TailStream(grpc::CallbackServerContext* context, VolumeUse use,
                       const v1::TailRequest& request)
    : PacedStream(context, std::move(use),
                  /*is_consumer=*/!request.with_times() || !request.consumer().empty()),
      tail_(use_->writer, Lsn(request.after_lsn())),
      with_times_(request.with_times()),
      is_physical_(request.physical()),
      sent_(request.after_lsn()) {}

TailStream* TailStream::Start(grpc::CallbackServerContext* context, VolumeUse use,
                              const v1::TailRequest& request, auth::Login login,
                              Consumers* consumers) {
  auto* const stream = new TailStream(context, std::move(use), request);
  if (!request.consumer().empty()) {
    const std::string peer = context->peer();  // such as ipv4:10.0.0.1:4711
    stream->consumer_.emplace(consumers, "grpc", request.consumer(), login.user,
                              peer.substr(peer.find(':') + 1));
    stream->consumer_->Update(stream->sent_, std::nullopt, 0);
  }
  stream->Begin(std::move(login));
  return stream;
}

// Most stamps count from the commit before, so a consumer is first told the time of the commit at
// which it begins. That response has neither records nor `sent_us`.
absl::Status TailStream::SendStartTime() {
  RETURN_IF_ERROR(use_->volume.CheckOpen());
  v1::TailResponse response;
  response.set_complete_us(use_->writer->history().CommitTimeOf(sent_).value_or(0));
  return Send(response);
}

absl::Status TailStream::SendThrough(Lsn through, v1::TailResponse response) {
  if (with_times_) {
    const protocol::DurableStep complete = use_->writer->history().CompleteThrough();
    if (complete.vdl <= through) response.set_complete_us(complete.time_us);
  }
  response.set_vdl(use_->volume.vdl().value());
  response.set_sent_us(absl::ToUnixMicros(run::WallTime()));
  const auto first = std::ranges::find_if(response.records(), &v1::TailRecord::is_cpl);
  if (!consumer_ || first == response.records().end()) return Send(response);
  const absl::Time since = absl::FromUnixMicros(
      use_->writer->history().CommitTimeOf(Lsn(first->lsn())).value_or(response.sent_us()));
  consumer_->Update(sent_, since, sent_bytes_);
  RETURN_IF_ERROR(Send(response));
  sent_ = through;
  sent_bytes_ += response.ByteSizeLong();
  const bool has_all = sent_.value() >= response.vdl();
  consumer_->Update(sent_, has_all ? std::nullopt : std::optional(since), sent_bytes_);
  return absl::OkStatus();
}

absl::Status TailStream::SendRecords(std::vector<log::RedoRecord> records,
                                     const std::vector<volume::Truncation>& truncations) {
  const uint32_t page_bytes = use_->volume.geometry().page_bytes;
  v1::TailResponse response;
  uint64_t zeros = 0;
  for (log::RedoRecord& record : records) {
    record.header.epoch = EpochOfWriter(record.header, truncations);
    // A freed page becomes an image of zeros, which a client applies like any other.
    if (!is_physical_ && record.header.is_full_image && record.payload.empty()) {
      record.payload.resize(page_bytes);
      zeros += page_bytes;
    }
    if (record.header.is_cpl && !with_times_) {
      page::RemoveTimeStamp(page_bytes, &record.payload, &record.header.is_full_image);
    }
    const Lsn lsn = record.header.lsn;
    const bool is_full = record.header.is_cpl && zeros >= kZerosPerResponse;
    const bool is_last = &record == &records.back();
    ToProto(std::move(record), response.add_records());
    if (!is_full || is_last) continue;
    RETURN_IF_ERROR(SendThrough(lsn, std::exchange(response, {})));
    zeros = 0;
  }
  return SendThrough(tail_.position(), std::move(response));
}

// A tail that waited for a position beyond the end would skip the commits up to it.
absl::Status TailStream::CheckReached() {
  compute::ServedVolume& volume = use_->volume;
  RETURN_IF_ERROR(volume.CheckOpen());
  if (sent_ <= volume.vdl()) return absl::OkStatus();
  // A mirror may be behind. And a mirror that tails takes OUT_OF_RANGE as the order to copy pages.
  if (use_->options.is_mirror || (with_times_ && !consumer_)) {
    return absl::UnavailableError(
        Text("this node has not reached lsn ", sent_, ", it is at lsn ", volume.vdl(), ": retry"));
  }
  // A writer that was succeeded does not know where the log ends.
  RETURN_IF_ERROR(AwaitCurrent(&*use_));
  return absl::OutOfRangeError(
      Text("lsn ", sent_,
           " is beyond the end of this log, so it belongs to another volume or to the time before "
           "a restore: read the pages again"));
}

absl::Status TailStream::Run() {
  const absl::Cleanup keeps_position = [this] {
    if (!consumer_ || use_->keeper == nullptr) return;
    v1::ReportConsumerRequest report;
    report.set_file_lsn(sent_.value());
    report.set_sent_lsn(sent_.value());
    use_->keeper->Report(report);
  };
  if (consumer_ && with_times_) RETURN_IF_ERROR(SendStartTime());
  RETURN_IF_ERROR(CheckReached());
  RETURN_IF_ERROR(tail_.BeginAtCommit());
  ASSIGN_OR_RETURN(const protocol::VolumeClaim claim, use_->writer->Claim());
  while (true) {
    ASSIGN_OR_RETURN(std::vector<log::RedoRecord> records, tail_.Next(kIdleWait));
    if (!records.empty()) {
      ASSIGN_OR_RETURN(const raw::PageMap map, use_->engine_pages.Await(is_physical_));
      if (!map.is_identity()) KeepEngineRecords(map, &records);
    }
    if (records.empty()) {
      RETURN_IF_ERROR(CheckWanted());
      if (!with_times_) continue;
    }
    RETURN_IF_ERROR(SendRecords(std::move(records), claim.truncations));
  }
}

}  // namespace sextant::server
