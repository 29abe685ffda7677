// See node_drain.h.
#include "cli/operations/cluster/node_drain.h"

#include <functional>
#include <iostream>
#include <vector>

#include "agent/client/agent_calls.h"
#include "agent/client/authority.h"
#include "agent/client/survey.h"
#include "agent/core/access.h"
#include "agent/core/records.h"
#include "agent/status/placement.h"
#include "cli/operations/cluster/remote.h"
#include "client/admin/compute_client.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

// Each round asks every storage node and writer.
constexpr absl::Duration kDrainPoll = absl::Seconds(1);

// The controller's view: the time left, or else what holds the nodes up.
std::string DrainOutlook(const fleet::RemoteCluster& cluster, const fleet::DrainNames& names) {
  const v1::PlacementReport* const report = fleet::PlacementOf(cluster.state());
  if (report == nullptr) return "; no controller is heard";
  if (report->moves_under_way() > 0 || report->has_seconds_left()) {
    return "; in the cluster, " + MovesLeftText(*report);
  }
  if (!report->troubles().empty()) return "; " + Printable(report->troubles(0));
  for (const std::string& name :
       fleet::StorageNodesNamed(cluster.catalog(), names).value_or(std::vector<std::string>())) {
    const auto* const node = fleet::FindNamed(report->nodes(), name);
    if (node == nullptr || node->reasons().empty()) continue;
    const bool is_leaving = node->state() == node->DRAINING || node->state() == node->LOST;
    if (is_leaving) return Text("; ", name, ": ", Printable(node->reasons(0)));
  }
  return "";
}

// Until `check` returns anything but UNAVAILABLE for the observations of one round.
absl::Status AwaitObserved(fleet::RemoteCluster* cluster, const fleet::DrainNames& names,
                           run::Deadline deadline,
                           const std::function<absl::Status(const fleet::Observations&)>& check) {
  fleet::Survey survey;
  const fleet::Progress progress = ReportWaits();
  std::string left;
  for (run::Poll poll(deadline, kDrainPoll); poll.Next();) {
    absl::Status status = cluster->Refresh();
    if (status.ok()) {
      survey.AskAll(cluster->state());
      status = check(survey.observations());
    }
    if (!absl::IsUnavailable(status)) return status;
    left = Text(status.message(), DrainOutlook(*cluster, names));
    progress(left);
  }
  return absl::UnavailableError(Text("the drain is not finished, and goes on: ", left));
}

// The controller may not have recorded the newest ones yet.
void RecordCertificates(const fleet::Reports& reports, fleet::Catalog* catalog) {
  for (fleet::MachineRecord& record : *catalog->mutable_machines()) {
    const fleet::MachineReport* const report = fleet::FindNamed(reports, record.name());
    if (report != nullptr && report->id() == record.id() &&
        !fleet::IsRevokedAsLost(*catalog, record.name()))
      record.set_certificate(report->certificate());
  }
}

void WarnOfKeyOn(const std::string& machine) {
  std::cerr << "warning: the disk of " << machine << " may still hold the authority's key: "
            << "erase it, or run `sextant certificate rotate`\n";
}

// Another machine may have taken over the address, so the answer must carry this one's name.
bool AnswersExchange(const fleet::MachineReport& machine, const fleet::FleetState& told) {
  const auto answers = rpc::StatusPoller().PollAll({machine.address()}, fleet::ExchangeOf(told));
  return answers[0].status.ok() && answers[0].status->sender() == machine.name();
}

// A drain may have to wait for a new machine, and a lost one contributes nothing to it.
absl::Status RevokeIfLost(fleet::RemoteCluster* cluster, const std::string& machine) {
  // Saved reports would not show whether the machine answers now.
  RETURN_IF_ERROR(cluster->Refresh());
  const fleet::MachineReport* const report = fleet::FindNamed(cluster->machines(), machine);
  // The agent that has told of the silence may be the one that is cut off.
  if (report != nullptr && (absl::Milliseconds(report->silence_ms()) < fleet::kLiveWithin ||
                            AnswersExchange(*report, {}))) {
    return absl::OkStatus();
  }
  const bool has_key = report != nullptr && report->can_sign();
  bool is_revoked = false;
  RETURN_IF_ERROR(cluster->Update([&](fleet::Catalog* catalog) {
    RecordCertificates(cluster->machines(), catalog);
    is_revoked = fleet::RevokeLostMachine(machine, catalog);
    return absl::OkStatus();
  }));
  if (!is_revoked) return absl::OkStatus();
  cluster->Save().IgnoreError();  // `cluster recover` may need this copy
  std::cerr << machine << " does not answer, so its certificate is revoked now\n";
  if (has_key) WarnOfKeyOn(machine);
  return absl::OkStatus();
}

// The other agents refuse its certificate, so it gets the catalog from none of them. It deletes the
// authority's key when it has that.
void TellRemoved(const fleet::MachineReport& machine, const fleet::Catalog& catalog) {
  fleet::FleetState told;
  *told.mutable_stamp() = catalog.stamp();
  *told.mutable_catalog() = catalog;
  const bool is_told = fleet::IsLive(machine) && AnswersExchange(machine, told);
  if (machine.can_sign() && !is_told) WarnOfKeyOn(machine.name());
}

