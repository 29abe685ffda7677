// Draws the storage nodes and protection groups of a ClusterStatus. Pure.
#pragma once

#include "client/admin/cluster_status.h"
#include "status/canvas.h"
#include "status/draw.h"

namespace sextant::cli {

// Only if a zone is down, or the write quorum of a group has no member to spare.
void DrawHeadline(const admin::ClusterStatus& cluster, Canvas* out);
// A box for each zone, side by side if they fit.
void DrawZones(const admin::ClusterStatus& cluster, const DrawStyle& style, Canvas* out);
// The weakest group, the copysets and the changes of members.
void DrawQuorum(const admin::ClusterStatus& cluster, Canvas* out);

// Warns of storage nodes whose collection is so far behind that they slow the writer.
void DrawCollectionBacklog(const admin::ClusterStatus& cluster, Canvas* out);

}  // namespace sextant::cli
