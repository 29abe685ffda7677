// See promote.h.
#include "postgres/promote.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "postgres/connection.h"
#include "postgres/continuity.h"
#include "postgres/stored_wal.h"

namespace sextant::postgres {
namespace {

constexpr absl::Duration kReplayPollInterval = absl::Milliseconds(50);
constexpr absl::Duration kWakeInterval = absl::Milliseconds(500);
// An abandoned query leaves no way to undo a setting, so queries get at least this time.
constexpr absl::Duration kLeastQueryTimeout = absl::Seconds(10);

class Promotion {
 public:
  Promotion(Store* store, Connection* standby, absl::Duration timeout)
      : store_(store), standby_(standby), timeout_(timeout) {}

  absl::StatusOr<ReadyStandby> Run() {
    RETURN_IF_ERROR(LoadEnd());
    absl::Status status = CatchUp();
    const char* const outcome = status.ok() ? "The old primary may be fenced: repeat the command, "
                                              "for this standby or another one"
                                            : "Nothing was fenced";
    if (status.ok()) status = Fence();
    if (status.ok()) status = AwaitReplay();
    if (status.ok()) status = MakeCommitsWait();
    const absl::Status resumed = resume_.empty() ? absl::OkStatus() : AlterAndReload(resume_);
    status.Update(resumed);
    if (status.ok()) return ReadyStandby{fenced_, replayed_, warning_};
    const char* const left =
        resumed.ok() ? "" : ". Check the standby's primary_conninfo, which may have stayed cleared";
    // A hung standby gives the same exit status as one whose replay stays behind.
    if (absl::IsDeadlineExceeded(status)) status = absl::UnavailableError(status.message());
    return absl::Status(status.code(), Text(status.message(), ". ", outcome, left));
  }

 private:
  const Generation& generation() const { return stored_.catalog.value().current(); }
  Timeline stored_timeline() const { return stored_.last.value().timeline; }
  StoredWal wal() const { return {store_, stored_, generation()}; }

  absl::Status LoadEnd() {
    ASSIGN_OR_RETURN(stored_, store_->LoadExisting());
    if (!stored_.last.has_value() ||
        stored_timeline() < stored_.catalog.value().restored_timeline) {
      return absl::FailedPreconditionError(
          "the volume waits for a new or restored server: attach that one first");
    }
    const History history = HistoryOf(generation(), stored_timeline());
    ASSIGN_OR_RETURN(const WalTail tail, wal().TailAt(history, stored_.last->end(), 0));
    end_ = tail.whole_end;
    return absl::OkStatus();
  }

  absl::Status ReadReplayed() {
    ASSIGN_OR_RETURN(const std::string lsn, standby_->Value("SELECT pg_last_wal_replay_lsn()"));
    ASSIGN_OR_RETURN(replayed_, ParseLsn(lsn));
    return absl::OkStatus();
  }

  // Whether the standby needs no more stored WAL. If so, `attach` must accept it once it is
  // promoted.
  absl::StatusOr<bool> HasCaughtUp() {
    ASSIGN_OR_RETURN(const bool is_standby, standby_->IsStandby());
    if (!is_standby) return absl::FailedPreconditionError("the server is not a standby");
    RETURN_IF_ERROR(ReadReplayed());
    ASSIGN_OR_RETURN(server_, standby_->Describe(StandbyName(store_->name())));
    if (server_.system_id != generation().system_id) {
      return Refusal(Text("the standby belongs to another server: its system identifier is ",
                          server_.system_id, ", not ", generation().system_id));
    }
    const Timeline timeline = server_.history.back().timeline;
    if (replayed_ < end_ && timeline <= stored_timeline()) return false;
    ServerFacts promoted = server_;
    promoted.history.back().end = server_.flushed;
    promoted.history.push_back(
        {std::max(timeline + 1, UnusedTimeline(stored_.catalog.value())), server_.flushed});
    ASSIGN_OR_RETURN(const Admission admission, Admit(stored_, promoted));
    const absl::Status same =
        CheckContinuity(store_, stored_, admission, standby_, server_).status();
    if (!IsWalGap(same)) RETURN_IF_ERROR(same);  // it is far ahead
    return true;
  }

  // Replays what is stored so far, which shows that the standby can also get the rest.
  absl::Status CatchUp() {
    ASSIGN_OR_RETURN(const std::string is_superuser, standby_->Show("is_superuser"));
    if (is_superuser != "on") {
      return absl::FailedPreconditionError("connect to the standby as a superuser");
    }
    ASSIGN_OR_RETURN(const bool has_caught_up, HasCaughtUp());
    if (has_caught_up) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string command, standby_->Show("restore_command"));
    if (command.empty()) {
      return absl::FailedPreconditionError(
          "the standby lacks stored WAL, and has no restore_command: set it to 'sextant postgres "
          "fetch %f %p'");
    }
    const History history = HistoryOf(generation(), stored_timeline());
    const Span* const span = FindSpan(history, server_.history.back().timeline);
    const WalLsn next = SegmentStart(std::min(server_.flushed, end_ - 1), server_.segment_bytes);
    ASSIGN_OR_RETURN(const std::string first, wal().Bytes(history, next, next + 1));
    if (span != nullptr && replayed_ <= span->end && !first.empty()) return AwaitReplay();
    return absl::FailedPreconditionError(
        Text("no stored WAL continues the standby's, which ends at ", LsnText(server_.flushed)));
  }

