// See tail_stream.h.
#include "compute-node/service/tail_stream.h"

#include <utility>

#include "common/base/status.h"
#include "common/page/time_stamp.h"
#include "common/run/clock.h"
#include "compute-node/service/volume_wire.h"

namespace sextant::server {
namespace {

// How often a tail that has nothing to send looks whether it is still wanted.
constexpr absl::Duration kIdleWait = absl::Milliseconds(500);

}  // namespace

TailStream::TailStream(grpc::CallbackServerContext* context, VolumeUse use,
                       const v1::TailRequest& request)
    : PacedStream(context, std::move(use)),
      tail_(use_->writer, Lsn(request.after_lsn())),
      with_times_(request.with_times()) {}

TailStream* TailStream::Start(grpc::CallbackServerContext* context, VolumeUse use,
                              const v1::TailRequest& request, auth::Login login) {
  auto* const stream = new TailStream(context, std::move(use), request);
  stream->Begin(std::move(login));
  return stream;
}

absl::Status TailStream::Run() {
  while (true) {
    ASSIGN_OR_RETURN(std::vector<log::RedoRecord> records, tail_.Next(kIdleWait));
    if (records.empty()) {
      RETURN_IF_ERROR(CheckWanted());
      if (!with_times_) continue;
    }
    v1::TailResponse response;
    const uint32_t page_bytes = use_->volume.geometry().page_bytes;
    for (log::RedoRecord& record : records) {
      if (record.header.is_cpl && !with_times_) {
        page::RemoveTimeStamp(page_bytes, &record.payload, &record.header.is_full_image);
      }
      ToProto(std::move(record), response.add_records());
    }
    if (with_times_) {
      const protocol::DurableStep complete = use_->writer->history().CompleteThrough();
      if (complete.vdl <= tail_.position()) response.set_complete_us(complete.time_us);
    }
    response.set_vdl(use_->volume.vdl().value());
    response.set_sent_us(absl::ToUnixMicros(run::WallTime()));
    RETURN_IF_ERROR(Send(response));
  }
}

}  // namespace sextant::server
