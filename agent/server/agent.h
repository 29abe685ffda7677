// Agent: the process that `sextant start` runs on each machine. It joins the parts: the exchange
// with other agents, the machine's servers, its certificate, and the controller.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/server/agent_service.h"
#include "agent/server/archive_keeper.h"
#include "agent/server/certifier.h"
#include "agent/server/controller.h"
#include "agent/server/event_recorder.h"
#include "agent/server/exchanger.h"
#include "agent/server/holds.h"
#include "agent/server/machine_folder.h"
#include "agent/server/name_service.h"
#include "agent/server/placer.h"
#include "agent/server/server_plan.h"
#include "agent/server/supervisor.h"
#include "common/rpc/server.h"
#include "common/run/periodic_task.h"

namespace sextant::fleet {

class Agent {
 public:
  // The process uses setup.tls already. `known`: what the folder has of the cluster.
  Agent(MachineSetup setup, MachineFolder* folder, v1::KnownCluster known, std::string host);
  ~Agent();

  // UNAVAILABLE: it cannot listen. No server has been started then.
  absl::Status Start();

  enum class Ending {
    kStop,     // with the servers
    kRestart,  // as another program, while the servers keep running
    // The machine has its first certificate. Connections that were made with the token would fail
    // when that is revoked, so the agent and the servers start again.
    kNewCredentials,
  };
  // What a stop signal means now.
  Ending ending() const { return ending_; }
  // Returns why it has ended by itself, if it has.
  absl::Status Stop(Ending ending);

  // See AgentService.
  absl::StatusOr<v1::Programs> UsePrograms(const v1::UseProgramsRequest& request);
  absl::Status Restart(const v1::RestartRequest& request);
  absl::Status SetRunning(const v1::SetRunningRequest& request);
  absl::Status UseAuthority(const v1::UseAuthorityRequest& request);

 private:
  absl::Status RestartWithoutMain(const v1::RestartRequest& request);
  absl::Duration Supervise();
  ServerPlan Plan(const FleetState& state, std::vector<std::string>* troubles);
  absl::Status WriteLocations(FleetState state, const MachineReport& own);
  MachineReport ReportOn(const ServerPlan& plan);
  absl::Duration Renew();
  absl::StatusOr<bool> RenewIfDue(bool is_due);
  void End(const absl::Status& why, Ending ending);
  std::string host() const;
  bool HasLogin() const;

  const MachineSetup setup_;
  MachineFolder& folder_;
  Certifier certifier_{&setup_};
  Holds holds_{&setup_, &folder_};
  Supervisor supervisor_;
  Exchanger exchanger_;
  Controller controller_;
  Placer placer_{&exchanger_};
  ArchiveKeeper archive_keeper_{&exchanger_};
  EventRecorder events_{&exchanger_};
  AgentService service_{&exchanger_, &certifier_, this};
  NameService name_service_{&exchanger_};
  std::unique_ptr<rpc::Server> server_, name_server_;
  absl::Status unresolving_;  // It says why there is no name_server_.
  rpc::StatusPoller poller_;
  std::atomic<Ending> ending_ = Ending::kStop;

  mutable std::mutex mutex_;  // of what follows
  std::string host_;
  bool is_renewal_due_ = true;  // by the files with these authorities, which servers have loaded
  uint32_t authorities_ = certifier_.authorities();
  absl::Status unrenewed_;
  absl::Status error_;
  run::PeriodicTask supervision_, renewals_;  // last: they use the others
};

}  // namespace sextant::fleet
