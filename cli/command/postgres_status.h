// `sextant postgres status`: what a volume holds of a server, as text or JSON.
#pragma once

#include "absl/status/status.h"
#include "postgres/store.h"

namespace sextant::cli {

absl::Status PrintPostgresStatus(postgres::Store* store, bool as_json);

}  // namespace sextant::cli
