// See attach.h. A session lasts as long as its connection and its two writers.
#include "cli/postgres/attach.h"

#include <atomic>
#include <memory>
#include <optional>

#include "cli/postgres/connection.h"
#include "cli/postgres/keeper.h"
#include "cli/postgres/wal_stream.h"
#include "common/base/backoff.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/thread.h"

namespace sextant::postgres {
namespace {

absl::Status Fenced(const absl::Status& why) {
  return absl::PermissionDeniedError(
      Text("fenced: a restore or another attach has taken over, or the login was revoked (",
           why.message(), "). Commits that wait for Sextant no longer return"));
}

class Attachment {
 public:
  Attachment(Store* store, const AttachOptions& options)
      : store_(store), options_(options), standby_(StandbyName(store->name())) {}

  absl::Status Run() {
    for (;;) {
      const absl::Status end = RunSession();
      if (!end.ok() && !MayPass(end)) return end;
      if (!end.ok() && end != reported_) options_.report("waiting", Text(end.message()));
      reported_ = end;
      RETURN_IF_ERROR(CheckNotReplaced());
      run::Pause(backoff_.Next());
    }
  }

 private:
  bool MayPass(const absl::Status& error) const {
    // A login that has worked fails too while the server has no free connection.
    if (absl::IsUnauthenticated(error)) return restore_id_.has_value();
    return !absl::IsPermissionDenied(error) && !absl::IsInvalidArgument(error) &&
           !absl::IsNotFound(error) && !absl::IsDataLoss(error) && !absl::IsUnimplemented(error);
  }

  // Ends the wait for a dead server once it has been restored.
  absl::Status CheckNotReplaced() {
    if (!restore_id_.has_value()) return absl::OkStatus();
    const absl::StatusOr<std::optional<Catalog>> loaded = store_->LoadCatalog();
    if (!loaded.ok()) return absl::OkStatus();
    const std::optional<Catalog>& catalog = *loaded;
    if (catalog.has_value() && catalog->restore_id == restore_id_) return absl::OkStatus();
    return absl::PermissionDeniedError("fenced: the server was restored or deleted");
  }

  // Opens the logs only for a server that has passed every check, because that fences their writer.
  absl::Status RunSession() {
    RETURN_IF_ERROR(store_->CheckWritable());  // or the slot would keep WAL for nobody
    std::atomic<bool> stop = false;
    ASSIGN_OR_RETURN(const std::unique_ptr<Connection> connection,
                     Connection::Open(options_.connection_string, standby_, &stop));
    ASSIGN_OR_RETURN(const Stored stored, store_->Load());
    ASSIGN_OR_RETURN(const ServerFacts server, connection->Describe());
    ASSIGN_OR_RETURN(const Admission admission, Admit(stored, server));
    WalStream stream(connection.get(), admission, standby_);
    RETURN_IF_ERROR(stream.Start());

    ASSIGN_OR_RETURN(const Store::Writer wal, store_->OpenWal());
    ASSIGN_OR_RETURN(const Store::Writer catalog, store_->OpenCatalog());
    ASSIGN_OR_RETURN(const std::optional<Catalog> current, store_->LoadCatalog());
    if (wal->end() != stored.wal_end || current != stored.catalog) {
      return absl::AbortedError("the stored WAL or catalog has just changed");
    }
    RETURN_IF_ERROR(Store::SaveCatalog(admission.catalog, catalog.get()));
    restore_id_ = server.restore_id;
    reported_ = absl::OkStatus();
    backoff_.Reset();
    options_.report("attached",
                    Text("PostgreSQL ", server.major_version, " streams timeline ",
                         admission.timeline, " from ", LsnText(admission.lsn), " to ", standby_));

    Keeper keeper({store_, &options_, &server, &stream, catalog.get(), &stop}, admission.catalog);
    absl::Status kept;
    run::Thread thread("postgres-keeper", [&] {
      if (admission.timeline != server.history.back().timeline) return;  // a later session does
      kept = keeper.Run();
      stop = true;
    });
    absl::Status end = stream.Run(wal.get());
    stop = true;
    thread.join();
    if (absl::IsCancelled(end)) end = kept;
    const absl::Status fence = client::IsFenced(wal->Flush()) ? wal->Flush() : catalog->Flush();
    return client::IsFenced(fence) ? Fenced(fence) : end;
  }

  Store* const store_;
  const AttachOptions& options_;
  const std::string standby_;
  Backoff backoff_{absl::Milliseconds(50), absl::Seconds(1)};
  std::optional<std::string> restore_id_;  // of the server, once it was attached
  absl::Status reported_;
};

}  // namespace

absl::Status Attach(Store* store, const AttachOptions& options) {
  RETURN_IF_ERROR(CheckConnectionString(options.connection_string));
  return Attachment(store, options).Run();
}

}  // namespace sextant::postgres
