// `sextant postgres attach`: the synchronous standby of a PostgreSQL server.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "postgres/core/catalog.h"
#include "postgres/store.h"

namespace sextant::postgres {

struct AttachOptions {
  std::string connection_string;
  PolicyFlags backups;
  // A refused server begins a new generation if the stored WAL ends here. So a flag that is left in
  // a service's command line accepts no later loss.
  std::optional<WalLsn> new_generation;
  // Called by one thread at a time. `event` is "attached", "protected", "not protected", "waiting",
  // "backup" or "warning".
  std::function<void(const char* event, const std::string& message)> report;
};

// Reconnects to PostgreSQL and to Sextant for as long as it takes. Returns only when the server is
// fenced or refused, or another error needs an operator. With a list of hosts, it follows the
// primary among them, and returns only when the volume refuses it.
absl::Status Attach(Store* store, const AttachOptions& options);

// Has the running Attach, in any process, begin a base backup. Waits until it is complete.
absl::StatusOr<BaseBackup> RequestBackup(Store* store);

}  // namespace sextant::postgres
