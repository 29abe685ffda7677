// Whose reads on this node keep redo from being collected: in ComputeStatus and in the log.
// Internal to server/.
#pragma once

#include <string>

#include "compute-node/sql/executor.h"
#include "compute-node/volume/served_volume.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

// The oldest ones, without those that keep nothing.
void AddReadHolds(const sql::SqlExecutor& sql, const compute::ServedVolume& volume,
                  v1::ComputeStatus* out);
// "127.0.0.1:4711 (SELECT ...), ..."; empty: none.
std::string NameReadHolds(const sql::SqlExecutor& sql, const compute::ServedVolume& volume);

}  // namespace sextant::server
