// RedoSource over gRPC: asks the cluster's compute nodes who the writer is, and follows it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "absl/time/time.h"
#include "compute-node/volume/redo_source.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::compute {

struct GrpcRedoSourceOptions {
  // All compute nodes but this one. Called before each search for the writer.
  std::function<std::vector<ComputeNodeName>()> nodes;
  VolumeId volume = {};  // if set, writers of other volumes are ignored
  // A node that does not answer in so long is no writer for now.
  absl::Duration ask_timeout = absl::Seconds(1);
  // After each search for the writer: the status of a mirror which says that another region has
  // replaced this one; null: none does. Called on the poller's thread, and must not block.
  std::function<void(const v1::ComputeStatus*)> on_searched;
};

std::unique_ptr<RedoSource> MakeGrpcRedoSource(GrpcRedoSourceOptions options);

}  // namespace sextant::compute
