// See new_volume.h.
#include "common/volume/new_volume.h"

#include "common/base/byte_size.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/volume/geometry.h"

namespace sextant::volume {

absl::Status CheckNewVolumeSize(uint64_t segment_bytes, uint32_t pg_count) {
  if (pg_count > kMaxNewGroups) {
    return absl::InvalidArgumentError(Text("a new volume has from 1 to ", kMaxNewGroups,
                                           " protection groups, not ", pg_count,
                                           ": it grows automatically as data is written"));
  }
  if (pg_count > 0 && segment_bytes > kMaxNewBytes / pg_count) {
    return absl::InvalidArgumentError(
        Text(pg_count, " protection groups of ", FormatByteSize(segment_bytes),
             " are more than the ", FormatByteSize(kMaxNewBytes), " that a new volume may have"));
  }
  return absl::OkStatus();
}

absl::Status ValidateNewVolume(uint32_t page_bytes, uint64_t segment_bytes, uint32_t pg_count) {
  RETURN_IF_ERROR(CheckNewVolumeSize(segment_bytes, pg_count));
  return ValidateGeometry(page_bytes, segment_bytes, pg_count);
}

}  // namespace sextant::volume
