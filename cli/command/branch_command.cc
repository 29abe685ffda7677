// `sextant branch create` and `list` (docs/guides/branches.md).
#include <algorithm>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/time/clock.h"
#include "agent/client/agent_calls.h"
#include "agent/client/remote_cluster.h"
#include "backup/files/page_loader.h"
#include "backup/files/write_setting.h"
#include "cli/command/shell_word.h"
#include "cli/command/time_options.h"
#include "cli/operations/backup/copy_steps.h"
#include "cli/operations/backup/dormant_settings.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/databases/branches.h"
#include "cli/operations/databases/shard_access.h"
#include "client/access.h"
#include "client/admin/branches.h"
#include "client/volume.h"
#include "common/base/byte_size.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"
#include "sql/request/named_consumer.h"
#include "sql/shard/shard_name.h"
#include "status/table.h"

namespace sextant::cli {
namespace {

struct BranchFlags {
  std::string name, expires;
  std::string max_log = "4GiB";
  backup::RestorePoint as_of;
  std::optional<uint32_t> readers;
  int timeout_ms = 60'000;
};

using BranchHold = v1::NamedConsumers::Consumer;

const BranchHold* FindHold(const v1::NamedConsumers& all, const std::string& name) {
  const auto found = std::ranges::find(all.consumers(), name, &BranchHold::name);
  return found == all.consumers().end() ? nullptr : &*found;
}

// An empty `only` prints all branches.
absl::Status PrintBranches(const GlobalOptions& options, const std::string& only) {
  using Json = nlohmann::ordered_json;
  ASSIGN_OR_RETURN(const auto databases, ObserveDatabases(OfWholeCluster(options)));
  SweepHolds(options, databases);
  Json list = Json::array();
  std::vector<TextRow> rows = {
      {"branch", "parent", "LSN", "expires", "log held", "MySQL", "HTTP", "state"}};
  for (const DatabaseView& database : databases) {
    if (!database.branch.has_value() || (!only.empty() && database.name != only)) continue;
    const auto& [origin, expires] = *database.branch;
    const auto parent = std::ranges::find(databases, origin.parent, &DatabaseView::name);
    const BranchHold* const hold = parent == databases.end()
                                       ? nullptr
                                       : FindHold(parent->consumers, origin.HoldOf(database.name));
    v1::BranchProgress progress = database.progress;
    progress.set_parent(origin.parent);
    progress.set_lsn(origin.lsn.value());
    const bool has_size = hold != nullptr && hold->has_kept_bytes();
    const std::string expiry = expires == 0 ? "" : UtcText(absl::FromUnixSeconds(expires));
    Json json = DatabasesJson({database})[0];
    json["branch"] = admin::BranchJson(progress);
    json["expires"] = expiry.empty() ? Json() : Json(expiry);
    json["held_bytes"] = has_size ? Json(hold->kept_bytes()) : Json();
    json["max_held_bytes"] = hold != nullptr ? Json(hold->max_bytes()) : Json();
    list.push_back(std::move(json));
    rows.push_back(
        {database.name, origin.parent, Text(origin.lsn), expiry,
         has_size ? Text(SizeText(hold->kept_bytes()), " of ", SizeText(hold->max_bytes())) : "",
         database.writer.mysql, database.writer.http,
         database.writer.name.empty() ? database.state : admin::BranchProgressText(progress)});
  }
  return PrintResult(options, {{"branches", list}},
                     rows.size() > 1 ? AlignedRows(rows) : "there are no branches\n");
}

absl::Status CheckMayBranch(const GlobalOptions& parent, const std::string& name) {
  RETURN_IF_ERROR(CheckDatabaseName(name));
  if (shard::IsShardName(name)) {
    return absl::InvalidArgumentError("names that begin with shard- are those of shards");
  }
  if (!ClusterOf(parent)->RegionName().empty()) {
    return absl::FailedPreconditionError("a cluster with regions cannot have branches");
  }
  RETURN_IF_ERROR(CheckDatabaseName(parent.database_or_main()));
  ASSIGN_OR_RETURN(const auto shards, OpenIfSharded(parent));
  if (shards == nullptr && !shard::IsShardName(parent.database)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a database with shards cannot have branches: copy it with `sextant volume export`");
}

// Without these flags, `backup restore` may take another database or another cluster.
std::string RestoreFlagsOf(const GlobalOptions& parent, VolumeId volume) {
  std::string flags =
      Text(" --volume ", FormatVolumeId(volume), " --dir ", ShellWord(OfWholeCluster(parent).dir));
  const absl::StatusOr<WriterAnswer> writer = AskWriter(parent);
  if (!writer.ok()) return flags;
  const auto setting = backup::ReadSetting(writer->address, volume, writer->status.page_bytes())
                           .value_or(std::nullopt);
  if (!setting.has_value() || setting->key_file.empty()) return flags;
  return Text(flags, " --key-file ", ShellWord(setting->key_file));
}

// The point stays readable at the parent until the result is destroyed.
absl::StatusOr<std::unique_ptr<client::ReadPoint>> HoldPoint(const GlobalOptions& parent,
                                                             const v1::ComputeStatus& writer,
                                                             const BranchFlags& flags) {
  client::Moment moment;
  if (flags.as_of.lsn != Lsn()) moment.lsn = flags.as_of.lsn.value();
  if (flags.as_of.time_us != 0) moment.time = absl::FromUnixMicros(flags.as_of.time_us);
  if (moment.time > absl::Now()) return absl::InvalidArgumentError("--as-of is in the future");
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(parent));
  auto point = client::Volume(endpoints).Hold(moment);
  if (point.ok() && (*point)->lsn() < writer.branch().copied_lsn()) {
    return absl::OutOfRangeError(Text("at that point ", parent.database,
                                      " still read pages from its own parent: choose LSN ",
                                      writer.branch().copied_lsn(), " or a later one"));
  }
  if (!absl::IsOutOfRange(point.status()) || moment.lsn > writer.vdl()) return point;
  const std::string& archive = writer.archive().to();
  return absl::OutOfRangeError(
      Text(point.status().message(), ". An archive reaches earlier points",
           archive.empty() ? ", if the database had one then" : "",
           ": `sextant backup restore --from ", archive.empty() ? "TARGET" : ShellWord(archive),
           " --as-of ", moment.time.has_value() ? UtcText(*moment.time, 6) : Text(flags.as_of.lsn),
           " --into ", flags.name, RestoreFlagsOf(parent, VolumeId(writer.volume())), "`"));
}

// It names the folder, because another cluster may have a database of that name.
std::string DropAdvice(const GlobalOptions& parent, const std::string& name) {
  return Text("`sextant database drop ", name, " --yes --dir ",
              ShellWord(OfWholeCluster(parent).dir), "`");
}

// A branch of that name may be what a killed command has left, but it may also be another job's.
absl::Status NameIsTaken(const GlobalOptions& parent, const std::string& name) {
  ASSIGN_OR_RETURN(const auto databases, ClusterOf(OfWholeCluster(parent))->Databases(false));
  const bool is_branch = std::ranges::any_of(databases, [&name](const ListedDatabase& each) {
    return each.view.name == name && each.view.branch.has_value();
  });
  const std::string taken = Text("the cluster already has a database ", name);
  if (!is_branch) return absl::AlreadyExistsError(taken);
  return absl::AlreadyExistsError(Text(taken, ". To replace that branch, run ",
                                       DropAdvice(parent, name), ", and repeat this command"));
}

absl::Status AwaitHold(const GlobalOptions& parent, const std::string& hold,
                       run::Deadline deadline) {
  const auto is_held = [&] {
    const absl::StatusOr<WriterAnswer> writer = AskWriter(parent);
    return writer.ok() && FindHold(writer->status.named_consumers(), hold) != nullptr;
  };
  if (run::PollUntil(deadline, absl::Milliseconds(20), is_held)) return absl::OkStatus();
  return absl::UnavailableError("the parent does not confirm that it keeps the log");
}

// Removes what a `branch create` has made before its `failure`, and returns the error to print.
absl::Status UndoBranch(const GlobalOptions& parent, LockedCluster* cluster,
                        const std::string& name, const volume::BranchOrigin& origin,
                        const absl::Status& failure) {
  const absl::Status dropped = cluster->Drop(name, /*is_forced=*/false);
  const bool is_gone = dropped.ok() || absl::IsNotFound(dropped);
  // Otherwise the catalog cannot be read, and may have the branch.
  if (is_gone || cluster->VolumeOf(name).has_value()) ReleaseHold(parent, origin, name);
  if (dropped.ok()) {
    return fleet::Reworded(failure, Text(failure.message(), ". The unfinished branch was dropped"));
  }
  if (!cluster->VolumeOf(name).has_value()) return failure;
  return fleet::Reworded(failure, Text(failure.message(), ". Remove the unfinished branch with ",
                                       DropAdvice(parent, name), " when all nodes answer"));
}

absl::Status CreateBranch(GlobalOptions parent, const BranchFlags& flags) {
  if (parent.remote != nullptr) RETURN_IF_ERROR(SelectRemoteDatabase(&parent));
  RETURN_IF_ERROR(CheckMayBranch(parent, flags.name));
  ASSIGN_OR_RETURN(const uint64_t max_log, ParseByteSize(flags.max_log));
  std::optional<absl::Duration> life;
  if (!flags.expires.empty()) {
    ASSIGN_OR_RETURN(life, ParsePeriod("--expires", flags.expires, absl::Seconds(1)));
  }
  ASSIGN_OR_RETURN(const client::Access access, client::ReadLogin(parent.login_file));
  DropExpiredBranches(parent);
  RETURN_IF_ERROR(AwaitOwnPages(parent, "a branch of a branch"));

  const absl::Duration timeout = absl::Milliseconds(flags.timeout_ms);
  ASSIGN_OR_RETURN(auto cluster, LockCluster(parent, "branch create", timeout));
  if (cluster->VolumeOf(flags.name).has_value()) return NameIsTaken(parent, flags.name);
  ASSIGN_OR_RETURN(WriterAnswer writer, AskWriterOfVolume(parent));
  ASSIGN_OR_RETURN(auto point, HoldPoint(parent, writer.status, flags));
  RETURN_IF_ERROR(backup::CheckIsComplete({writer.address}, Lsn(point->lsn())));
  // The branch needs all groups that the parent has at the point, which may be later than that.
  ASSIGN_OR_RETURN(writer, AskWriterOfVolume(parent));
  const v1::ComputeStatus& facts = writer.status;
  if (!rpc::HasOpenVolume(facts)) return absl::UnavailableError("the parent has no writer: retry");
  const volume::Branch branch{
      {parent.database_or_main(), VolumeId(facts.volume()), Lsn(point->lsn())},
      life.has_value() ? absl::ToUnixSeconds(absl::Now() + *life) + 1 : 0};
  const std::string hold = branch.origin.HoldOf(flags.name);
  RETURN_IF_ERROR(ReleaseUnusedHolds(parent, writer.address, facts.named_consumers()));
  RETURN_IF_ERROR(cluster->PrepareForBranch(flags.name, branch.origin.parent, access.login));
  absl::Status status =
      WriteConsumer(parent, sql::kAddBranchHold,
                    {hold, static_cast<int64_t>(max_log), static_cast<int64_t>(facts.volume()),
                     static_cast<int64_t>(point->lsn())},
                    timeout);
  if (!status.ok()) {
    // This removes the stored login. A hold that was committed all the same is swept later.
    cluster->Drop(flags.name, /*is_forced=*/false).IgnoreError();
    return status;
  }
  // The wait for the parent's write lock must not use up the time of the steps that follow.
  const run::Deadline deadline = absl::Now() + timeout;
  const auto create = [&]() -> absl::Status {
    // A running branch releases the hold when its copy ends, so the hold must be seen before.
    RETURN_IF_ERROR(AwaitHold(parent, hold, deadline));
    RETURN_IF_ERROR(copy_begun.Hit());
    RETURN_IF_ERROR(cluster->CreateAndOpen({.name = flags.name,
                                            .readers = flags.readers,
                                            .page_bytes = facts.page_bytes(),
                                            .protection_groups = facts.pg_count(),
                                            .branch = branch},
                                           deadline));
    return copy_created.Hit();
  };
  status = create();
  if (!status.ok()) return UndoBranch(parent, cluster.get(), flags.name, branch.origin, status);
  if (life.has_value() && parent.remote != nullptr && parent.remote->catalog().has_archive()) {
    std::cerr << flags.name << " expires, so the cluster's archive leaves it out\n";
  }
  point = nullptr;
  // The branch is complete, so it stays whatever an edge lacks.
  RETURN_IF_ERROR(cluster->AwaitEdges(flags.name, deadline));
  ASSIGN_OR_RETURN(GlobalOptions copy, cluster->OptionsOf(flags.name));
  copy.login_file = parent.login_file;
  copy.locked = nullptr;
  cluster = nullptr;
  TellDormantSettings(copy, /*had_backups=*/!facts.archive().to().empty());
  return PrintBranches(parent, flags.name);
}

absl::Status ListBranches(const GlobalOptions& options) {
  if (options.remote != nullptr) RETURN_IF_ERROR(options.remote->Refresh());
  DropExpiredBranches(options);
  return PrintBranches(options, "");
}

}  // namespace

void AddBranchCommands(args::Command* app, Cli* cli) {
  const auto flags = std::make_shared<BranchFlags>();
  args::Command* const noun = AddNoun(app, "branch", "Makes writable copies of a database.");
  args::Command* const create =
      AddVerb(noun, cli, "create",
              "Creates a database that begins as a copy of --database. It serves at once, and "
              "`database drop` deletes it.",
              Target::kDatabaseInDir, CreateBranch, flags);
  AddAccessOptions(create, &cli->options);
  create->add_option("name", flags->name, "Name of the branch.")->required();
  AddAsOf(create, "The point of the parent from which it begins [now].",
          [flags](const backup::RestorePoint& point) { flags->as_of = point; });
  create->add_option("--expires", flags->expires, "Drops it after this time: 2h, 7d [never].")
      ->type_name("TIME");
  create
      ->add_option("--max-log", flags->max_log,
                   "The most log that the parent keeps for the copy, on each storage node.")
      ->type_name("SIZE")
      ->capture_default_str();
  create->add_option("--readers", flags->readers, "Number of readers [as many as main has].")
      ->check(args::Range(0, 15));
  rpc::AddNumber(
      create, "--timeout-ms", &flags->timeout_ms,
      "Time limit for the parent's write lock, and again for the branch's nodes to serve.",
      rpc::kAboveZero);
  AddAccessOptions(AddVerb(noun, cli, "list",
                           "Lists the branches with their parent, their point and their progress.",
                           Target::kClusterInDir, ListBranches),
                   &cli->options);
}

}  // namespace sextant::cli
