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
#include "common/base/backoff.h"
#include "common/base/instant.h"
#include "postgres/attach.h"
#include "postgres/base_backup.h"
#include "postgres/connection.h"
#include "postgres/store.h"
#include "postgres/wal_stream.h"

namespace sextant::postgres {

class Keeper {
 public:
  struct Session {
    Store* store = nullptr;
    const AttachOptions* options = nullptr;
    const ServerAddress* address = nullptr;
    const ServerFacts* server = nullptr;
    const WalStream* stream = nullptr;
    client::RecordWriter* catalog_writer = nullptr;
    const std::atomic<bool>* stop = nullptr;
  };

  Keeper(const Session& session, ServerCatalog catalog)
      : session_(session), catalog_(std::move(catalog)) {}

  // Before any WAL is stored. Deletes what the policy does not keep, and then stores the policy
  // and the catalog.
  absl::Status Begin();
  // Until the session stops, or must stop.
  absl::Status Run();
  // Until the session stops, on another thread, because a backup can keep Run waiting for long.
  void TakeRequests();

 private:
  absl::StatusOr<std::unique_ptr<Connection>> Connect() const;
  const BaseBackup* UsableBackup() const;
  // Returns the end of the durable WAL, once it has reached `lsn`.
  absl::StatusOr<WalStream::Durable> AwaitDurable(WalLsn lsn) const;
  bool WantsBackup();
  absl::Status BackUp();
  absl::StatusOr<BaseBackup> TakeBackup(uint64_t id);
  absl::Status StoreConfiguration(const Connection& source, const CopiedBackup& copied,
                                  client::RecordWriter* writer);
  void ForgetExpired();
  void Prune();
  // Empty if commits are protected.
  absl::StatusOr<std::string> WhyNotProtected();
  void CheckProtection();

  const Session session_;
  ServerCatalog catalog_;
  BackupPolicy policy_;
  std::atomic<uint64_t> requested_id_ = 0;  // a backup with at least this id is wanted
  std::unique_ptr<Connection> settings_connection_;
  std::optional<std::string> reported_;  // why commits are not protected, or wait
  std::string tablespace_;               // why the last backup was refused
  Instant next_check_, next_backup_;
  Backoff backup_backoff_{absl::Seconds(2), absl::Minutes(10)};
};

}  // namespace sextant::postgres
