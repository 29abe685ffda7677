// ComputeService over gRPC: what this compute node says of itself and of the members it sees.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "common/auth/authenticator.h"
#include "common/base/ids.h"
#include "common/run/worker_pool.h"
#include "sextant/v1/compute.grpc.pb.h"

namespace sextant::server {

// The node behind the service (node.h); tests put something else there. Thread-safe; non-blocking,
// but for Promote and RepairVolume.
class NodeControl {
 public:
  virtual ~NodeControl() = default;
  // Lists the first `max_pgs` protection groups.
  virtual void FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const = 0;
  virtual void FillActivity(uint64_t since_ms, v1::Activity* activity) const = 0;
  virtual void ReplaceSegment(const v1::ReplaceSegmentRequest& request,
                              std::function<void(absl::Status)> done) = 0;
  virtual absl::Status UndoReplace(const v1::UndoReplaceRequest& request) = 0;
  // May ask other nodes, and put what it promises them on disk.
  virtual absl::Status Promote(const v1::PromoteRequest& request,
                               v1::PromoteResponse* response) = 0;
  // Whether an agent runs this node. It promotes the first writer, before any node knows the users.
  virtual bool has_agent() const { return false; }
  // See HandOver in compute.proto. By default there are no regions.
  virtual absl::Status HandOver();
  // See StepDown in compute.proto. By default UNIMPLEMENTED.
  virtual absl::Status StepDown(VolumeEpoch epoch);
  // See RepairVolume in compute.proto. By default UNIMPLEMENTED.
  virtual absl::Status RepairVolume(const v1::RepairVolumeRequest& request,
                                    v1::RepairVolumeResponse* response);
  // Another compute node says where it is (announcement.h). True: this node lists it only for that
  // reason, so the announcement must be repeated. By default it is ignored.
  virtual bool TakeAnnouncement(const v1::ComputeStatus&) { return false; }
};

class ComputeService final : public v1::ComputeService::CallbackService {
 public:
  // Outlives the service.
  // `authenticator`: null: everybody may do everything. Commands for another node than `name` are
  // refused.
  explicit ComputeService(NodeControl* node, auth::Authenticator* authenticator = nullptr,
                          std::string name = "")
      : node_(*node), authenticator_(authenticator), name_(std::move(name)) {}

  grpc::ServerUnaryReactor* GetStatus(grpc::CallbackServerContext* context,
                                      const v1::ComputeStatusRequest* request,
                                      v1::ComputeStatus* response) override;
  grpc::ServerUnaryReactor* ReplaceSegment(grpc::CallbackServerContext* context,
                                           const v1::ReplaceSegmentRequest* request,
                                           v1::ReplaceSegmentResponse* response) override;
  grpc::ServerUnaryReactor* UndoReplace(grpc::CallbackServerContext* context,
                                        const v1::UndoReplaceRequest* request,
                                        v1::UndoReplaceResponse* response) override;
  grpc::ServerUnaryReactor* Promote(grpc::CallbackServerContext* context,
                                    const v1::PromoteRequest* request,
                                    v1::PromoteResponse* response) override;
  grpc::ServerUnaryReactor* HandOver(grpc::CallbackServerContext* context,
                                     const v1::HandOverRequest* request,
                                     v1::HandOverResponse* response) override;
  grpc::ServerUnaryReactor* StepDown(grpc::CallbackServerContext* context,
                                     const v1::StepDownRequest* request,
                                     v1::StepDownResponse* response) override;
  grpc::ServerUnaryReactor* RepairVolume(grpc::CallbackServerContext* context,
                                         const v1::RepairVolumeRequest* request,
                                         v1::RepairVolumeResponse* response) override;

 private:
  absl::Status AdmitCommand(grpc::CallbackServerContext* context);
  // The same for a command that must work while the volume, and so its users, cannot be read.
  absl::Status AdmitOpening(grpc::CallbackServerContext* context);
  void TakeAnnouncement(grpc::CallbackServerContext* context);

  NodeControl& node_;
  auth::Authenticator* const authenticator_;
  const std::string name_;
  std::mutex promoting_;                        // one after the other
  run::WorkerPool promotions_{"promotion", 1};  // last: its threads use all of the above
};

}  // namespace sextant::server
