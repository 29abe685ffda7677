// The settings that a copy has from its original, and does not act on
// (common/volume/setting_owner.h).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "client/options.h"
#include "common/base/ids.h"

namespace sextant::cli {

struct ConsumerLimits {
  uint64_t keep_seconds = uint64_t{7} * 24 * 3600;
  uint64_t max_bytes = 1 << 30;
};
using DormantConsumers = std::map<std::string, ConsumerLimits>;

// `id` is that of the volume of the database that `options` name.
absl::StatusOr<DormantConsumers> ReadDormantConsumers(const GlobalOptions& options, VolumeId id,
                                                      const client::SessionOptions& session = {});
// Names them on standard error, each with the command that resumes it.
absl::Status TellDormantConsumers(const GlobalOptions& options, VolumeId id);

// Does the same for all dormant settings of the database that a command has just filled. The copy
// is complete by then, so nothing here is an error. `had_backups` is about its original.
void TellDormantSettings(const GlobalOptions& copy, bool had_backups);

}  // namespace sextant::cli
