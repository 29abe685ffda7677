// See keeper.h.
#include "postgres/keeper.h"

#include <algorithm>

#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "postgres/configuration.h"

namespace sextant::postgres {
namespace {

// The stream wakes nobody, so that a commit does not pay for it.
constexpr absl::Duration kKeeperTick = absl::Milliseconds(100);
constexpr absl::Duration kSettingsInterval = absl::Seconds(1);
constexpr absl::Duration kRequestInterval = absl::Milliseconds(500);
constexpr absl::Duration kBackupProgressInterval = absl::Seconds(10);
// An idle stream appends every second, and a failover in Sextant takes a few seconds.
constexpr absl::Duration kLongestSilence = absl::Seconds(8);
constexpr char kSilent[] =
    "the volume does not answer, so commits wait: see `sextant cluster status`";

}  // namespace

absl::Status Keeper::Begin() {
  ASSIGN_OR_RETURN(const std::optional<BackupPolicy> stored, session_.store->LoadPolicy());
  policy_ = PolicyOf(session_.options->backups, stored, catalog_);
  ForgetExpired();
  Prune();  // first, because a full volume takes no catalog
  if (stored != policy_) RETURN_IF_ERROR(session_.store->SavePolicy(policy_));
  RETURN_IF_ERROR(session_.store->OfferRequests());
  return Store::SaveCatalog(catalog_, session_.catalog_writer);
}

absl::Status Keeper::Run() {
  RETURN_IF_ERROR(AwaitDurable(session_.server->flushed).status());
  // The stored WAL of this timeline now keeps earlier ones out.
  if (std::exchange(catalog_.fenced_timeline, 0) != 0) {
    RETURN_IF_ERROR(Store::SaveCatalog(catalog_, session_.catalog_writer));
  }
  for (; !session_.stop->load(); run::Pause(kKeeperTick)) {
    CheckProtection();
    if (WantsBackup()) RETURN_IF_ERROR(BackUp());
  }
  return absl::OkStatus();
}

void Keeper::TakeRequests() {
  for (Instant next = run::Now(); !session_.stop->load(); run::Pause(kKeeperTick)) {
    if (run::Now() < next) continue;
    const uint64_t id = session_.store->TakeRequests().value_or(0);  // the stream reports outages
    requested_id_ = std::max(requested_id_.load(), id);
    next = run::Now() + kRequestInterval;
  }
}

absl::StatusOr<std::unique_ptr<Connection>> Keeper::Connect() const {
  return Connection::Open(*session_.address, Connection::Protocol::kReplication,
                          "sextant postgres attach", session_.stop);
}

const BaseBackup* Keeper::UsableBackup() const {
  return NewestBackupFor(catalog_.current(), session_.server->history,
                         session_.stream->durable().lsn);
}

bool Keeper::WantsBackup() {
  if (requested_id_ == catalog_.next_backup_id) {
    backup_backoff_.Reset();
    return true;
  }
  if (run::Now() < next_backup_) return false;
  const WalStream::Durable durable = session_.stream->durable();
  const BaseBackup* const last = UsableBackup();
  return last == nullptr || !last->is_checked || last->id < requested_id_ ||
         last->start < durable.tablespace ||
         IsBackupDue(policy_, last, session_.server->segment_bytes, durable.lsn, run::WallTime());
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
    catalog_.current().backups.push_back(*backup);
    ForgetExpired();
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
    session_.options->report("backup", Text(id, " is complete: ", SizeText(backup->bytes)));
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
  ASSIGN_OR_RETURN(const ServerFacts source,
                   connection->Describe(StandbyName(session_.store->name())));
  const ServerFacts& server = *session_.server;
  if (source.system_id != server.system_id || source.restore_id != server.restore_id ||
      source.history != server.history) {
    return absl::UnavailableError("the connection string has led to another server");
  }
  ASSIGN_OR_RETURN(const Store::Writer writer, session_.store->OpenBackup(id));
  Instant next_report = run::Now() + kBackupProgressInterval;
  const auto progress = [&](uint64_t bytes) {
    CheckProtection();
    if (run::Now() < next_report) return;
    session_.options->report("backup", Text(id, " has copied ", SizeText(bytes)));
    next_report = run::Now() + kBackupProgressInterval;
  };
  ASSIGN_OR_RETURN(const CopiedBackup copied,
                   CopyBaseBackup(connection.get(), writer.get(), progress));
  RETURN_IF_ERROR(StoreConfiguration(*connection, copied, writer.get()));
  BaseBackup backup = copied.backup;
  if (SegmentStart(backup.start, server.segment_bytes) < before.lsn) {
    return absl::UnavailableError("it did not begin with a new WAL segment");
  }
  ASSIGN_OR_RETURN(const WalStream::Durable after, AwaitDurable(backup.end));
  backup.id = id;
  backup.wal_position = before.position;
  backup.time = after.sent;
  backup.is_checked = true;
  return backup;
}

absl::Status Keeper::StoreConfiguration(const Connection& source, const CopiedBackup& copied,
                                        client::RecordWriter* writer) {
  ServerAddress address = *session_.address;
  address.password = source.password();  // ~/.pgpass may have it only for replication
  Configuration configuration = ReadConfiguration(address, copied.has_configuration, session_.stop);
  for (const auto& [name, content] : configuration.files) {
    const std::string record =
        Text(name, "\n", name == "postgresql.conf" ? copied.backup.settings : "", content);
    if (record.size() <= kBackupChunkBytes) {
      RETURN_IF_ERROR(Store::AppendToBackup(record, writer));
    } else {
      configuration.missing.Update(absl::OutOfRangeError(Text(name, " is too large")));
    }
  }
  if (configuration.missing.ok()) return absl::OkStatus();
  session_.options->report(
      "warning", Text("the backup lacks some of the configuration outside the data folder. Let the "
                      "role read it, as in \"Configuration\" in the guide to PostgreSQL (",
                      configuration.missing.message(), ")"));
  return absl::OkStatus();
}

void Keeper::ForgetExpired() {
  ForgetBefore(FirstKeptPosition(policy_, catalog_, session_.server->history, run::WallTime()),
               &catalog_);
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
  const BaseBackup* const backup = UsableBackup();
  if (backup == nullptr) return "there is no base backup yet";
  if (!tablespace_.empty()) return tablespace_;
  if (backup->start < session_.stream->durable().tablespace) return "a tablespace was created";
  if (!backup->is_checked) return "release 0.4.0 did not check the WAL, so a new backup is needed";
  return WhyCommitsDoNotWait(StandbyName(session_.store->name()), names, commit);
}

void Keeper::CheckProtection() {
  if (run::Now() < next_check_) return;
  if (run::Now() - session_.stream->durable().confirmed > kLongestSilence) {
    if (std::exchange(reported_, kSilent) != kSilent) session_.options->report("waiting", kSilent);
    return;
  }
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
