// See machine_folder.h.
#include "agent/server/machine_folder.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "agent/client/message_file.h"
#include "agent/client/remote_cluster.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/clock.h"
#include "local-cluster/cluster_state.h"

namespace sextant::fleet {
namespace {

std::string MachineStatePath(const std::string& dir) { return dir + "/machine.json"; }

absl::StatusOr<v1::MachineState> NewMachineState(const std::string& name, const std::string& zone) {
  RETURN_IF_ERROR(CheckLabel("--name", name));
  v1::MachineState state;
  state.set_format(kMessageFileFormat);
  state.set_name(name);
  state.set_zone(zone);
  state.set_id(run::Random64() | 1);
  return state;
}

}  // namespace

absl::Status MakeMachineFolder(const std::string& dir) {
  std::error_code error;
  const bool is_of_commands = std::filesystem::exists(KnownClusterPath(dir), error) &&
                              !std::filesystem::exists(MachineStatePath(dir), error);
  if (is_of_commands || std::filesystem::exists(cli::StatePath(dir), error)) {
    return absl::InvalidArgumentError(
        Text(dir, is_of_commands ? " is the folder of commands" : " holds a local cluster",
             ": give the agent a folder of its own with --dir"));
  }
  std::filesystem::create_directories(dir, error);
  if (error) return cli::CannotUse("create", dir, error);
  file::RestrictToOwner(dir);
  for (const char* inner : {"/logins", "/logs", "/run", "/tls"}) {
    RETURN_IF_ERROR(file::MakePrivateDirectory(dir + inner));
  }
  return absl::OkStatus();
}

bool IsNewMachineFolder(const std::string& dir) {
  std::error_code error;
  return !std::filesystem::exists(MachineStatePath(dir), error);
}

std::string FirstNameOf(const AgentFlags& flags) {
  const std::string host = HostName();
  return flags.name.empty() ? host.substr(0, host.find('.')) : flags.name;
}

std::string NameOfMachine(const AgentFlags& flags) {
  v1::MachineState state;
  const bool is_known = ReadMessageFile(MachineStatePath(flags.dir), &state).ok();
  return is_known && CheckLabel("", state.name()).ok() ? state.name() : FirstNameOf(flags);
}

MachineFolder::MachineFolder(std::string path, cli::FolderLock lock, v1::MachineState state)
    : path_(std::move(path)),
      lock_(std::move(lock)),
      state_(std::move(state)),
      saved_(state_.SerializeAsString()) {}

absl::StatusOr<std::unique_ptr<MachineFolder>> MachineFolder::Open(const AgentFlags& flags) {
  if (!flags.shares_dir) return OpenAt(flags.dir, FirstNameOf(flags), flags);
  for (int number = 1;; ++number) {
    auto folder = OpenAt(Text(flags.dir, "/", number),
                         number == 1 ? flags.zone : Text(flags.zone, "-", number), flags);
    if (!absl::IsAborted(folder.status())) return folder;
  }
}

absl::StatusOr<std::unique_ptr<MachineFolder>> MachineFolder::OpenAt(const std::string& path,
                                                                     const std::string& first_name,
                                                                     const AgentFlags& flags) {
  RETURN_IF_ERROR(MakeMachineFolder(path));
  absl::StatusOr<cli::FolderLock> lock = cli::FolderLock::Take(path, absl::ZeroDuration());
  if (absl::IsAborted(lock.status())) {
    return absl::AbortedError(Text("an agent already runs in ", path));
  }
  RETURN_IF_ERROR(lock.status());
  v1::MachineState state;
  const absl::Status read = ReadMessageFile(MachineStatePath(path), &state);
  if (absl::IsNotFound(read)) {
    ASSIGN_OR_RETURN(state, NewMachineState(first_name, flags.zone));
    RETURN_IF_ERROR(WriteMessageFile(MachineStatePath(path), state));
  } else {
    RETURN_IF_ERROR(read);
  }
  const bool has_zone =
      state.zone() == flags.zone || std::ranges::count(state.former_zones(), flags.zone) > 0;
  if (!has_zone || (!flags.name.empty() && state.name() != flags.name)) {
    return absl::InvalidArgumentError(
        Text(path, " belongs to the machine ", state.name(), " in zone ", state.zone(),
             ": correct --name and --zone, or start with an empty folder. `sextant node move` "
             "changes the zone of a machine"));
  }
  return std::unique_ptr<MachineFolder>(
      new MachineFolder(path, *std::move(lock), std::move(state)));
}

v1::MachineState MachineFolder::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

absl::Status MachineFolder::Change(const std::function<void(v1::MachineState*)>& change) {
  const std::lock_guard lock(mutex_);
  change(&state_);
  std::string bytes = state_.SerializeAsString();
  if (bytes == saved_) return absl::OkStatus();
  RETURN_IF_ERROR(WriteMessageFile(MachineStatePath(path_), state_));
  saved_ = std::move(bytes);
  return absl::OkStatus();
}

}  // namespace sextant::fleet
