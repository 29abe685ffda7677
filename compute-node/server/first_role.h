// The role in which a compute node starts.
//
// A node that returns after another one was promoted should not take the volume away from it. This
// check only avoids a needless failover: epochs are what keeps two writers apart.
#pragma once

#include "common/protocol/node_state.h"
#include "compute-node/server/compute_flags.h"

namespace sextant::server {

struct FirstRole {
  RoleKind kind;
  std::optional<compute::Candidacy> candidacy = std::nullopt;  // of a writer
};

// Returns `wanted`, unless that is the writer and another node or region already has the volume.
// It asks the other compute nodes, which takes seconds if they are slow.
FirstRole ChooseFirstRole(RoleKind wanted, const ComputeFlags& flags,
                          const ComputeNodeAddress& self);

}  // namespace sextant::server
