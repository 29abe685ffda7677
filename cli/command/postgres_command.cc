// `sextant postgres`: keeps the WAL and base backups of a server (docs/guides/postgres.md).
#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cli/command/context.h"
#include "cli/command/terminal.h"
#include "cli/command/time_options.h"
#include "cli/postgres/attach.h"
#include "cli/postgres/restore.h"
#include "cli/postgres/store.h"
#include "client/moment_text.h"
#include "common/base/byte_size.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct PostgresFlags {
  std::string name = "main";
  std::vector<std::string> connection;  // words, so that no usage error repeats a password
  std::string backup_wal_size, backup_every = "24h";
  size_t keep_backups = postgres::BackupPolicy().keep;
  postgres::RestoreOptions restore;
  std::string as_of;
  bool yes = false;
};

struct PostgresCall {
  const GlobalOptions& options;
  const PostgresFlags& flags;
  postgres::Store* store;
};

absl::Status AttachPostgres(const PostgresCall& call) {
  postgres::AttachOptions attach{.connection_string = absl::StrJoin(call.flags.connection, " ")};
  attach.backups.keep = call.flags.keep_backups;
  ASSIGN_OR_RETURN(attach.backups.interval, ParsePeriod("--backup-every", call.flags.backup_every));
  if (!call.flags.backup_wal_size.empty()) {
    ASSIGN_OR_RETURN(attach.backups.wal_bytes, ParseByteSize(call.flags.backup_wal_size));
    if (attach.backups.wal_bytes < 1 << 20) {
      return absl::InvalidArgumentError("--backup-wal-size must be at least 1MiB");
    }
  }
  attach.report = [&call](const char* event, const std::string& message) {
    const std::string time = postgres::TimeText(absl::Now());
    const nlohmann::ordered_json line = {{"time", time}, {"event", event}, {"message", message}};
    std::cout << (call.options.json() ? JsonText(line) : Text(time, " ", event, ": ", message))
              << std::endl;
  };
  return postgres::Attach(call.store, attach);
}

absl::StatusOr<absl::Time> ParsePostgresTime(const std::string& text) {
  const absl::Time now = absl::Now();
  ASSIGN_OR_RETURN(const client::Moment moment, client::ParseMoment(text, now));
  if (moment.time.has_value() && *moment.time <= now) return *moment.time;
  return absl::InvalidArgumentError(
      "--as-of takes a time in the past, such as 2026-11-22T13:45:00Z or -30s");
}

void PrintRestoredPostgres(const postgres::RestoreOptions& options,
                           const postgres::Restored& restored) {
  std::cout << "restored base backup " << restored.backup_id << " and the WAL up to "
            << postgres::LsnText(restored.lsn) << " (" << postgres::TimeText(restored.time) << ")\n"
            << (options.is_copy ? "this is a test copy, and the original server is not fenced\n"
                                : "the old server is fenced\n")
            << "start PostgreSQL " << restored.major_version << " as the folder's owner: pg_ctl -D "
            << options.folder << " start\n";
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
    ASSIGN_OR_RETURN(options.as_of, ParsePostgresTime(call.flags.as_of));
  }
  ProgressLine progress;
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
             {"time", postgres::TimeText(restored.time)},
             {"new_timeline", restored.new_timeline},
             {"fenced", !options.is_copy}});
  return absl::OkStatus();
}

