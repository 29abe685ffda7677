// MachineFolder: the folder of an agent, locked while the agent lives.
//
//   machine.json    its name, zone and id, its programs and ports, and its stopped servers
//   agents.json     what it knows of the cluster; commands with --dir read it too
//   fleet.json, databases.json   where the nodes are, for its servers
//   NODE/           the data of a storage node
//   tls/  logins/  logs/  run/
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "agent/server/agent_flags.h"
#include "local-cluster/folder_lock.h"
#include "sextant/v1/fleet.pb.h"

namespace sextant::fleet {

// Creates the folder and its subfolders. INVALID_ARGUMENT: it belongs to something else.
absl::Status MakeMachineFolder(const std::string& dir);

// Whether no agent has run in it.
bool IsNewMachineFolder(const std::string& dir);
// --name, or else the first part of the host name.
std::string FirstNameOf(const AgentFlags& flags);
// The name that the folder has, or else that one.
std::string NameOfMachine(const AgentFlags& flags);

class MachineFolder {
 public:
  // ABORTED: another agent uses it. INVALID_ARGUMENT: it was made for another name or zone.
  static absl::StatusOr<std::unique_ptr<MachineFolder>> Open(const AgentFlags& flags);

  const std::string& path() const { return path_; }
  v1::MachineState state() const;
  // The change holds even if it cannot be saved, so that a full disk stops no server.
  absl::Status Change(const std::function<void(v1::MachineState*)>& change);

 private:
  MachineFolder(std::string path, cli::FolderLock lock, v1::MachineState state);
  static absl::StatusOr<std::unique_ptr<MachineFolder>> OpenAt(const std::string& path,
                                                               const std::string& first_name,
                                                               const AgentFlags& flags);

  const std::string path_;
  const cli::FolderLock lock_;
  mutable std::mutex mutex_;  // of what follows
  v1::MachineState state_;
  std::string saved_;  // the state on disk, serialized
};

}  // namespace sextant::fleet
