// See attach.h. A session lasts as long as its connection and its two writers.
#include "postgres/attach.h"

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/backoff.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/thread.h"
#include "postgres/connection.h"
#include "postgres/continuity.h"
#include "postgres/keeper.h"
#include "postgres/wal_stream.h"

namespace sextant::postgres {
namespace {

// An attach that has just created the slot stores its first catalog within this time.
constexpr absl::Duration kFirstCatalogDelay = absl::Seconds(5);
constexpr absl::Duration kPauseAfterRefusal = absl::Seconds(2);

absl::Status Fenced(const absl::Status& why) {
  return absl::PermissionDeniedError(
      Text("fenced: a restore, a standby or another attach has taken over, or the login was "
           "revoked (",
           why.message(), "). Commits that wait for Sextant no longer return"));
}

// Attaches the server at one address whenever it is the primary.
class Attachment {
 public:
  // One of several hosts outlasts its refusals, because a failover may make it the primary again.
  Attachment(Store* store, const AttachOptions& options, ServerAddress address, bool is_only_host)
      : store_(store),
        options_(options),
        address_(std::move(address)),
        is_only_host_(is_only_host),
        standby_(StandbyName(store->name())) {}

  absl::Status Run() {
    for (;;) {
      const absl::Status end = RunSession();
      if (IsWalGap(end) || (IsRefusal(end) && options_.new_generation == seen_.wal_end)) {
        break_ = {seen_, end};
      } else if (end.ok() || MayPass(end)) {
        ReportWait(end);
      } else if (is_only_host_ || !is_writable_) {
        return WithRemedy(end);
      } else {
        ReportWait(end);
        is_writable_ = false;  // the volume may have refused, and not the server
        run::Pause(kPauseAfterRefusal);
      }
      RETURN_IF_ERROR(CheckNotReplaced());
      run::Pause(backoff_.Next());
    }
  }

 private:
  // The server and the stored WAL, as the last session has left them.
  struct Seen {
    uint64_t system_id = 0;
    History history;
    uint64_t position = 0;
    WalLsn wal_end = 0;
    bool operator==(const Seen&) const = default;
  };
  // Why they need a new generation.
  struct Break {
    Seen seen;
    absl::Status why;
  };

  bool MayPass(const absl::Status& error) const {
    // A login that has worked fails too while the server has no free connection.
    if (absl::IsUnauthenticated(error)) return restore_id_.has_value();
    return !absl::IsPermissionDenied(error) && !absl::IsInvalidArgument(error) &&
           !absl::IsNotFound(error) && !absl::IsDataLoss(error) && !absl::IsUnimplemented(error);
  }

  void ReportWait(const absl::Status& why) {
    if (std::exchange(reported_, why) == why || why.ok()) return;
    options_.report("waiting", absl::IsResourceExhausted(why)
                                   ? Text("the volume is full: enlarge its disks, or start attach "
                                          "with a lower --keep or --keep-backups (",
                                          why.message(), ")")
                                   : Text(why.message()));
  }

  absl::Status WithRemedy(const absl::Status& error) const {
    if (!IsRefusal(error) || seen_.wal_end == 0) return error;
    return Refusal(Text(error.message(),
                        ". To keep this server under this name instead, and give up the commits "
                        "that it lacks, add --new-generation ",
                        LsnText(seen_.wal_end)));
  }

  // Ends the wait for a dead server once it has been restored. The read also follows a failover in
  // Sextant, so that the next session does not begin with a search for the writer.
  absl::Status CheckNotReplaced() {
    const absl::StatusOr<std::optional<ServerCatalog>> loaded = store_->LoadCatalog();
    if (!loaded.ok() || !restore_id_.has_value() || !is_only_host_) return absl::OkStatus();
    const std::optional<ServerCatalog>& catalog = *loaded;
    if (catalog.has_value() && catalog->restore_id == restore_id_) return absl::OkStatus();
    return absl::PermissionDeniedError("fenced: the server was restored or deleted");
  }

