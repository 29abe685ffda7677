// Reads and writes whether a volume is archived, through its writer.
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/setting.h"

namespace sextant::backup {

// nullopt: the volume is not archived, or its setting cannot be understood.
absl::StatusOr<std::optional<ArchiveSetting>> ReadSetting(const std::string& address,
                                                          VolumeId volume, uint32_t page_bytes);

// The period and the key of its archive, also of a stopped one (backup/archive/terms.h).
absl::StatusOr<std::optional<ArchiveSetting>> ReadTerms(const std::string& address, VolumeId volume,
                                                        uint32_t page_bytes);

// Whether and where to the volume behind a writer's address is archived from now on; nullopt: it is
// not. The lineage on the page stays, and then so do the terms.
absl::Status WriteSetting(const std::string& address, VolumeId volume, uint32_t page_bytes,
                          const std::optional<ArchiveSetting>& setting);

}  // namespace sextant::backup
