// The record logs of a raw volume, as `cluster status` and the console show them. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>

#include "client/admin/cluster_status.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::admin {

// The node whose summary of the logs is shown: the one with the newest, and the writer among
// equals. Null: no node reports a raw volume.
const ComputeNodeView* ReporterOfLogs(const ClusterStatus& cluster);

struct CursorLag {
  uint64_t behind = 0;   // records from the cursor to the end of the log
  uint64_t trimmed = 0;  // those of them that are gone
};
CursorLag LagOf(const v1::RecordLogProgress& log, const v1::RecordLogProgress::Cursor& cursor);

// Null if no node reports a raw volume.
nlohmann::ordered_json RawVolumeJson(const ClusterStatus& cluster);

}  // namespace sextant::admin
