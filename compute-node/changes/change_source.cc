// See change_source.h.
#include "compute-node/changes/change_source.h"

#include <utility>

#include "common/base/status.h"
#include "compute-node/changes/volume_feed.h"
#include "compute-node/volume/reader_volume.h"

namespace sextant::server {

absl::StatusOr<VolumeUse> ChangeSource::TakeOpen() {
  if (options_.is_binlog_mode) {
    return absl::UnimplementedError(
        "a node in binlog mode serves only its own replicas: MySQL's replication protocol needs a "
        "cluster with storage nodes");
  }
  absl::StatusOr<VolumeUse> use = service_.TakeBackend();
  const absl::Status open = use.ok() ? (*use)->volume.CheckOpen() : use.status();
  if (!open.ok()) return absl::UnavailableError(open.message());
  volume_ = (*use)->volume.volume().value();
  return use;
}

absl::StatusOr<VolumeUse> ChangeSource::TakeWithRows() {
  ASSIGN_OR_RETURN(VolumeUse use, TakeOpen());
  const absl::StatusOr<raw::PageMap> map = use->engine_pages.Await(/*is_physical=*/false);
  if (!map.ok()) return absl::UnavailableError(map.status().message());
  if (map->is_identity()) return use;
  return absl::UnimplementedError(
      "this database is a raw volume, which has no rows: read its record logs or its pages");
}

VolumeId ChangeSource::volume() {
  if (volume_ == 0 && !options_.is_binlog_mode) TakeOpen().IgnoreError();
  return VolumeId(volume_);
}

absl::StatusOr<replication::Extent> ChangeSource::GetExtent() {
  ASSIGN_OR_RETURN(const VolumeUse use, TakeWithRows());
  RETURN_IF_ERROR(CheckInTouch(*use));
  return replication::Extent{.volume = use->volume.volume(),
                             .page_bytes = use->volume.geometry().page_bytes,
                             .oldest = use->writer != nullptr
                                           ? use->writer->status(/*max_pgs=*/0).progress.pgmrpl
                                           : use->reader->status().floor,
                             .newest = use->volume.vdl(),
                             .may_lag = use->writer == nullptr || use->options.is_mirror,
                             .has_32_bit_files = options_.has_32_bit_files};
}

absl::StatusOr<std::unique_ptr<replication::Feed>> ChangeSource::Open(
    replication::FeedRequest request) {
  ASSIGN_OR_RETURN(VolumeUse use, TakeWithRows());
  return OpenFeed(std::move(use), std::move(request), &service_.consumers());
}

}  // namespace sextant::server
