// Reads the configuration files that a base backup lacks, as with Debian's /etc/postgresql.
#pragma once

#include <atomic>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "postgres/connection.h"

namespace sextant::postgres {

struct Configuration {
  std::map<std::string, std::string> files;  // by their names in kConfigurationFiles
  absl::Status missing;                      // why they are not all there
};

// A replication connection shows no files, so this makes an SQL connection. The files are empty if
// the data folder has all of them, which `is_in_backup` says for a role that cannot find out.
Configuration ReadConfiguration(const ServerAddress& address, bool is_in_backup,
                                const std::atomic<bool>* stop);

}  // namespace sextant::postgres
