// Keeper: the work of a session beside its WAL stream. It takes base backups, deletes what they
// replace, and reports whether commits are protected. It runs on a thread of its own.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/postgres/attach.h"
#include "cli/postgres/connection.h"
#include "cli/postgres/store.h"
#include "cli/postgres/wal_stream.h"
#include "common/base/backoff.h"
#include "common/base/instant.h"

namespace sextant::postgres {

class Keeper {
 public:
  struct Session {
    Store* store = nullptr;
    const AttachOptions* options = nullptr;
    const ServerFacts* server = nullptr;
    const WalStream* stream = nullptr;
    client::RecordWriter* catalog_writer = nullptr;
    const std::atomic<bool>* stop = nullptr;
  };

  Keeper(const Session& session, Catalog catalog)
      : session_(session), catalog_(std::move(catalog)) {}

  // Until the session stops, or must stop.
  absl::Status Run();

 private:
  absl::StatusOr<std::unique_ptr<Connection>> Connect() const;
  const BaseBackup* UsableBackup() const;
  // Returns the end of the durable WAL, once it has reached `lsn`.
  absl::StatusOr<WalStream::Durable> AwaitDurable(WalLsn lsn) const;
  absl::Status BackUp();
  absl::StatusOr<BaseBackup> TakeBackup(uint64_t id);
  void Prune();
  // Empty if commits are protected.
  absl::StatusOr<std::string> WhyNotProtected();
  void CheckProtection();

  const Session session_;
  Catalog catalog_;
  std::unique_ptr<Connection> settings_connection_;
  std::optional<std::string> reported_;  // of WhyNotProtected
  std::string tablespace_;               // why the last backup was refused
  Instant next_check_, next_backup_;
  Backoff backup_backoff_{absl::Seconds(2), absl::Minutes(10)};
};

}  // namespace sextant::postgres
