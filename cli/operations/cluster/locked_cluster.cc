// LockedCluster for a local cluster.
#include "cli/operations/cluster/locked_cluster.h"

#include <filesystem>
#include <utility>

#include "cli/operations/databases/named_databases.h"
#include "cli/operations/users/shard_login.h"
#include "common/base/status.h"
#include "common/file/atomic_file.h"
#include "common/file/file.h"
#include "common/volume/new_volume.h"
#include "local-cluster/databases.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

class LockedLocalCluster final : public LockedCluster {
 public:
  explicit LockedLocalCluster(LocalCluster* cluster) : cluster_(*cluster) {}
  explicit LockedLocalCluster(std::unique_ptr<LocalCluster> cluster)
      : owned_(std::move(cluster)), cluster_(*owned_) {}

  std::optional<VolumeId> VolumeOf(const std::string& name) const override {
    const absl::StatusOr<ClusterState> state = LoadState(FolderOf(name));
    return state.ok() ? std::optional(state->volume()) : std::nullopt;
  }
  absl::StatusOr<GlobalOptions> OptionsOf(const std::string& name) const override {
    return GlobalOptions{.dir = FolderOf(name), .locked = &cluster_};
  }

  absl::Status CreateAndOpen(const WantedDatabase& wanted, run::Deadline deadline) override {
    ClusterSettings settings = cluster_.state().settings;
    settings.readers = wanted.readers.value_or(settings.readers);
    settings.page_bytes = wanted.page_bytes.value_or(settings.page_bytes);
    settings.protection_groups = wanted.protection_groups;
    RETURN_IF_ERROR(volume::ValidateNewVolume(settings.page_bytes, settings.segment_bytes,
                                              settings.protection_groups));
    return CreateDatabase(cluster_, wanted.name, settings, wanted.branch, deadline);
  }
  absl::Status AwaitEdges(const std::string& name, run::Deadline deadline) override {
    return AwaitEdgeServing(cluster_.state(), name, deadline);
  }
  absl::Status Drop(const std::string& name, bool is_forced) override {
    absl::Status dropped = DropDatabase(cluster_, name, is_forced);
    if (!absl::IsNotFound(dropped)) return dropped;
    // PrepareForBranch stores a login before there is a database.
    std::error_code absent;
    std::filesystem::remove(LoginPath(FolderOf(name)), absent);
    std::filesystem::remove(FolderOf(name), absent);
    return dropped;
  }
  absl::Status EnsureShardLogin() override {
    return cli::EnsureShardLogin({.dir = cluster_.dir()});
  }
  absl::StatusOr<std::vector<sql::Statement>> LoginOfRestoredShards() override {
    return NewShardLogin(cluster_.dir());
  }
  absl::Status PrepareForBranch(const std::string& name, const std::string& parent,
                                const std::string& login) override {
    const std::string text = file::Read(LoginPath(FolderOf(parent))).value_or(login);
    if (cluster_.state().is_secure || text.empty()) return absl::OkStatus();
    std::error_code reported_below;
    std::filesystem::create_directories(FolderOf(name), reported_below);
    return file::WriteAtomically(LoginPath(FolderOf(name)), text);
  }

 private:
  std::string FolderOf(const std::string& name) const {
    return name == kMainDatabase ? cluster_.dir() : DatabasePath(cluster_.dir(), name);
  }

  const std::unique_ptr<LocalCluster> owned_;
  LocalCluster& cluster_;
};

}  // namespace

absl::Status LockedCluster::Create(const WantedDatabase& wanted, run::Deadline deadline) {
  RETURN_IF_ERROR(CreateAndOpen(wanted, deadline));
  return shard::IsShardName(wanted.name) ? absl::OkStatus() : AwaitEdges(wanted.name, deadline);
}

std::unique_ptr<LockedCluster> AsLockedCluster(LocalCluster* cluster) {
  return std::make_unique<LockedLocalCluster>(cluster);
}

absl::StatusOr<std::unique_ptr<LockedCluster>> LockCluster(const GlobalOptions& options,
                                                           const std::string& command,
                                                           absl::Duration timeout) {
  if (options.remote != nullptr) return LockRemoteCluster(options, command, timeout);
  ASSIGN_OR_RETURN(LocalCluster cluster, LockRunningCluster(options.dir, timeout));
  return std::make_unique<LockedLocalCluster>(std::make_unique<LocalCluster>(std::move(cluster)));
}

}  // namespace sextant::cli