  // Returns whether the server has a slot from which it streams.
  absl::StatusOr<bool> CheckSlot(Connection* connection, const Stored& stored,
                                 const ServerFacts& server) {
    if (server.slot == 0) return false;
    // Two volumes that take turns at one slot would each lack acknowledged commits.
    if (!stored.catalog.has_value() && !has_made_slot_) {
      run::Pause(kFirstCatalogDelay);
      ASSIGN_OR_RETURN(const std::optional<ServerCatalog> catalog, store_->LoadCatalog());
      if (catalog.has_value()) return absl::AbortedError("another attach has just begun");
      return absl::PermissionDeniedError(
          Text("the server has the slot ", standby_, ", and this volume does not know the server. ",
               "Another volume may protect it: check --database. Otherwise run SELECT ",
               "pg_drop_replication_slot('", standby_, "')"));
    }
    // A spare attach fails here, before it reads any WAL.
    const absl::Status started =
        connection->StartStream(standby_, server.history.back().timeline, server.flushed);
    // An invalidated slot can keep its position, so only this attempt reveals it.
    if (!absl::IsFailedPrecondition(started)) RETURN_IF_ERROR(started);
    RETURN_IF_ERROR(started.ok() ? connection->EndStream() : connection->Finish());
    return started.ok();
  }

  // A break counts only while neither side has changed.
  absl::StatusOr<Admission> AdmitOrBreak(const Stored& stored, const ServerFacts& server) {
    absl::StatusOr<Admission> admission = Admit(stored, server);
    if (!break_.has_value() || break_->seen != seen_ ||
        (IsWalGap(break_->why) && IsRefusal(admission.status()))) {
      break_.reset();
      return admission;
    }
    ASSIGN_OR_RETURN(const bool is_attached, store_->IsAttached());
    if (!is_attached) return AdmitAsNewGeneration(stored, server);
    return absl::UnavailableError(
        "this server needs a new generation, but another server is attached under this name");
  }

  // Opens the logs only for a server that has passed every check, because that fences their writer.
  absl::Status RunSession() {
    if (!is_writable_) RETURN_IF_ERROR(store_->CheckWritable());  // or a slot would serve nobody
    is_writable_ = true;
    stop_ = false;
    ASSIGN_OR_RETURN(
        const std::unique_ptr<Connection> connection,
        Connection::Open(address_, Connection::Protocol::kReplication, standby_, &stop_));
    ASSIGN_OR_RETURN(const bool is_standby, connection->IsStandby());
    if (is_standby) {
      return absl::UnavailableError(
          "PostgreSQL is in recovery, and only a primary can be attached");
    }
    ASSIGN_OR_RETURN(const Stored stored, store_->Load());
    ASSIGN_OR_RETURN(const ServerFacts server, connection->Describe(standby_));
    seen_ = {server.system_id, server.history, stored.wal_end,
             stored.last.value_or(WalChunk()).end()};
    ASSIGN_OR_RETURN(const std::string warning, CheckVersion(stored, server));
    ASSIGN_OR_RETURN(const bool is_slot_usable, CheckSlot(connection.get(), stored, server));
    ASSIGN_OR_RETURN(const Admission admission, AdmitOrBreak(stored, server));
    ASSIGN_OR_RETURN(WalDecoder decoder,
                     CheckContinuity(store_, stored, admission, connection.get(), server));
    // A slot that has lost its WAL never keeps any again.
    if (!is_slot_usable || break_.has_value()) {
      has_made_slot_ = true;
      RETURN_IF_ERROR(connection->ReplaceSlot(standby_));
    }
    RETURN_IF_ERROR(connection->StartStream(standby_, admission.timeline, admission.lsn));
    if (!warning.empty()) options_.report("warning", warning);
    WalStream stream(connection.get(), admission, std::move(decoder));
    return Stream(stored, server, admission, &stream);
  }

