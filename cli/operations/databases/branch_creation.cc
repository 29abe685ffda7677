// See branch_creation.h.
#include "cli/operations/databases/branch_creation.h"
#include "cli/operations/backup/archive_record.h"

#include <algorithm>
#include <iostream>
#include <memory>

#include "absl/time/clock.h"
#include "agent/client/agent_calls.h"
#include "backup/files/page_loader.h"
#include "backup/files/write_setting.h"
#include "cli/command/shell_word.h"
#include "cli/operations/backup/copy_steps.h"
#include "cli/operations/backup/dormant_settings.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/databases/branches.h"
#include "cli/operations/databases/shard_access.h"
#include "cli/operations/users/user_change.h"
#include "client/access.h"
#include "client/volume.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"
#include "sql/request/named_consumer.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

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
absl::StatusOr<std::unique_ptr<client::ReadPoint>> HoldBranchPoint(const GlobalOptions& parent,
                                                                   const v1::ComputeStatus& writer,
                                                                   const WantedBranch& wanted) {
  client::Moment moment;
  if (wanted.as_of.lsn != Lsn()) moment.lsn = wanted.as_of.lsn.value();
  if (wanted.as_of.time_us != 0) moment.time = absl::FromUnixMicros(wanted.as_of.time_us);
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
           " --as-of ", moment.time.has_value() ? UtcText(*moment.time, 6) : Text(wanted.as_of.lsn),
           " --into ", wanted.name, RestoreFlagsOf(parent, VolumeId(writer.volume())), "`"));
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

}  // namespace

const BranchHold* FindHold(const v1::NamedConsumers& all, const std::string& name) {
  const auto found = std::ranges::find(all.consumers(), name, &BranchHold::name);
  return found == all.consumers().end() ? nullptr : &*found;
}

absl::Status CreateBranch(const GlobalOptions& options, const WantedBranch& wanted) {
  ASSIGN_OR_RETURN(const GlobalOptions parent, ClusterOf(options)->OptionsOfSelected());
  RETURN_IF_ERROR(CheckMayBranch(parent, wanted.name));
  ASSIGN_OR_RETURN(const client::Access access, client::ReadLogin(parent.login_file));
  DropExpiredBranches(parent);
  RETURN_IF_ERROR(AwaitOwnPages(parent, "a branch of a branch"));

  const absl::Duration timeout = wanted.timeout;
  ASSIGN_OR_RETURN(auto cluster, LockCluster(parent, "branch create", timeout));
  if (cluster->VolumeOf(wanted.name).has_value()) return NameIsTaken(parent, wanted.name);
  ASSIGN_OR_RETURN(WriterAnswer writer, AskWriterOfVolume(parent));
  ASSIGN_OR_RETURN(auto point, HoldBranchPoint(parent, writer.status, wanted));
  RETURN_IF_ERROR(backup::CheckIsComplete({writer.address}, Lsn(point->lsn())));
  // The branch needs all groups that the parent has at the point, which may be later than that.
  ASSIGN_OR_RETURN(writer, AskWriterOfVolume(parent));
  const v1::ComputeStatus& facts = writer.status;
  if (!rpc::HasOpenVolume(facts)) return absl::UnavailableError("the parent has no writer: retry");
  const volume::Branch branch{
      {parent.database_or_main(), VolumeId(facts.volume()), Lsn(point->lsn())},
      wanted.life.has_value() ? absl::ToUnixSeconds(absl::Now() + *wanted.life) + 1 : 0};
  const std::string hold = branch.origin.HoldOf(wanted.name);
  RETURN_IF_ERROR(ReleaseUnusedHolds(parent, writer.address, facts.named_consumers()));
  RETURN_IF_ERROR(cluster->PrepareForBranch(wanted.name, branch.origin.parent, access.login));
  absl::Status status =
      WriteConsumer(parent, sql::kAddBranchHold,
                    {hold, static_cast<int64_t>(wanted.max_log_bytes),
                     static_cast<int64_t>(facts.volume()), static_cast<int64_t>(point->lsn())},
                    timeout);
  if (!status.ok()) {
    // This removes the stored login. A hold that was committed all the same is swept later.
    cluster->Drop(wanted.name, /*is_forced=*/false).IgnoreError();
    return status;
  }
  // The wait for the parent's write lock must not use up the time of the steps that follow.
  const run::Deadline deadline = absl::Now() + timeout;
  const auto create = [&]() -> absl::Status {
    // A running branch releases the hold when its copy ends, so the hold must be seen before.
    RETURN_IF_ERROR(AwaitHold(parent, hold, deadline));
    RETURN_IF_ERROR(copy_begun.Hit());
    RETURN_IF_ERROR(cluster->CreateAndOpen({.name = wanted.name,
                                            .readers = wanted.readers,
                                            .page_bytes = facts.page_bytes(),
                                            .protection_groups = facts.pg_count(),
                                            .branch = branch},
                                           deadline));
    RETURN_IF_ERROR(copy_created.Hit());
    if (wanted.as_of.is_now()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const GlobalOptions earlier, cluster->OptionsOf(wanted.name));
    return TakeUsersOfParent(earlier, parent);
  };
  status = create();
  if (!status.ok()) return UndoBranch(parent, cluster.get(), wanted.name, branch.origin, status);
  if (wanted.life.has_value() && ClusterOf(OfWholeCluster(parent))->Archive()->Read().has_value()) {
    std::cerr << wanted.name << " expires, so the cluster's archive leaves it out\n";
  }
  point = nullptr;
  // The branch is complete, so it stays whatever an edge lacks.
  RETURN_IF_ERROR(cluster->AwaitEdges(wanted.name, deadline));
  ASSIGN_OR_RETURN(GlobalOptions copy, cluster->OptionsOf(wanted.name));
  copy.login_file = parent.login_file;
  copy.locked = nullptr;
  cluster = nullptr;
  TellDormantSettings(copy, /*had_backups=*/!facts.archive().to().empty());
  return absl::OkStatus();
}

}  // namespace sextant::cli
