// See remote_cluster.h.
#include "agent/client/remote_cluster.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "agent/client/agent_calls.h"
#include "agent/client/message_file.h"
#include "agent/core/records.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/status.h"
#include "common/run/clock.h"
#include "common/run/poll.h"

namespace sextant::fleet {
namespace {

constexpr size_t kAgentsAskedFirst = 8;

}  // namespace

std::string KnownClusterPath(const std::string& dir) { return dir + "/agents.json"; }

absl::StatusOr<v1::KnownCluster> ReadKnownCluster(const std::string& dir) {
  v1::KnownCluster known;
  absl::Status status = ReadMessageFile(KnownClusterPath(dir), &known);
  if (absl::IsNotFound(status)) status = ReadMessageFile(KnownClusterPath(dir + "/1"), &known);
  RETURN_IF_ERROR(status);
  return known;
}

RemoteCluster::RemoteCluster(v1::KnownCluster known, std::string dir)
    : known_(std::move(known)),
      dir_(std::move(dir)),
      gossip_(known_.state(), run::Now()),
      has_saved_reports_(!machines().empty()) {
  known_.set_format(kMessageFileFormat);
  NoteState();
}

std::vector<std::string> RemoteCluster::AgentAddresses(bool with_join) const {
  std::set<std::string> addresses;
  for (const MachineReport& machine : machines()) {
    if (with_join || addresses.size() < kAgentsAskedFirst) addresses.insert(machine.address());
  }
  if (with_join) {
    for (std::string& address : ResolveAgents({known_.join().begin(), known_.join().end()})) {
      addresses.insert(std::move(address));
    }
  }
  return {addresses.begin(), addresses.end()};
}

absl::Status RemoteCluster::Take(const FleetState& heard) {
  // Saved reports only lead to the agents. One may be newer than what this agent has heard, and
  // would then hide that the machine lives.
  if (heard.stamp().cluster() == gossip_.catalog().stamp().cluster() &&
      std::exchange(has_saved_reports_, false)) {
    FleetState without;
    *without.mutable_catalog() = gossip_.catalog();
    gossip_ = MachineGossip(without, run::Now());
  }
  return gossip_.Merge(heard, run::Now()).status();
}

void RemoteCluster::NoteState() {
  *known_.mutable_state() = gossip_.State(run::Now());
  if (catalog().stamp().version() == 0) return;
  // A machine that was refused is no part of the cluster.
  EraseIf(known_.mutable_state()->mutable_machines(), [this](const MachineReport& machine) {
    return !IsLive(machine) && FindMachine(catalog(), machine.name()) == nullptr;
  });
}

Reports RemoteCluster::Members() const {
  Reports members = machines();
  EraseIf(&members, [this](const MachineReport& machine) {
    return FindMachine(catalog(), machine.name()) == nullptr;
  });
  return members;
}

absl::Status RemoteCluster::Ask(const std::vector<std::string>& addresses, Wait wait) {
  // A command passes no reports on: it has observed none of them.
  FleetState own;
  *own.mutable_stamp() = gossip_.catalog().stamp();
  absl::Status outcome =
      absl::UnavailableError(Text("no address is known for ", absl::StrJoin(known_.join(), ", ")));
  absl::Status refusal;
  poller_.PollEach(addresses, ExchangeOf(own), [&](const rpc::Answer<FleetState>& answer) {
    const absl::Status merged = answer.status.ok()
                                    ? Take(*answer.status)
                                    : AgentError(answer.address, answer.status.status());
    if (!answer.status.ok()) poller_.Forget(answer.address);
    if (absl::IsFailedPrecondition(merged)) refusal = merged;
    // Of all failures, a revocation or one of TLS tells most.
    const bool tells_most = absl::IsUnauthenticated(outcome) || rpc::MayBeTlsMismatch(outcome);
    if (!outcome.ok() && (merged.ok() || !tells_most)) outcome = merged;
    // An agent that has just started knows little.
    return merged.ok() && wait == Wait::kFirst && answer.status->stamp().cluster() != 0 &&
           std::ranges::all_of(answer.status->machines(), &MachineReport::was_heard);
  });
  if (refusal.ok() || (outcome.ok() && wait == Wait::kFirst)) return outcome;
  return absl::FailedPreconditionError(
      Text("not all agents belong to this cluster (", refusal.message(),
           "): check --join, or change to their cluster with `sextant cluster connect`"));
}

absl::Status RemoteCluster::Refresh(Wait wait) {
  // Looking up the names of `join` may take long, so the saved addresses come first.
  absl::Status status = absl::UnavailableError("");
  if (wait == Wait::kFirst) status = Ask(AgentAddresses(/*with_join=*/false), wait);
  if (!status.ok()) status = Ask(AgentAddresses(/*with_join=*/true), wait);
  NoteState();
  if (!absl::IsUnavailable(status)) return status;
  return Reworded(status, Text("no agent answers: ", status.message()));
}

void RemoteCluster::Follow(const Catalog& catalog) {
  FleetState told;
  *told.mutable_machines() = machines();
  *told.mutable_stamp() = catalog.stamp();
  *told.mutable_catalog() = catalog;
  gossip_ = MachineGossip(FleetState(), run::Now());
  gossip_.Merge(told, run::Now()).IgnoreError();
  NoteState();
}

absl::Status RemoteCluster::Save() const {
  if (dir_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(file::MakePrivateDirectory(dir_));
  // Every command saves what it has learned, so another one may be writing the file.
  absl::Status saved;
  run::PollUntil(absl::Seconds(10), absl::Milliseconds(20), [&] {
    saved = WriteMessageFile(KnownClusterPath(dir_), known_);
    return !absl::IsAborted(saved);
  });
  return saved;
}

absl::Status RemoteCluster::Await(run::Deadline deadline,
                                  const std::function<absl::Status()>& check,
                                  const std::function<void(const std::string&)>& progress) {
  absl::Status last;
  for (run::Poll poll(deadline, absl::Milliseconds(50)); poll.Next();) {
    absl::Status now = Refresh();
    if (now.ok()) now = check();
    if (!absl::IsUnavailable(now)) return now;
    if (progress != nullptr) progress(std::string(now.message()));
    last = std::move(now);
  }
  return last;
}

absl::StatusOr<std::unique_ptr<CatalogStore>> RemoteCluster::OpenStore() const {
  if (catalog().stamp().version() == 0) {
    return absl::FailedPreconditionError(
        "the cluster has no catalog yet: run `sextant cluster init`");
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, EndpointsOf(kCatalogDatabase));
  return std::make_unique<CatalogStore>(catalog().stamp(), endpoints, client::SessionOptions());
}

absl::Status RemoteCluster::Update(const CatalogChange& change, int64_t lock) {
  ASSIGN_OR_RETURN(const std::unique_ptr<CatalogStore> store, OpenStore());
  FleetState told;
  ASSIGN_OR_RETURN(*told.mutable_catalog(), store->Update(change, lock));
  *told.mutable_stamp() = told.catalog().stamp();
  Follow(told.catalog());
  // The controller would find it within a second.
  poller_.PollEach(AgentAddresses(/*with_join=*/false), ExchangeOf(std::move(told)),
                   [](const rpc::Answer<FleetState>& answer) { return answer.status.ok(); });
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> RemoteCluster::EndpointsOf(
    const std::string& database) const {
  const DatabaseRecord* const record = FindDatabase(catalog(), database);
  if (record == nullptr && database == kMainDatabase) {
    return absl::FailedPreconditionError(
        "the cluster has no database yet: run `sextant cluster init`");
  }
  if (record == nullptr || record->state() == DatabaseRecord::DROPPING) {
    return NoSuchDatabase(database);
  }
  // Clients begin with the first one.
  std::vector<PlacedServer> nodes = ComputeNodesOf(*record, machines());
  std::ranges::stable_sort(nodes, std::greater(), [](const PlacedServer& node) {
    return std::pair(node.is_open(), node.is_serving());
  });
  if (!nodes.empty()) return AddressesOf(nodes);
  return absl::UnavailableError(
      Text("no compute node of ", database, " runs yet: `sextant node list` shows the machines"));
}

}  // namespace sextant::fleet
