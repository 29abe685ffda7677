// ScanStream: all pages of the volume as of one moment, to one client. Internal to server/.
#pragma once

#include "compute-node/service/paced_stream.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {

class ScanStream final : public PacedStream<v1::ScanResponse> {
 public:
  ScanStream(grpc::CallbackServerContext* context, VolumeUse use, const v1::ScanRequest& request)
      : PacedStream(context, std::move(use)), request_(request) {}

 private:
  absl::Status Run() override;
  absl::StatusOr<Lsn> ChooseReadPoint();
  // A position counts the request's list if it has one, and otherwise the volume's pages.
  uint64_t PageAt(uint64_t position) const;
  void FetchAhead(const compute::ReadView& view, uint64_t end);
  absl::Status Fill(const compute::ReadView& view, uint64_t first, uint64_t count,
                    v1::ScanResponse* out);

  const v1::ScanRequest request_;
  raw::PageMap map_;
  uint64_t fetched_ = 0;  // positions below it are on their way, or were
};

}  // namespace sextant::server
