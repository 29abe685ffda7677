// HoldStream: one read point that a client keeps readable for as long as the stream lasts. Internal
// to server/.
//
// No thread waits for it, so that there may be many.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "compute-node/service/volume_backend.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {

class HoldStream final : public grpc::ServerWriteReactor<v1::HoldResponse>, private OpenCall {
 public:
  // Owns itself until gRPC and the volume have let go of it.
  static HoldStream* Start(grpc::CallbackServerContext* context, VolumeUse use,
                           const v1::HoldRequest& request, auth::Login login);

  void OnWriteDone(bool ok) override;
  void OnCancel() override { End(absl::CancelledError("the client is gone")); }
  void OnDone() override;

 private:
  HoldStream(grpc::CallbackServerContext* context, VolumeUse use, std::string work)
      : context_(*context), use_(std::move(use)), work_(std::move(work)) {}

  void End(const absl::Status& why) override;
  void Cancel() override { context_.TryCancel(); }
  // Holds the read point and tells the client; or ends with the error.
  void Hold(const absl::StatusOr<Lsn>& read_point);
  // The same for one that the client has named, which may be older than the node's history.
  void HoldNamed(Lsn read_point);
  void Keep(absl::StatusOr<std::unique_ptr<compute::ReadView>> view);

  grpc::CallbackServerContext& context_;
  const VolumeUse use_;
  const std::string work_;            // as in HoldRequest
  std::shared_ptr<HoldStream> self_;  // until OnDone; a proof or a read of the log holds it too

  std::mutex mutex_;  // of what follows
  std::unique_ptr<compute::ReadView> view_;
  v1::HoldResponse response_;
  bool is_writing_ = false;
  bool is_finished_ = false;
  absl::Status why_ending_;
};

}  // namespace sextant::server
