// ArchiveSetting: whether a volume is archived, and where to. Core.
//
// It lies in the volume itself: on the one page that SQLite never uses, because its byte 2^30 is
// set aside for locks (https://www.sqlite.org/fileformat2.html, section 1.4). So it is as durable
// as the data, and every writer finds it. docs/design/rationale.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backup/archive/object_names.h"
#include "backup/archive/shard_mark.h"
#include "common/base/ids.h"

namespace sextant::backup {

struct ArchiveSetting {
  std::string to;
  absl::Duration keep;
  std::string key_file;  // on each compute node; empty: not encrypted
  uint64_t request = 0;  // random, from the `backup start` that wrote it
  // The writer of this epoch may take the archive over from another cluster. Its successors and
  // their copies may not.
  VolumeEpoch take_over_in = {};
  // A copy of the cluster has inherited the setting, and must not act on it.
  bool is_suspended = false;
  std::optional<ShardMark> shard = {};

  // 0: the setting is not that of a split.
  Lsn split_after() const { return shard.has_value() ? shard->split_after : Lsn(); }
  bool operator==(const ArchiveSetting&) const = default;
};

// What writers record on the same page. It outlives `backup stop`, and it follows the volume's
// history into other regions and into copies.
struct Lineage {
  // Of the writers of this history, the oldest first. The page keeps as many as fit.
  std::vector<TimelineId> timelines;
  // The copied storage directories that this cluster is known to run on, the oldest first.
  std::vector<uint32_t> copy_ids;
  VolumeEpoch copied_at = {};  // the first epoch after the cluster was copied; 0: it never was
  uint64_t place = 0;          // Target::Identify of the archive; 0: the archive has not begun

  // Adds the storage directories with these NodeStatus::copy_id.
  void AcceptCopies(const std::vector<uint64_t>& members);
  // How many of them are copies that were not accepted.
  size_t CountNewCopies(const std::vector<uint64_t>& members) const;
  bool operator==(const Lineage&) const = default;
};

// The page of a volume with pages of that size.
PageNo SettingPage(uint32_t page_bytes);

bool HoldsSetting(std::string_view page);
// Whether a setting may be written over `page`: it holds one, or nobody's data.
bool IsFreeForSetting(std::string_view page);

// The page's new content; nullopt: the volume is not archived. INVALID_ARGUMENT: too long.
absl::StatusOr<std::string> EncodeSetting(VolumeId volume,
                                          const std::optional<ArchiveSetting>& setting,
                                          uint32_t page_bytes, const Lineage& lineage = {});
// nullopt: it is not archived; what a copy of another volume brought along is not its setting.
// UNIMPLEMENTED: it is of a later release. DATA_LOSS: there is something else on the page.
absl::StatusOr<std::optional<ArchiveSetting>> DecodeSetting(VolumeId volume, std::string_view page);
// Empty if the page has none, or cannot be read.
Lineage DecodeLineage(VolumeId volume, std::string_view page);

}  // namespace sextant::backup
