// Starts, stops and signals the agents of a local cluster, with their servers.
//
// No process id is stored. A machine's processes are those that run in its folder, so they are also
// found after its agent has crashed or the folder has been renamed, and never by a copy of it.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "agent/local/machine_list.h"
#include "common/run/deadline.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {

// As LogPath and ReadyPath know it, in the folder of a machine.
inline constexpr char kAgentName[] = "agent";

struct MachineProcess {
  ProcessId id;
  std::string machine;
  std::string node;  // or kAgentName
};
// Of all machines in the cluster's folder, the agents first.
std::vector<MachineProcess> ProcessesOfMachines(const std::string& dir);
// Pid 0: it does not run.
ProcessId FindProcess(const std::vector<MachineProcess>& processes, const std::string& machine,
                      const std::string& node);

// Starts the agents that do not run, and waits until they listen. The caller holds the folder's
// lock. FAILED_PRECONDITION: another program has the address of a machine.
absl::StatusOr<std::vector<NodeOutcome>> StartAgents(const MachineList& list,
                                                     const LocalMachines& machines,
                                                     const std::string& log_level,
                                                     run::Deadline deadline);
// Asks all agents to stop their servers, and kills what outlives `grace`.
std::vector<NodeOutcome> StopAgents(const MachineList& list, absl::Duration grace);
// Kills, pauses or resumes all processes of these machines, and waits until they are in that state.
std::vector<NodeOutcome> BringMachinesTo(ProcessState wanted, const MachineList& list,
                                         const LocalMachines& machines);

}  // namespace sextant::cli
