// `sextant postgres promote`: makes it safe to promote an asynchronous standby.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "postgres/store.h"

namespace sextant::postgres {

struct PromoteOptions {
  std::string connection_string;  // of the standby
  absl::Duration timeout;         // without progress of the replay, or without an answer
};

struct ReadyStandby {
  Timeline fenced_timeline = 0;
  WalLsn replayed = 0;
  std::string warning;  // about its settings; empty if they made commits wait for Sextant
};

// Fences the primary, and waits until the standby has replayed every stored record. It leaves the
// promotion to the caller, because Patroni does that itself. A standby that cannot get all stored
// WAL is refused before the fence.
absl::StatusOr<ReadyStandby> PreparePromotion(Store* store, const PromoteOptions& options);

}  // namespace sextant::postgres
