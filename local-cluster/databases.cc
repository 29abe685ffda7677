// See databases.h.
#include "local-cluster/databases.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/run/clock.h"
#include "local-cluster/addresses.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {

bool DatabaseFolder::runs() const {
  return std::ranges::any_of(state.servers(), [](const NodeState* node) {
    return StateOf(node->process) != ProcessState::kStopped;
  });
}

client::DatabaseEntry DatabaseFolder::entry() const {
  // All shards have the users of main.
  const std::string home = shard::IsShardName(name) ? ClusterFolder(dir, state) : dir;
  return {name, state.volume(), state.ComputeAddresses(), LoginPath(home)};
}

absl::StatusOr<std::vector<DatabaseFolder>> LoadDatabases(const std::string& dir) {
  std::vector<DatabaseFolder> databases;
  std::error_code absent;
  for (const auto& entry : std::filesystem::directory_iterator(DatabasePath(dir, ""), absent)) {
    const std::string folder = entry.path().string();
    if (!std::filesystem::exists(StatePath(folder), absent)) continue;
    absl::StatusOr<ClusterState> loaded = LoadState(folder);
    // Another command may be dropping the database.
    if (!loaded.ok() && !std::filesystem::exists(StatePath(folder), absent)) continue;
    ASSIGN_OR_RETURN(ClusterState state, std::move(loaded));
    if (!state.database.has_value()) continue;
    const std::string name = state.database->name;
    // The nodes of a second folder would take the volume away from those of the first.
    if (name != entry.path().filename()) {
      return absl::FailedPreconditionError(
          Text(folder, " holds the database ", name,
               ": a database cannot be copied or renamed by its folder. Move the folder back"));
    }
    databases.push_back({name, folder, std::move(state)});
  }
  std::ranges::sort(databases, {}, &DatabaseFolder::name);
  return databases;
}

absl::Status MakeDatabaseFolder(const std::string& dir, const ClusterState& cluster,
                                const std::string& name, const ClusterSettings& settings,
                                std::vector<std::string> founders,
                                const std::optional<volume::Branch>& branch) {
  ClusterState state = NewClusterState(settings);
  state.database = {name, NamedVolume(static_cast<uint32_t>(run::Random64())), std::move(founders)};
  state.database->branch = branch;
  ShareFrom(cluster, &state);
  RETURN_IF_ERROR(GiveAddresses(&state));
  const std::string folder = DatabasePath(dir, name);
  for (const char* inner : {"/logs", "/run"}) {
    std::error_code error;
    std::filesystem::create_directories(folder + inner, error);
    if (error) return CannotUse("create", folder, error);
  }
  RETURN_IF_ERROR(SaveState(folder, &state));
  return WriteDatabaseList(dir);
}

absl::Status CheckMayStart(const ClusterState& state) {
  if (!state.database.has_value()) return absl::OkStatus();
  const std::string& name = state.database->name;
  if (state.database->is_dropping) {
    return absl::FailedPreconditionError(
        Text("the database ", name, " is being dropped: finish that with `sextant database drop`"));
  }
  if (!state.database->is_cluster_copy) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("the folder is a copy, so ", name,
           " would use the original's storage nodes: run `sextant cluster up` first"));
}

std::string LoginPath(const std::string& database_dir) { return database_dir + "/login"; }
std::string DatabaseListPath(const std::string& dir) { return dir + "/databases.json"; }

absl::StatusOr<std::vector<client::DatabaseEntry>> ListDatabases(const std::string& dir) {
  ASSIGN_OR_RETURN(const ClusterState cluster, LoadState(dir));
  ASSIGN_OR_RETURN(const std::vector<DatabaseFolder> databases, LoadDatabases(dir));
  std::vector<client::DatabaseEntry> list = {
      {.name = kMainDatabase, .nodes = cluster.ComputeAddresses(), .login_file = LoginPath(dir)}};
  for (const DatabaseFolder& database : databases) {
    // A copy still has the addresses of the original.
    if (!database.is_dropping() && !database.state.is_copy) list.push_back(database.entry());
  }
  return list;
}

absl::Status WriteDatabaseList(const std::string& dir) {
  ASSIGN_OR_RETURN(const std::vector<client::DatabaseEntry> list, ListDatabases(dir));
  const std::string path = DatabaseListPath(dir), text = client::DatabaseListText(list);
  // A cluster also starts on a full disk.
  if (file::Read(path).value_or("") == text) return absl::OkStatus();
  return file::WriteAtomically(path, text, file::kPublic);
}

}  // namespace sextant::cli