  absl::Status Stream(const Stored& stored, const ServerFacts& server, const Admission& admission,
                      WalStream* stream) {
    ASSIGN_OR_RETURN(const Store::Writer wal, store_->OpenWal());
    ASSIGN_OR_RETURN(const Store::Writer catalog, store_->OpenCatalog());
    ASSIGN_OR_RETURN(const Stored current, store_->Load());
    if (wal->end() != stored.wal_end || current.catalog != stored.catalog) {
      return absl::AbortedError("the stored WAL or catalog has just changed");
    }
    Keeper keeper({store_, &options_, &address_, &server, stream, catalog.get(), &stop_},
                  admission.catalog);
    RETURN_IF_ERROR(keeper.Begin());
    ReportAttached(server, admission);

    absl::Status kept;
    run::Thread listener("postgres-asked", [&] { keeper.TakeRequests(); });
    run::Thread thread("postgres-keeper", [&] {
      if (admission.timeline != server.history.back().timeline) return;  // a later session does
      kept = keeper.Run();
      stop_ = true;
    });
    absl::Status end = stream->Run(wal.get());
    stop_ = true;
    thread.join();
    listener.join();
    if (seen_.position != wal->end()) seen_.wal_end = stream->durable().lsn;
    seen_.position = wal->end();
    if (absl::IsCancelled(end)) end = kept;
    const absl::Status fence = client::IsFenced(wal->Flush()) ? wal->Flush() : catalog->Flush();
    return client::IsFenced(fence) ? Fenced(fence) : end;
  }

  void ReportAttached(const ServerFacts& server, const Admission& admission) {
    restore_id_ = admission.catalog.restore_id;
    reported_ = absl::OkStatus();
    has_made_slot_ = false;
    backoff_.Reset();
    if (const std::optional<Break> ended = std::exchange(break_, std::nullopt)) {
      options_.report("warning", Text("a new generation begins, with a new base backup: ",
                                      IsWalGap(ended->why) ? ended->why.message()
                                                           : "--new-generation is given"));
    }
    options_.report("attached",
                    Text("PostgreSQL ", server.major_version, " streams timeline ",
                         admission.timeline, " from ", LsnText(admission.lsn), " to ", standby_));
  }

  Store* const store_;
  const AttachOptions& options_;
  const ServerAddress address_;
  const bool is_only_host_;
  const std::string standby_;
  std::atomic<bool> stop_ = false;  // ends the session
  Backoff backoff_{absl::Milliseconds(50), absl::Seconds(1)};
  bool is_writable_ = false;
  bool has_made_slot_ = false;             // and has stored no catalog since
  std::optional<std::string> restore_id_;  // of the catalog, once a server was attached
  Seen seen_;
  std::optional<Break> break_;
  absl::Status reported_;
};

}  // namespace

// Each host has a thread, so that a silent one does not delay the others. The volume's fences
// decide between them, as between separate processes.
absl::Status Attach(Store* store, const AttachOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<ServerAddress> addresses,
                   ParseConnectionString(options.connection_string));
  std::mutex mutex;
  absl::Status failure;
  std::vector<run::Thread> threads;
  for (const ServerAddress& address : addresses) {
    threads.emplace_back("postgres-attach", [&] {
      const bool is_only_host = addresses.size() == 1;
      const std::string host = is_only_host
                                   ? ""
                                   : Text(address.host.empty() ? address.hostaddr : address.host,
                                          ":", address.port, ": ");
      AttachOptions own = options;
      own.report = [&](const char* event, const std::string& message) {
        std::lock_guard lock(mutex);
        options.report(event, host + message);
      };
      const absl::Status end = Attachment(store, own, address, is_only_host).Run();
      std::lock_guard lock(mutex);
      failure.Update(end);
    });
  }
  for (run::Thread& thread : threads) thread.join();
  return failure;
}

absl::StatusOr<BaseBackup> RequestBackup(Store* store) {
  RETURN_IF_ERROR(store->CheckWritable());
  ASSIGN_OR_RETURN(Stored stored, store->LoadExisting());
  // The request is repeated, because an attach that restarts forgets it.
  for (const uint64_t id = stored.catalog.value().next_backup_id;;) {
    ASSIGN_OR_RETURN(const bool is_taken, store->Request(id, absl::Seconds(15)));
    ASSIGN_OR_RETURN(stored, store->LoadExisting());
    const std::vector<BaseBackup>& backups = stored.catalog.value().current().backups;
    if (!backups.empty() && backups.back().id >= id) return backups.back();
    if (!is_taken) {
      return absl::UnavailableError(
          "no server is attached: `sextant postgres attach` takes the backups");
    }
    if (stored.catalog.value().next_backup_id > id + 1) {
      return absl::AbortedError("the base backup has failed: the output of attach says why");
    }
  }
}

}  // namespace sextant::postgres
