// Which server may continue the stored WAL, from where, and whether its commits wait. Core.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/postgres/core/catalog.h"
#include "cli/postgres/core/wal.h"

namespace sextant::postgres {

// What a running primary says about itself.
struct ServerFacts {
  uint64_t system_id = 0;
  uint64_t major_version = 0;
  uint64_t segment_bytes = 0;
  std::string restore_id;
  History history;
  WalLsn flushed = 0;
};

// What the volume holds under a name.
struct Stored {
  std::optional<Catalog> catalog;
  std::optional<WalChunk> last;         // the newest record of the WAL's log
  uint64_t wal_start = 0, wal_end = 0;  // positions in that log
  uint64_t wal_bytes = 0;
};

struct Admission {
  Catalog catalog;  // to be stored before any WAL
  Timeline timeline = 0;
  WalLsn lsn = 0;  // the first byte to store
  // The stored bytes before `lsn`. The server must send the same ones.
  std::string overlap;
};

// PERMISSION_DENIED, with what to do: the server does not continue what is stored.
absl::StatusOr<Admission> Admit(const Stored& stored, const ServerFacts& server);
// The refusals that only the stream shows.
absl::Status Diverged(std::string_view how);
absl::Status WalIsGone(WalLsn lsn, std::string_view slot);

// The application name and the replication slot of the server that is stored under `name`.
std::string StandbyName(std::string_view name);
// INVALID_ARGUMENT, with the rule.
absl::Status CheckServerName(std::string_view name);
// Why a commit can return without the confirmation of `standby`, and what to do. Empty if none can.
// The other arguments are the server's settings of these names.
std::string WhyCommitsDoNotWait(std::string_view standby,
                                std::string_view synchronous_standby_names,
                                std::string_view synchronous_commit);

}  // namespace sextant::postgres
