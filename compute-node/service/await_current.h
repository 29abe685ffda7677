// A blocking PageVolume::WhenCurrent, for streams and workers. Internal to server/.
#pragma once

#include "absl/status/status.h"
#include "common/run/await.h"
#include "compute-node/service/volume_backend.h"

namespace sextant::server {

// OK once this node is confirmed as the writer; on a reader, at once.
inline absl::Status AwaitCurrent(VolumeBackend* backend) {
  return run::Await([&](const auto& done) {
    backend->volume.WhenCurrent(backend->options.commit_timeout, done);
  });
}

}  // namespace sextant::server
