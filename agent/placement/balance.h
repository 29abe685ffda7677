// The rules that change targets without a failure: they relieve full nodes, separate copies, even
// out the nodes, and keep the copysets few. While sizes do not change, each rule reaches a layout
// that it leaves alone. Core.
#pragma once

#include "agent/placement/layout.h"

namespace sextant::placement {

// A node without headroom gives groups to any node of its zone that has space.
void RelieveFullNodes(int zone, Layout* layout);

// The two nodes that a copyset has in the zone come to lie on different hosts, or at least on
// different machines.
void SeparateCopies(int zone, Layout* layout);

// Once two nodes differ by more than the tolerance, groups move until none differ by half of it.
void EvenOut(int zone, Layout* layout);

// While there are too many copysets, the groups of a small one join a similar one.
void MergeCopysets(Layout* layout);

}  // namespace sextant::placement
