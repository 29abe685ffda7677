// `sextant postgres`: keeps the WAL and base backups of a server (docs/guides/postgres.md).
#include <unistd.h>

#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cli/command/context.h"
#include "cli/command/postgres_status.h"
#include "cli/command/terminal.h"
#include "cli/command/time_options.h"
#include "common/base/byte_size.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/rpc/flag_checks.h"
#include "postgres/attach.h"
#include "postgres/fetch.h"
#include "postgres/promote.h"
#include "postgres/restore.h"
#include "postgres/store.h"

namespace sextant::cli {
namespace {

struct PostgresFlags {
  std::string name = "main";
  std::vector<std::string> connection;  // words, so that no usage error repeats a password
  std::string backup_wal_size, backup_every;
  std::optional<uint64_t> keep_backups;
  std::string keep, new_generation;
  postgres::RestoreOptions restore;
  std::string as_of;
  std::string wal_file, wal_path;
  int timeout_ms = 60000;
  bool yes = false;
};

struct PostgresCall {
  const GlobalOptions& options;
  const PostgresFlags& flags;
  postgres::Store* store;
};

absl::StatusOr<postgres::PolicyFlags> PostgresBackupPolicy(const PostgresFlags& flags) {
  postgres::PolicyFlags policy{.keep_count = flags.keep_backups};
  if (!flags.backup_every.empty()) {
    ASSIGN_OR_RETURN(policy.interval, ParsePeriod("--backup-every", flags.backup_every));
  }
  if (flags.keep == "none") {
    policy.keep_period = absl::ZeroDuration();
  } else if (!flags.keep.empty()) {
    ASSIGN_OR_RETURN(policy.keep_period, ParsePeriod("--keep", flags.keep));
  }
  if (flags.backup_wal_size.empty()) return policy;
  ASSIGN_OR_RETURN(policy.wal_bytes, ParseByteSize(flags.backup_wal_size));
  if (policy.wal_bytes >= uint64_t{1} << 20) return policy;
  return absl::InvalidArgumentError("--backup-wal-size must be at least 1MiB");
}

absl::Status AttachPostgres(const PostgresCall& call) {
  postgres::AttachOptions attach{.connection_string = absl::StrJoin(call.flags.connection, " ")};
  ASSIGN_OR_RETURN(attach.backups, PostgresBackupPolicy(call.flags));
  if (!call.flags.new_generation.empty()) {
    ASSIGN_OR_RETURN(attach.new_generation, postgres::ParseLsn(call.flags.new_generation));
  }
  attach.report = [&call](const char* event, const std::string& message) {
    const std::string time = UtcText(absl::Now(), 6);
    const nlohmann::ordered_json line = {{"time", time}, {"event", event}, {"message", message}};
    std::cout << (call.options.json() ? JsonText(line) : Text(time, " ", event, ": ", message))
              << std::endl;
  };
  return postgres::Attach(call.store, attach);
}

absl::Status ConfirmPostgresRestore(const std::string& danger) {
  if (isatty(STDIN_FILENO) != 1) return absl::InvalidArgumentError(danger + ". Confirm with --yes");
  std::cerr << "warning: " << danger << "\nContinue? [y/N] " << std::flush;
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "yes") return absl::OkStatus();
  return absl::FailedPreconditionError("the restore was not confirmed, so nothing was done");
}

void PrintRestoredPostgres(const postgres::RestoreOptions& options,
                           const postgres::Restored& restored) {
  std::cout << "restored base backup " << restored.backup_id << " and the WAL up to "
            << postgres::LsnText(restored.lsn) << " (last commit by " << UtcText(restored.time, 6)
            << ")\n"
            << (options.is_copy
                    ? "this is a test copy, and the original server is not fenced\n"
                    : "the old server is fenced, unless it is attached to another volume\n")
            << "start PostgreSQL " << restored.major_version << " as the folder's owner: pg_ctl -D "
            << options.folder << " start\n";
  if (!restored.has_configuration) {
    std::cout
        << "the backup lacks configuration files: check postgresql.conf and pg_hba.conf first\n";
  }
  if (options.is_copy) {
    std::cout << "beside the original server, give it another port: -o \"-p PORT\"\n";
    return;
  }
  std::cout << (options.is_unprotected
                    ? "its commits are not protected: they do not wait for Sextant\n"
                    : "its commits wait until `sextant postgres attach` runs for it\n");
}

absl::Status RestorePostgres(const PostgresCall& call) {
  postgres::RestoreOptions options = call.flags.restore;
  if (!call.flags.as_of.empty()) {
    ASSIGN_OR_RETURN(options.target, postgres::ParseAsOf(call.flags.as_of, absl::Now()));
  }
  ProgressLine progress;
  if (!call.flags.yes) {
    options.confirm = [&progress](const std::string& danger) {
      progress.Clear();
      return ConfirmPostgresRestore(danger);
    };
  }
  options.progress = [&progress](const std::string& text) { progress.Show(text); };
  ASSIGN_OR_RETURN(const postgres::Restored restored, postgres::Restore(call.store, options));
  progress.Clear();
  if (!call.options.json()) {
    PrintRestoredPostgres(options, restored);
    return absl::OkStatus();
  }
  PrintJson({{"folder", options.folder},
             {"version", restored.major_version},
             {"backup", restored.backup_id},
             {"lsn", postgres::LsnText(restored.lsn)},
             {"time", UtcText(restored.time, 6)},
             {"new_timeline", restored.new_timeline},
             {"fenced", !options.is_copy}});
  return absl::OkStatus();
}

absl::Status ShowPostgres(const PostgresCall& call) {
  return PrintPostgresStatus(call.store, call.options.json());
}

absl::Status BackUpPostgres(const PostgresCall& call) {
  ASSIGN_OR_RETURN(const postgres::BaseBackup backup, postgres::RequestBackup(call.store));
  const std::string time = UtcText(backup.time, 6);
  return PrintResult(call.options, {{"id", backup.id}, {"time", time}, {"bytes", backup.bytes}},
                     Text("base backup ", backup.id, " of ", time,
                          " is complete: ", SizeText(backup.bytes), "\n"));
}

absl::Status FetchPostgres(const PostgresCall& call) {
  return postgres::Fetch(call.store, call.flags.wal_file, call.flags.wal_path);
}

absl::Status PromotePostgres(const PostgresCall& call) {
  ASSIGN_OR_RETURN(
      const postgres::ReadyStandby ready,
      postgres::PreparePromotion(call.store, {absl::StrJoin(call.flags.connection, " "),
                                              absl::Milliseconds(call.flags.timeout_ms)}));
  if (!ready.warning.empty()) std::cerr << "warning: " << ready.warning << "\n";
  const std::string lsn = postgres::LsnText(ready.replayed);
  return PrintResult(
      call.options, {{"fenced_timeline", ready.fenced_timeline}, {"replayed", lsn}},
      Text("timeline ", ready.fenced_timeline,
           " is fenced, and the standby has replayed every acknowledged commit, up to ", lsn,
           "\nit is ready for pg_ctl promote\n"));
}

absl::Status DeletePostgres(const PostgresCall& call) {
  RETURN_IF_ERROR(call.store->LoadExisting().status());
  if (!call.flags.yes) {
    return absl::InvalidArgumentError(
        Text("this deletes all WAL and base backups of ", call.flags.name, ". Confirm with --yes"));
  }
  RETURN_IF_ERROR(call.store->DeleteAll());
  return PrintResult(call.options, {{"deleted", call.flags.name}},
                     Text("deleted ", call.flags.name, ". If the server still runs, drop its slot ",
                          postgres::StandbyName(call.flags.name), "\n"));
}

using PostgresWork = absl::Status (*)(const PostgresCall&);

absl::Status RunPostgresVerb(PostgresWork work, const GlobalOptions& options,
                             const PostgresFlags& flags) {
  RETURN_IF_ERROR(postgres::CheckServerName(flags.name));
  RETURN_IF_ERROR(CheckMode(options, "log"));
  ASSIGN_OR_RETURN(std::vector<std::string> endpoints, EndpointsToFollow(options));
  client::VolumeOptions volume;
  // A standby cannot turn to its primary while its restore_command waits for the volume.
  if (work == FetchPostgres) volume.patience = absl::Seconds(5);
  postgres::Store store(client::RecordLogs(std::move(endpoints), volume), flags.name);
  return work({options, flags, &store});
}

args::Command* AddPostgresVerb(args::Command* noun, Cli* cli,
                               const std::shared_ptr<PostgresFlags>& flags, const char* name,
                               const char* help, PostgresWork work) {
  args::Command* const verb = AddVerb(noun, cli, name, help, Target::kDatabase,
                                      std::bind_front(RunPostgresVerb, work), flags);
  verb->get_option("--endpoints")->allow_extra_args(false);  // a positional argument may follow
  verb->add_option("--name", flags->name, "Name of the PostgreSQL server in the volume.")
      ->type_name("NAME")
      ->capture_default_str();
  return verb;
}

void AddPostgresAttachFlags(args::Command* verb, PostgresFlags* flags) {
  verb->add_option("connection", flags->connection,
                   "Connection string or URI of libpq. With several hosts, it follows the primary. "
                   "The PG* variables supply the defaults.");
  verb->add_option("--backup-wal-size", flags->backup_wal_size,
                   "Takes a base backup after so much WAL [as stored; at first the size of the "
                   "last one, at least 1GiB].")
      ->type_name("SIZE");
  verb->add_option("--backup-every", flags->backup_every,
                   "Takes a base backup at least so often [as stored; at first 24h].")
      ->type_name("PERIOD");
  verb->add_option("--keep", flags->keep,
                   "Keeps the base backups and the WAL that restore any time of this period, or "
                   "`none` [as stored; at first 1d, or none with --keep-backups].")
      ->type_name("PERIOD");
  verb->add_option("--keep-backups", flags->keep_backups,
                   "Keeps at least so many base backups, and the WAL since the oldest [as stored; "
                   "at first 2].")
      ->check(args::Range(1, 1000));
  verb->add_option(
          "--new-generation", flags->new_generation,
          "Accepts a refused server, if the stored WAL ends at this position. Commits that "
          "the server lacks are given up.")
      ->type_name("LSN")
      ->check(args::CheckBy([](const std::string& text) {
        return postgres::ParseLsn(text).ok() ? "" : "write a WAL position, such as 0/3000128";
      }));
}

void AddPostgresRestoreFlags(args::Command* verb, PostgresFlags* flags) {
  verb->add_option("folder", flags->restore.folder, "The new data folder: missing or empty.")
      ->required();
  args::Option* const as_of =
      verb->add_option(
              "--as-of", flags->as_of,
              "Restores the state at a time (2026-11-22 13:45:00+01), a time before now (-30s, "
              "-1d) or a WAL position (0/3000128). The default is the end of the WAL.")
          ->type_name("TIME|LSN")
          ->check(args::CheckBy([](const std::string& text) {
            return Text(postgres::ParseAsOf(text, absl::Now()).status().message());
          }));
  verb->add_option("--restore-point", flags->restore.target.restore_point,
                   "Restores the state at the last pg_create_restore_point of this name.")
      ->type_name("NAME")
      ->check(
          args::CheckBy([](const std::string& name) { return name.empty() ? "it is empty" : ""; }))
      ->excludes(as_of);
  verb->add_flag("--yes", flags->yes,
                 "Fences a server that is running and attached without asking.");
  args::Option* const copy =
      verb->add_flag("--copy", flags->restore.is_copy, "Makes a test copy, and fences nobody.");
  verb->add_flag("--unprotected", flags->restore.is_unprotected,
                 "Lets the restored server commit without waiting for Sextant.")
      ->excludes(copy);
  verb->add_option("--owner", flags->restore.owner,
                   "User who gets the folder [postgres for root, otherwise the caller].")
      ->type_name("USER");
}

}  // namespace

