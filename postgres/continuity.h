// Checks that an admitted server has the stored WAL, and not other WAL of the same length.
#pragma once

#include "absl/status/statusor.h"
#include "postgres/connection.h"
#include "postgres/core/admission.h"
#include "postgres/core/wal_decoder.h"
#include "postgres/store.h"

namespace sextant::postgres {

// Returns the decoder for the WAL that follows the admission, or a refusal or a gap (admission.h).
absl::StatusOr<WalDecoder> CheckContinuity(Store* store, const Stored& stored,
                                           const Admission& admission, Connection* connection,
                                           const ServerFacts& server);

// The gap of a server that has removed that WAL.
absl::Status WalIsGone(WalLsn lsn);

}  // namespace sextant::postgres
