// What is noted beside a backup of its having been proved. Internal to archive/.
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "backup/full/backup.h"

namespace sextant::backup {

// `path`: of the backup's folder. nullopt: there is none that can be read.
std::optional<Proof> ReadProof(const std::string& path);
absl::Status WriteProof(const std::string& path, const Proof& proof);

}  // namespace sextant::backup
