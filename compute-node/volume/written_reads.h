// Reads the written pages of a volume from its segments, for the writer and for readers.
#pragma once

#include <functional>

#include "absl/status/statusor.h"
#include "common/recovery/written_pages.h"
#include "compute-node/pages/storage_peer.h"
#include "compute-node/pages/volume_reads.h"

namespace sextant::compute {

// See ServedVolume::ReadWritten. `peer_of` gives the peers of the nodes that `source` names.
absl::StatusOr<WrittenPages> FetchWrittenPages(
    ReadSource* source, VolumeReads* reads, const std::function<StoragePeer&(NodeIndex)>& peer_of,
    const volume::Geometry& geometry, Lsn read_point, PageNo from);

}  // namespace sextant::compute
