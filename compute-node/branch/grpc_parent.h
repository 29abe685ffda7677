// The ParentVolume of a branch over gRPC: it calls whichever node of the parent is the writer.
#pragma once

#include <memory>
#include <string>

#include "common/volume/branch_origin.h"
#include "compute-node/pages/parent_volume.h"

namespace sextant::compute {

// `databases_file` lists the parent's nodes, and is read again whenever none of them answers.
std::shared_ptr<ParentVolume> MakeGrpcParent(const std::string& branch, volume::BranchOrigin origin,
                                             std::string databases_file);

}  // namespace sextant::compute
