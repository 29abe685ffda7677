// BranchStream: pages of this volume as of an earlier commit, for a node of one of its branches.
// Internal to server/.
#pragma once

#include "compute-node/service/paced_stream.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {

class BranchStream final : public PacedStream<v1::ReadForBranchResponse> {
 public:
  BranchStream(grpc::CallbackServerContext* context, VolumeUse use,
               const v1::ReadForBranchRequest& request)
      : PacedStream(context, std::move(use)), request_(request) {}

 private:
  absl::Status Run() override;
  absl::StatusOr<std::unique_ptr<compute::ReadView>> OpenView();
  // Both leave out the pages from `end` on.
  absl::Status AddNamedPages(const compute::ReadView& view, PageNo end);
  absl::Status AddNextPages(const compute::ReadView& view, PageNo end);
  void Add(PageNo page, std::string bytes);

  const v1::ReadForBranchRequest request_;
  v1::ReadForBranchResponse response_;
};

}  // namespace sextant::server
