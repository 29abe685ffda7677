// See keeper.h.
#include "cli/postgres/keeper.h"

#include "cli/postgres/base_backup.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::postgres {
namespace {

// The stream wakes nobody, so that a commit does not pay for it.
constexpr absl::Duration kKeeperTick = absl::Milliseconds(100);
constexpr absl::Duration kSettingsInterval = absl::Seconds(1);
constexpr absl::Duration kBackupProgressInterval = absl::Seconds(10);

}  // namespace

absl::Status Keeper::Run() {
  Prune();
  RETURN_IF_ERROR(AwaitDurable(session_.server->flushed).status());
  for (; !session_.stop->load(); run::Pause(kKeeperTick)) {
    CheckProtection();
    if (run::Now() >= next_backup_ &&
        IsBackupDue(session_.options->backups, UsableBackup(), catalog_.segment_bytes,
                    session_.stream->durable().lsn, run::WallTime())) {
      RETURN_IF_ERROR(BackUp());
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<Connection>> Keeper::Connect() const {
  return Connection::Open(session_.options->connection_string, "sextant postgres attach",
                          session_.stop);
}

const BaseBackup* Keeper::UsableBackup() const {
  return NewestBackupFor(catalog_, session_.server->history, session_.stream->durable().lsn);
}

absl::StatusOr<WalStream::Durable> Keeper::AwaitDurable(WalLsn lsn) const {
  for (; !session_.stop->load(); run::Pause(kKeeperTick)) {
    const WalStream::Durable durable = session_.stream->durable();
    if (durable.lsn >= lsn) return durable;
  }
  return absl::CancelledError("interrupted");
}

absl::Status Keeper::BackUp() {
  const uint64_t id = catalog_.next_backup_id++;
  RETURN_IF_ERROR(Store::SaveCatalog(catalog_, session_.catalog_writer));
  const absl::StatusOr<BaseBackup> backup = TakeBackup(id);
  if (backup.ok()) {
    AddBackup(session_.options->backups, *backup, &catalog_);
    RETURN_IF_ERROR(Store::SaveCatalog(catalog_, session_.catalog_writer));
    backup_backoff_.Reset();
    tablespace_.clear();
  } else if (session_.stop->load()) {
    return absl::OkStatus();  // the next session deletes it
  }
  Prune();
  if (absl::IsUnimplemented(backup.status())) {
    tablespace_ = Text(backup.status().message());
    if (UsableBackup() == nullptr) {
      return absl::UnimplementedError(Text(tablespace_,
                                           ". To give up, run SELECT pg_drop_replication_slot('",
                                           StandbyName(session_.store->name()), "')"));
    }
  }
  if (backup.ok()) {
    session_.options->report("backup", Text(id, " is complete: ", backup->bytes >> 20, " MiB"));
  } else {
    session_.options->report(
        "warning",
        Text("base backup ", id, " failed, and will be repeated: ", backup.status().message()));
    next_backup_ = run::Now() + backup_backoff_.Next();
  }
  next_check_ = run::Now();
  return absl::OkStatus();
}

absl::StatusOr<BaseBackup> Keeper::TakeBackup(uint64_t id) {
  session_.options->report("backup", Text(id, " begins"));
  // A backup begins with a new segment, so it needs no WAL that is stored already.
  const WalStream::Durable before = session_.stream->durable();
  ASSIGN_OR_RETURN(const std::unique_ptr<Connection> connection, Connect());
  ASSIGN_OR_RETURN(const ServerFacts source, connection->Describe());
  if (source.system_id != catalog_.system_id || source.restore_id != catalog_.restore_id ||
      source.history != session_.server->history) {
    return absl::UnavailableError("the connection string has led to another server");
  }
  ASSIGN_OR_RETURN(const Store::Writer writer, session_.store->OpenBackup(id));
  Instant next_report = run::Now() + kBackupProgressInterval;
  const auto progress = [&](uint64_t bytes) {
    CheckProtection();
    if (run::Now() < next_report) return;
    session_.options->report("backup", Text(id, " has copied ", bytes >> 20, " MiB"));
    next_report = run::Now() + kBackupProgressInterval;
  };
  ASSIGN_OR_RETURN(BaseBackup backup, CopyBaseBackup(connection.get(), writer.get(), progress));
  if (SegmentStart(backup.start, catalog_.segment_bytes) < before.lsn) {
    return absl::UnavailableError("it did not begin with a new WAL segment");
  }
  ASSIGN_OR_RETURN(const WalStream::Durable after, AwaitDurable(backup.end));
  backup.id = id;
  backup.wal_position = before.position;
  backup.time = after.sent;
  return backup;
}

void Keeper::Prune() {
  const absl::Status status = session_.store->Prune(catalog_);
  if (status.ok()) return;
  session_.options->report(
      "warning", Text("old backups or WAL stay until the next backup: ", status.message()));
}

absl::StatusOr<std::string> Keeper::WhyNotProtected() {
  if (settings_connection_ == nullptr) {
    ASSIGN_OR_RETURN(settings_connection_, Connect());
  }
  ASSIGN_OR_RETURN(const std::string names,
                   settings_connection_->Show("synchronous_standby_names"));
  ASSIGN_OR_RETURN(const std::string commit, settings_connection_->Show("synchronous_commit"));
  if (UsableBackup() == nullptr) return "there is no base backup yet";
  if (!tablespace_.empty()) return tablespace_;
  return WhyCommitsDoNotWait(StandbyName(session_.store->name()), names, commit);
}

void Keeper::CheckProtection() {
  if (run::Now() < next_check_) return;
  absl::StatusOr<std::string> why = WhyNotProtected();
  next_check_ = run::Now() + kSettingsInterval;
  if (!why.ok()) {
    settings_connection_.reset();
    why = Text("cannot read the server's settings: ", why.status().message());
  }
  if (reported_ == *why || session_.stop->load()) return;
  reported_ = *why;
  if (!why->empty()) return session_.options->report("not protected", *why);
  session_.options->report("protected", "commits wait for Sextant, and a base backup is stored");
}

}  // namespace sextant::postgres
