// New targets for the groups of nodes that leave, and the old ones again if a node stays. Core.
#pragma once

#include "agent/placement/layout.h"

namespace sextant::placement {

// Each copyset of the node gets another node of its zone. What a silent node held goes to many, so
// that they copy at once. Groups for which no node has space keep their targets.
void Vacate(NodeId node, Layout* layout);

// The same only for the groups that have not arrived on the node yet.
void Divert(NodeId node, Layout* layout);

// The same for the segments that nodes have lost with a disk. Many nodes rebuild them sooner than
// one.
void ReplaceLostSegments(Layout* layout);

// The groups that are still on the node stay there.
void Reclaim(NodeId node, Layout* layout);

}  // namespace sextant::placement