  // In the order that store.h explains. A later timeline may have been attached meanwhile.
  absl::Status Fence() {
    while (fenced_ < stored_timeline()) {
      ASSIGN_OR_RETURN(const Store::Writer writer, store_->OpenCatalog());
      ASSIGN_OR_RETURN(stored_, store_->LoadExisting());
      ServerCatalog catalog = stored_.catalog.value();
      catalog.fenced_timeline = fenced_ =
          std::max(stored_.last.value_or(WalChunk()).timeline, server_.history.back().timeline);
      RETURN_IF_ERROR(Store::SaveCatalog(catalog, writer.get()));
      RETURN_IF_ERROR(store_->OpenWal().status());
      RETURN_IF_ERROR(LoadEnd());
    }
    return absl::OkStatus();
  }

  absl::Status AwaitReplay() {
    for (Instant progress = run::Now(), woken = progress;; run::Pause(kReplayPollInterval)) {
      const WalLsn before = replayed_;
      RETURN_IF_ERROR(ReadReplayed());
      const Instant now = run::Now();
      if (replayed_ != before) progress = woken = now;
      if (replayed_ < end_ && now - woken < kWakeInterval) continue;
      ASSIGN_OR_RETURN(const bool has_caught_up, HasCaughtUp());
      if (has_caught_up) return absl::OkStatus();
      if (now - progress >= timeout_) {
        return absl::UnavailableError(Text("the standby's replay stays at ", LsnText(replayed_),
                                           ", and the stored WAL ends at ", LsnText(end_),
                                           ". Its log shows whether restore_command fails"));
      }
      woken = now;
      // If the standby refuses this, PostgreSQL's own timeouts do the same later.
      if (absl::Status status = Wake(); absl::IsDeadlineExceeded(status)) return status;
    }
  }

  absl::Status Reload() { return standby_->Select("SELECT pg_reload_conf()").status(); }

  absl::Status AlterAndReload(const std::string& alter_system) {
    RETURN_IF_ERROR(standby_->Select(alter_system).status());
    return Reload();
  }

  // PostgreSQL runs restore_command only after streaming has failed, which takes a minute or more
  // if the primary is silent. A reload also ends its pause between two attempts.
  absl::Status Wake() {
    if (resume_.empty()) {
      ASSIGN_OR_RETURN(const Connection::Rows was,
                       standby_->Select("SELECT setting, sourcefile LIKE '%/postgresql.auto.conf' "
                                        "FROM pg_settings WHERE name = 'primary_conninfo'",
                                        2));
      const absl::Status cleared =
          standby_->Select("ALTER SYSTEM SET primary_conninfo = ''").status();
      // A statement without an answer may still take effect.
      if (!absl::IsDeadlineExceeded(cleared)) RETURN_IF_ERROR(cleared);
      resume_ = was[0][1] == "t"
                    ? Text("ALTER SYSTEM SET primary_conninfo = ", standby_->Literal(was[0][0]))
                    : "ALTER SYSTEM RESET primary_conninfo";
      RETURN_IF_ERROR(cleared);
    }
    return Reload();  // `resume_` is set first, so that a failed reload is undone too
  }

  // A standby can lack the setting of its primary. Patroni does not apply a change that arrives
  // while it builds the standby.
  absl::Status MakeCommitsWait() {
    const std::string name = StandbyName(store_->name());
    ASSIGN_OR_RETURN(const std::string names, standby_->Show("synchronous_standby_names"));
    ASSIGN_OR_RETURN(const std::string commit, standby_->Show("synchronous_commit"));
    warning_ = WhyCommitsDoNotWait(name, names.empty() ? name : names, commit);
    if (!names.empty()) return absl::OkStatus();
    const std::string set = Text("ALTER SYSTEM SET synchronous_standby_names = '", name, "'");
    if (warning_.empty())
      warning_ = "commits would not have waited for Sextant, so this ran " + set;
    return AlterAndReload(set);
  }

  Store* const store_;
  Connection* const standby_;
  const absl::Duration timeout_;
  Stored stored_;
  WalLsn end_ = 0;  // of the last whole record that is stored
  ServerFacts server_;
  WalLsn replayed_ = 0;
  Timeline fenced_ = 0;
  std::string resume_;  // the statement that undoes Wake
  std::string warning_;
};

}  // namespace

absl::StatusOr<ReadyStandby> PreparePromotion(Store* store, const PromoteOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<ServerAddress> addresses,
                   ParseConnectionString(options.connection_string));
  if (addresses.size() != 1) return absl::InvalidArgumentError("name only the standby's host");
  RETURN_IF_ERROR(store->CheckWritable());
  const std::atomic<bool> stop = false;
  ASSIGN_OR_RETURN(const std::unique_ptr<Connection> standby,
                   Connection::Open(addresses.front(), Connection::Protocol::kBoth,
                                    "sextant postgres promote", &stop));
  standby->set_timeout(std::max(options.timeout, kLeastQueryTimeout));
  return Promotion(store, standby.get(), options.timeout).Run();
}

}  // namespace sextant::postgres
