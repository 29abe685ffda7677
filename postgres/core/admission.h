// Which server may continue the stored WAL, from where, and whether its commits wait. Core.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "postgres/core/catalog.h"
#include "postgres/core/wal.h"

namespace sextant::postgres {

// What a running server says about itself.
struct ServerFacts {
  uint64_t system_id = 0;
  uint64_t major_version = 0;
  uint64_t segment_bytes = 0;
  std::string restore_id;
  History history;
  WalLsn flushed = 0;
  WalLsn slot = 0;  // from where the slot keeps WAL; 0 if it keeps none, or is missing
};

// What the volume holds under a name.
struct Stored {
  std::optional<ServerCatalog> catalog;
  std::optional<WalChunk> last;         // the newest record of the current generation
  uint64_t wal_start = 0, wal_end = 0;  // positions in that log
  uint64_t wal_bytes = 0;
};

struct Admission {
  enum Kind {
    kNewGeneration,  // `lsn` is the start of a segment
    kRestored,       // `lsn` is the target of the restore
    kContinues,      // the server must have the stored WAL before `lsn`, and no commit may follow
  };

  Kind kind = kContinues;
  ServerCatalog catalog;  // to be stored before any WAL
  Timeline timeline = 0;
  WalLsn lsn = 0;           // the first byte to store
  WalLsn end = UINT64_MAX;  // where the server has left that timeline
};

// UNIMPLEMENTED: the WAL of the server's major version is unknown. If an earlier release has
// attached the server, a refusal would stop its commits, so the result is a warning. Otherwise it
// is empty.
absl::StatusOr<std::string> CheckVersion(const Stored& stored, const ServerFacts& server);
// Returns a refusal or a gap if the server does not continue what is stored.
absl::StatusOr<Admission> Admit(const Stored& stored, const ServerFacts& server);
// Admits any server, as the beginning of a new generation.
Admission AdmitAsNewGeneration(const Stored& stored, const ServerFacts& server);

// A refusal: the server is not the stored one, or lacks commits. It says what to do.
absl::Status Refusal(std::string_view why);
absl::Status Diverged(std::string_view how);
bool IsRefusal(const absl::Status& status);
// A gap: the server is the right one, but no replay leads from the stored WAL to it.
absl::Status WalGap(std::string_view why);
bool IsWalGap(const absl::Status& status);

// Begins the sextant.restore_id of a restored server, and not that of a test copy.
inline constexpr char kRestoredPrefix[] = "restore-";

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
