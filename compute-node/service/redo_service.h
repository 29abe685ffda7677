// RedoService over gRPC: the writer's redo, streamed to readers. Thin: what to send is decided by
// volume/writer_volume.h.
#pragma once

#include "absl/time/time.h"
#include "compute-node/service/attachment.h"
#include "compute-node/service/open_calls.h"
#include "compute-node/volume/writer_volume.h"
#include "sextant/v1/redo.grpc.pb.h"

namespace sextant::server {

// What RedoService works on while this node is the writer.
struct RedoBackend {
  explicit RedoBackend(compute::WriterVolume* volume) : volume(*volume) {}

  compute::WriterVolume& volume;  // outlives the backend
  OpenCalls calls;
};

using RedoUse = Attachment<RedoBackend>::Use;

class RedoService final : public v1::RedoService::CallbackService {
 public:
  // `authenticator`: null: everybody may follow.
  explicit RedoService(auth::Authenticator* authenticator = nullptr);

  // As VolumeService's.
  void Attach(RedoBackend* backend);
  void EndRevoked();
  void Refuse(const absl::Status& why) { backend_.Detach(why); }
  void Detach(RedoBackend* backend, const absl::Status& why);
  void AwaitUnused(RedoBackend* backend, absl::Duration patience);

  grpc::ServerBidiReactor<v1::FollowRequest, v1::FollowResponse>* Follow(
      grpc::CallbackServerContext* context) override;
  grpc::ServerUnaryReactor* GetClaim(grpc::CallbackServerContext* context,
                                     const v1::GetClaimRequest* request,
                                     v1::VolumeClaim* response) override;

 private:
  auth::Authenticator* const authenticator_;
  Attachment<RedoBackend> backend_;
};

}  // namespace sextant::server
