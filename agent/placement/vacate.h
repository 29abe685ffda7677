// New targets for the groups of nodes that leave, and the old ones again if a node stays. Core.
#pragma once

#include "agent/placement/layout.h"

namespace sextant::placement {

// Replaces a leaving node in each of its copysets by another node of its zone. The groups of a
// silent node go to many nodes, which copy in parallel. Groups for which no node has space keep
// their targets.
void Vacate(NodeId node, Layout* layout);

// Replaces a silent node only for the groups that have not arrived on it yet.
void Divert(NodeId node, Layout* layout);

// Gives other nodes the segments that were lost with a disk, because many nodes rebuild them sooner
// than one.
void ReplaceLostSegments(Layout* layout);

// Lets a node that no longer leaves keep the groups that are still on it.
void Reclaim(NodeId node, Layout* layout);

}  // namespace sextant::placement