// The machine may have been the signer of its zone.
void ReplaceSigner(const fleet::RemoteCluster& cluster) {
  const absl::Status shared = fleet::ShareAuthority(cluster);
  if (!shared.ok()) std::cerr << "warning: " << View(shared.message()) << "\n";
}

// No request is recorded once the drain has begun. One that outlasts its own time limit and the
// writer's was left by a command that has ended.
absl::Status AwaitMoveRequests(fleet::RemoteCluster* cluster, const fleet::DrainNames& names) {
  ASSIGN_OR_RETURN(const auto nodes, fleet::StorageNodesNamed(cluster->catalog(), names));
  const fleet::Progress progress = ReportWaits();
  for (run::Poll poll(2 * admin::kControlTimeout, kDrainPoll); poll.Next();) {
    if (fleet::MoveRequestsTo(nodes, cluster->catalog()).empty()) return absl::OkStatus();
    progress("a `sextant segment replace` has not had its answer");
    cluster->Refresh().IgnoreError();
  }
  return cluster->Update([&nodes](fleet::Catalog* catalog) {
    for (const uint64_t id : fleet::MoveRequestsTo(nodes, *catalog)) {
      fleet::EraseMoveRequest(id, catalog);
    }
    return absl::OkStatus();
  });
}

}  // namespace

absl::Status StartDrain(fleet::RemoteCluster* cluster, const fleet::DrainNames& names) {
  fleet::Survey survey;
  survey.AskAll(cluster->state());
  RETURN_IF_ERROR(cluster->Update([&](fleet::Catalog* catalog) {
    return fleet::BeginDrain(names, cluster->machines(), survey.observations(), catalog);
  }));
  return AwaitMoveRequests(cluster, names);
}

absl::Status AwaitDrain(fleet::RemoteCluster* cluster, const fleet::DrainNames& names,
                        run::Deadline deadline) {
  return AwaitObserved(cluster, names, deadline, [&](const fleet::Observations& seen) {
    return fleet::CheckDrained(names, cluster->catalog(), cluster->machines(), seen);
  });
}

absl::Status RemoveMachine(fleet::RemoteCluster* cluster, const std::string& machine,
                           run::Deadline deadline) {
  fleet::Catalog without = cluster->catalog();
  RETURN_IF_ERROR(fleet::RemoveMachine(machine, &without));
  RETURN_IF_ERROR(RevokeIfLost(cluster, machine));
  RETURN_IF_ERROR(StartDrain(cluster, {machine}));
  fleet::MachineReport last;
  const auto remove = [&](const fleet::Observations& seen) {
    if (const auto* const report = fleet::FindNamed(cluster->machines(), machine)) last = *report;
    return cluster->Update([&](fleet::Catalog* catalog) {
      // After an unknown outcome the change may find its own effect.
      if (fleet::FindMachine(*catalog, machine) == nullptr) return absl::OkStatus();
      RETURN_IF_ERROR(fleet::CheckDrained({machine}, *catalog, cluster->machines(), seen));
      RecordCertificates(cluster->machines(), catalog);
      return fleet::RemoveMachine(machine, catalog);
    });
  };
  RETURN_IF_ERROR(AwaitObserved(cluster, {machine}, deadline, remove));
  cluster->Save().IgnoreError();
  TellRemoved(last, cluster->catalog());
  if (cluster->Refresh().ok()) ReplaceSigner(*cluster);
  return absl::OkStatus();
}

absl::Status MoveMachine(fleet::RemoteCluster* cluster, const std::string& machine,
                         const std::string& zone, run::Deadline deadline) {
  fleet::Catalog moved = cluster->catalog();
  RETURN_IF_ERROR(fleet::RemoveMachine(machine, &moved));
  const auto is_there = [&](const fleet::Catalog& catalog) {
    const fleet::MachineRecord* const record = fleet::FindMachine(catalog, machine);
    return record != nullptr && record->zone() == zone;
  };
  if (!is_there(cluster->catalog())) {
    moved = cluster->catalog();
    RETURN_IF_ERROR(fleet::ChangeZone(machine, zone, cluster->machines(), &moved));
    RETURN_IF_ERROR(StartDrain(cluster, {machine}));
    RETURN_IF_ERROR(AwaitObserved(cluster, {machine}, deadline, [&](const auto& seen) {
      return cluster->Update([&](fleet::Catalog* catalog) {
        if (is_there(*catalog)) return absl::OkStatus();
        RETURN_IF_ERROR(fleet::CheckDrained({machine}, *catalog, cluster->machines(), seen));
        return fleet::ChangeZone(machine, zone, cluster->machines(), catalog);
      });
    }));
  }
  const auto is_up = [&]() -> absl::Status {
    const auto* const report = fleet::ReportOf(cluster->catalog(), cluster->machines(), machine);
    if (report != nullptr && fleet::IsLive(*report)) return absl::OkStatus();
    return absl::UnavailableError(Text("waiting for ", machine, " to answer in zone ", zone));
  };
  RETURN_IF_ERROR(cluster->Await(deadline, is_up, ReportWaits()));
  ReplaceSigner(*cluster);
  return absl::OkStatus();
}

}  // namespace sextant::cli
