// How calls with one answer end, while they use the volume. Internal to server/.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "common/rpc/nothing_done.h"
#include "common/rpc/status.h"
#include "compute-node/service/refused_call.h"
#include "compute-node/service/volume_backend.h"

namespace sextant::server {

using SharedUse = std::shared_ptr<VolumeUse>;

// Lets go of the backend before the call ends, for whoever ends it may wait for that.
inline void Finish(grpc::ServerUnaryReactor* reactor, SharedUse* use, const absl::Status& status) {
  use->reset();
  reactor->Finish(rpc::ToGrpc(status));
}

// Finishes the call once the commit at `lsn` is durable, or at once if nothing was appended.
inline void FinishWhenDurable(grpc::CallbackServerContext* context,
                              grpc::ServerUnaryReactor* reactor, SharedUse use,
                              const absl::StatusOr<Lsn>& lsn, absl::Duration timeout) {
  if (!lsn.ok()) {
    rpc::SayNothingWasDone(context);
    return Finish(reactor, &use, lsn.status());
  }
  compute::ServedVolume& volume = (*use)->volume;
  volume.WhenDurable(*lsn, timeout,
                     [reactor, use = std::move(use)](const absl::Status& durable) mutable {
                       Finish(reactor, &use, durable);
                     });
}

// Finishes the call, whose response is filled, once this node is proven to be the writer; on a
// reader, at once.
inline void FinishWhenCurrent(grpc::ServerUnaryReactor* reactor, SharedUse use) {
  const SharedUse held = use;  // the answer may have left while this thread is in the volume still
  VolumeBackend& backend = **use;
  backend.volume.WhenCurrent(backend.options.commit_timeout,
                             [reactor, use = std::move(use)](const absl::Status& current) mutable {
                               Finish(reactor, &use, current);
                             });
}

}  // namespace sextant::server
