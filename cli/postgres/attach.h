// `sextant postgres attach`: the synchronous standby of a PostgreSQL server.
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "cli/postgres/core/catalog.h"
#include "cli/postgres/store.h"

namespace sextant::postgres {

struct AttachOptions {
  std::string connection_string;
  BackupPolicy backups;
  // Called by one thread at a time. `event` is "attached", "protected", "not protected", "waiting",
  // "backup" or "warning".
  std::function<void(const char* event, const std::string& message)> report;
};

// Reconnects to PostgreSQL and to Sextant for as long as it takes. Returns only when the server is
// fenced or refused, or another error needs an operator.
absl::Status Attach(Store* store, const AttachOptions& options);

}  // namespace sextant::postgres
