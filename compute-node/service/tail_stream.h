// TailStream: one client that follows the redo. Internal to server/.
//
// One that is slow falls back to log read from segments.
#pragma once

#include <optional>
#include <vector>

#include "compute-node/service/consumers.h"
#include "compute-node/service/paced_stream.h"
#include "compute-node/volume/log_tail.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {

class TailStream final : public PacedStream<v1::TailResponse> {
 public:
  static TailStream* Start(grpc::CallbackServerContext* context, VolumeUse use,
                           const v1::TailRequest& request, auth::Login login, Consumers* consumers);

 private:
  TailStream(grpc::CallbackServerContext* context, VolumeUse use, const v1::TailRequest& request);
  absl::Status Run() override;
  absl::Status CheckReached();
  absl::Status SendStartTime();
  absl::Status SendRecords(std::vector<log::RedoRecord> records,
                           const std::vector<volume::Truncation>& truncations);
  // With `response`, the client has the log through this LSN.
  absl::Status SendThrough(Lsn through, v1::TailResponse response);

  compute::LogTail tail_;
  const bool with_times_;
  const bool is_physical_;
  std::optional<Consumers::Entry> consumer_;  // if the client names itself
  Lsn sent_;
  uint64_t sent_bytes_ = 0;
};

}  // namespace sextant::server
