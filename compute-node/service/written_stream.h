// WrittenStream: the written pages of the volume at a read point, to one client. Internal to
// server/.
#pragma once

#include "compute-node/service/paced_stream.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {

class WrittenStream final : public PacedStream<v1::ScanWrittenResponse> {
 public:
  WrittenStream(grpc::CallbackServerContext* context, VolumeUse use,
                const v1::ScanWrittenRequest& request)
      : PacedStream(context, std::move(use)), request_(request) {}

 private:
  absl::Status Run() override;
  absl::Status SendAll(compute::WrittenPages written);

  const v1::ScanWrittenRequest request_;
  raw::PageMap map_;
};

}  // namespace sextant::server
