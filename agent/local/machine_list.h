// MachineList: what DIR/machines.json says of a local cluster of agents.
//
// It has only what is needed to start the agents. Everything else is in their catalog.
//   machines.json   this list             m1/, m2/, ...   the agents' folders
//   agents.json     as `cluster init` saves it, so that commands find the cluster
//   tls/            as of `token create`  logins/         the agents share it
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "local-cluster/cluster_state.h"

namespace sextant::cli {

inline constexpr size_t kFewestLocalMachines = 3, kMostLocalMachines = 30;

struct LocalMachine {
  std::string name, zone;
  std::string listen;       // of its agent
  std::string http, mysql;  // of its edge
  uint64_t id = 0;          // of the folder that its agent had last; 0: none has run
  bool is_removed = false;  // as a copy of the catalog in DIR says
};
using LocalMachines = std::vector<LocalMachine>;

struct MachineList {
  std::string dir;           // absolute
  ClusterSettings settings;  // with which main is created
  bool is_secure = false, has_edges = false;
  LocalMachines machines;

  std::string FolderOf(const LocalMachine& machine) const { return dir + "/" + machine.name; }
  std::string tls_folder() const { return dir + "/tls"; }
  // Those that have not been removed.
  LocalMachines members() const;
};

bool HasMachineList(const std::string& dir);
// INVALID_ARGUMENT: the file is damaged, or has a newer format.
absl::StatusOr<MachineList> LoadMachineList(const std::string& dir);
// The caller holds the folder's lock.
absl::Status SaveMachineList(const MachineList& list);

// Appends machines with addresses of their own until there are `count`, removed ones included.
absl::Status AddMachines(size_t count, MachineList* list);

// The members that `targets` name: a machine, a zone or "all". In the list's order, each once.
// INVALID_ARGUMENT names what is unknown or removed.
absl::StatusOr<LocalMachines> ResolveMachines(const MachineList& list,
                                              const std::vector<std::string>& targets);

std::vector<std::string> AgentAddressesOf(const LocalMachines& machines);

}  // namespace sextant::cli
