// Draws the record logs of a raw volume, in a few lines however many there are. Pure.
#pragma once

#include "client/admin/cluster_status.h"
#include "status/canvas.h"

namespace sextant::cli {

// Nothing unless the volume is raw.
void DrawRecordLogs(const admin::ClusterStatus& cluster, Canvas* out);

}  // namespace sextant::cli
