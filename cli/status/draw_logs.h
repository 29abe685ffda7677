// Draws the record logs of a raw volume, in a few lines however many there are. Pure.
#pragma once

#include "cli/status/canvas.h"
#include "client/admin/cluster_status.h"

namespace sextant::cli {

// Nothing unless the volume is raw.
void DrawRecordLogs(const admin::ClusterStatus& cluster, Canvas* out);

}  // namespace sextant::cli