nlohmann::ordered_json PostgresStatusJson(const std::string& name, const postgres::Stored& stored) {
  const postgres::Catalog catalog = stored.catalog.value_or(postgres::Catalog());
  const postgres::WalChunk last = stored.last.value_or(postgres::WalChunk());
  nlohmann::ordered_json json = {{"name", name},
                                 {"version", catalog.major_version},
                                 {"system_id", Text(catalog.system_id)},
                                 {"timeline", last.timeline},
                                 {"awaited_timeline", nullptr},
                                 {"wal_end", postgres::LsnText(last.end())},
                                 {"wal_bytes", stored.wal_bytes},
                                 {"restorable", nullptr},
                                 {"backups", nlohmann::ordered_json::array()}};
  if (catalog.restored_timeline > last.timeline) {
    json["awaited_timeline"] = catalog.restored_timeline;
  }
  if (NewestBackupFor(catalog, HistoryOf(catalog, last.timeline), last.end()) != nullptr) {
    json["restorable"] = {{"from", postgres::TimeText(catalog.backups.front().time)},
                          {"to", postgres::TimeText(last.sent)}};
  }
  for (const postgres::BaseBackup& backup : catalog.backups) {
    json["backups"].push_back({{"id", backup.id},
                               {"time", postgres::TimeText(backup.time)},
                               {"timeline", backup.timeline},
                               {"end", postgres::LsnText(backup.end)},
                               {"bytes", backup.bytes}});
  }
  return json;
}

absl::Status ShowPostgres(const PostgresCall& call) {
  ASSIGN_OR_RETURN(const postgres::Stored stored, call.store->LoadExisting());
  const nlohmann::ordered_json json = PostgresStatusJson(call.flags.name, stored);
  if (call.options.json()) {
    PrintJson(json);
    return absl::OkStatus();
  }
  const auto text = [](const nlohmann::ordered_json& value) {
    return value.is_string() ? value.get<std::string>() : Text(value.get<uint64_t>());
  };
  std::cout << "server      " << call.flags.name << ": PostgreSQL " << text(json["version"])
            << ", system identifier " << text(json["system_id"]) << "\nWAL         timeline "
            << text(json["timeline"]) << " up to " << text(json["wal_end"]) << ", "
            << (stored.wal_bytes >> 20) << " MiB stored\n";
  if (const auto& awaited = json["awaited_timeline"]; !awaited.is_null()) {
    std::cout << "fenced      until the restored server with timeline " << text(awaited)
              << " is attached\n";
  }
  const auto& range = json["restorable"];
  std::cout << "restorable  "
            << (range.is_null() ? "no: there is no usable base backup"
                                : Text("from ", text(range["from"]), " to ", text(range["to"])))
            << "\n";
  for (const auto& backup : json["backups"]) {
    std::cout << "backup      " << text(backup["id"]) << " of " << text(backup["time"])
              << ", timeline " << text(backup["timeline"]) << ", "
              << (backup["bytes"].get<uint64_t>() >> 20) << " MiB before compression\n";
  }
  return absl::OkStatus();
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
  ASSIGN_OR_RETURN(std::vector<std::string> endpoints, ComputeEndpoints(options));
  postgres::Store store(std::move(endpoints), flags.name);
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
                   "Connection string or URI of libpq. The PG* variables supply the defaults.");
  verb->add_option("--backup-wal-size", flags->backup_wal_size,
                   "Takes a base backup after so much WAL [the size of the last one, at least "
                   "1GiB].")
      ->type_name("SIZE");
  verb->add_option("--backup-every", flags->backup_every, "Takes a base backup at least so often.")
      ->type_name("PERIOD")
      ->capture_default_str();
  rpc::AddNumber(verb, "--keep-backups", &flags->keep_backups,
                 "Keeps so many base backups, and the WAL since the oldest.", args::Range(1, 1000));
}

void AddPostgresRestoreFlags(args::Command* verb, PostgresFlags* flags) {
  verb->add_option("folder", flags->restore.folder, "The new data folder: missing or empty.")
      ->required();
  verb->add_option("--as-of", flags->as_of,
                   "Restores the state at a time (2026-11-22T13:45:00Z), or at a time before now "
                   "(-30s). The default is the end of the WAL.")
      ->type_name("TIME")
      ->check(args::CheckBy([](const std::string& text) {
        return Text(ParsePostgresTime(text).status().message());
      }));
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
  add("status", "Shows the timeline, the base backups and the restorable times.", ShowPostgres);
  add("delete", "Deletes the WAL and the base backups of a server.", DeletePostgres)
      ->add_flag("--yes", flags->yes, "Confirms the deletion.");
}

}  // namespace sextant::cli