void AddPostgresCommands(args::Command* app, Cli* cli) {
  args::Command* const noun =
      AddNoun(app, "postgres", "Stores the WAL and base backups of PostgreSQL in a raw volume.");
  const auto flags = std::make_shared<PostgresFlags>();
  const auto add = std::bind_front(AddPostgresVerb, noun, cli, flags);
  AddPostgresAttachFlags(
      add("attach", "Runs as the synchronous standby of a server, and takes its base backups.",
          AttachPostgres),
      flags.get());
  AddPostgresRestoreFlags(
      add("restore", "Builds a data folder from the volume, and fences the old server.",
          RestorePostgres),
      flags.get());
  add("backup", "Has the running attach take a base backup now, and waits for it.", BackUpPostgres);
  args::Command* const fetch =
      add("fetch", "Gives a WAL file to a standby, as its restore_command.", FetchPostgres);
  fetch->add_option("file", flags->wal_file, "Name of the WAL file: %f.")->required();
  fetch->add_option("path", flags->wal_path, "Where to write it: %p.")->required();
  args::Command* const promote =
      add("promote",
          "Fences the primary, and waits until a standby has every acknowledged commit. Run it "
          "before pg_ctl promote, or as Patroni's pre_promote.",
          PromotePostgres);
  promote->add_option(
      "connection", flags->connection,
      "Connection string or URI of the standby. The PG* variables supply the defaults.");
  rpc::AddNumber(promote, "--timeout-ms", &flags->timeout_ms,
                 "Gives up when the replay or a query has made no progress for so long. A query "
                 "gets at least 10 seconds.",
                 args::Range(1, 86'400'000));
  add("status", "Shows the timeline, the base backups and the restorable times.", ShowPostgres);
  add("delete", "Deletes the WAL and the base backups of a server.", DeletePostgres)
      ->add_flag("--yes", flags->yes, "Confirms the deletion.");
}

}  // namespace sextant::cli
