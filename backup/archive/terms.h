// The terms of an archive: its period and its key. Core.
//
// They outlive `backup stop`, because the next start continues the objects that were stored under
// them. setting.cc has the format.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "backup/archive/setting.h"

namespace sextant::backup {

// What remains of the page's setting once the archive is stopped: the terms, without a target.
// nullopt: the page has none of this volume.
std::optional<ArchiveSetting> DecodeTerms(VolumeId volume, std::string_view page);

// For who passes a setting on to a volume that may have had one of its own.
inline ArchiveSetting NotWeakerThan(const std::optional<ArchiveSetting>& stored,
                                    ArchiveSetting setting) {
  if (!stored.has_value()) return setting;
  setting.keep = std::max(setting.keep, stored->keep);
  if (setting.key_file.empty()) setting.key_file = stored->key_file;
  return setting;
}

}  // namespace sextant::backup
