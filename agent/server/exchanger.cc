// See exchanger.h.
#include "agent/server/exchanger.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "absl/strings/str_join.h"
#include "agent/client/agent_calls.h"
#include "agent/client/message_file.h"
#include "agent/client/remote_cluster.h"
#include "agent/core/access.h"
#include "agent/core/records.h"
#include "agent/server/credentials.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"
#include "common/run/watchdog.h"

namespace sextant::fleet {
namespace {

constexpr size_t kPeersOfRound = 3;
constexpr absl::Duration kRoundInterval = absl::Seconds(1);
constexpr absl::Duration kLookUpInterval = absl::Seconds(3);

// Empty if nothing is stuck.
std::string StuckTrouble() {
  const std::vector<std::string> parts = run::StuckParts();
  return parts.empty() ? "" : "its agent is stuck: " + Printable(absl::StrJoin(parts, ", "));
}

// The agent follows a change of its zone.
absl::Status CheckMayStay(const Catalog& catalog, MachineReport own) {
  const MachineRecord* const record = FindMachine(catalog, own.name());
  if (record != nullptr && record->id() == own.id()) own.set_zone(record->zone());
  return CheckMayJoin(catalog, own);
}

}  // namespace

Exchanger::Exchanger(v1::KnownCluster known, std::string dir, Listener listener)
    : dir_(std::move(dir)),
      listener_(std::move(listener)),
      known_(std::move(known)),
      gossip_(known_.state(), run::Now()),
      prng_(run::Random64()) {
  for (const FleetState& region : known_.other_regions()) {
    regions_.try_emplace(region.catalog().region(), region, run::Now());
  }
  known_.clear_state();
  known_.clear_other_regions();
}

void Exchanger::Start() {
  rounds_.Start("exchange", [this] { return ExchangeRound(); });
  lookups_.Start("look-up", [this] { return LookUpNames(); });
}

void Exchanger::Stop() {
  lookups_.Stop();
  rounds_.RequestStop();
  poller_.Shutdown();
  rounds_.Stop();
}

FleetState Exchanger::State() const {
  const std::lock_guard lock(mutex_);
  return gossip_.State(run::Now());
}

std::vector<FleetState> Exchanger::OtherRegions() const {
  const std::lock_guard lock(mutex_);
  std::vector<FleetState> states;
  states.reserve(regions_.size());
  for (const auto& [name, region] : regions_) states.push_back(region.State(run::Now()));
  return states;
}

std::vector<std::string> Exchanger::Troubles() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> troubles;
  if (std::string stuck = StuckTrouble(); !stuck.empty()) troubles.push_back(std::move(stuck));
  if (!unsaved_.ok()) troubles.emplace_back(unsaved_.message());
  if (const std::string clone = gossip_.CloneAddress(run::Now()); !clone.empty()) {
    troubles.push_back(Text("two machines have run with its folder, at ", own_.address(),
                            " and at ", Printable(clone), ": empty the folder of the clone"));
  }
  const FleetState state = gossip_.State(run::Now());
  if (std::ranges::count_if(state.machines(), IsLive) > 1) return troubles;
  troubles.push_back(failures_.empty() ? "it reaches no other agent"
                                       : "it reaches no other agent: " + failures_.begin()->second);
  return troubles;
}

bool Exchanger::WasRemoved(uint64_t id) const {
  MachineReport own;
  own.set_id(id);
  return is_revoked_ || IsRemoved(State().catalog(), own);
}

void Exchanger::Publish(MachineReport own) {
  std::unique_lock lock(mutex_);
  own_ = own;
  const bool has_changed = gossip_.Publish(std::move(own), run::Now());
  lock.unlock();
  if (has_changed) NoteChange();
}

void Exchanger::Learn(const Catalog& catalog) {
  FleetState told;
  *told.mutable_stamp() = catalog.stamp();
  *told.mutable_catalog() = catalog;
  Merge(told).IgnoreError();
}

void Exchanger::Reconnect() {
  std::unique_lock lock(mutex_);
  const std::set<std::string> addresses = std::exchange(connected_, {});
  lock.unlock();
  for (const std::string& address : addresses) poller_.Forget(address);
}

absl::Status Exchanger::Merge(const FleetState& heard) {
  std::unique_lock lock(mutex_);
  ASSIGN_OR_RETURN(const bool has_changed, gossip_.Merge(heard, run::Now()));
  lock.unlock();
  if (has_changed) NoteChange();
  return absl::OkStatus();
}

absl::StatusOr<FleetState> Exchanger::Answer(const FleetState& heard) {
  if (const std::lock_guard lock(mutex_); gossip_.Ignores(heard.stamp())) return FleetState();
  RETURN_IF_ERROR(Merge(heard));
  const std::lock_guard lock(mutex_);
  FleetState state = gossip_.StateFor(heard.stamp(), run::Now());
  state.set_clock(std::time(nullptr));
  // The thread that publishes reports may be the stuck one.
  if (const std::string stuck = StuckTrouble(); !stuck.empty() && heard.sender().empty()) {
    for (MachineReport& machine : *state.mutable_machines()) {
      if (machine.name() == own_.name() && std::ranges::count(machine.troubles(), stuck) == 0) {
        machine.add_troubles(stuck);
      }
    }
  }
  return state;
}

absl::StatusOr<Catalog> Exchanger::Offer(const Catalog& plan) {
  // The plan is on disk before a report or an answer shows it.
  const std::lock_guard saving(save_mutex_);
  std::unique_lock lock(mutex_);
  const MachineRecord* const record = FindMachine(plan, own_.name());
  if (!IsPlan(plan.stamp()) || record == nullptr || record->id() != own_.id()) {
    return absl::FailedPreconditionError(
        Text("the plan is not for the present folder of ", own_.name()));
  }
  // The new cluster would refuse this machine.
  const std::string certified = HolderOfFile(known_.tls_cert()).cluster;
  if (gossip_.catalog().stamp().cluster() == 0 && !certified.empty() &&
      certified != ClusterIdOf(plan.stamp().cluster())) {
    return absl::FailedPreconditionError(
        Text("the certificate of ", own_.name(), " is for the cluster ", certified,
             ". To use the machine in a new one, delete its ", known_.tls_cert(),
             ", and start it with a token from `sextant token create`"));
  }
  MachineGossip next = gossip_;
  next.Offer(plan);
  v1::KnownCluster known = known_;
  *known.mutable_state() = next.State(run::Now());
  RETURN_IF_ERROR(WriteMessageFile(KnownClusterPath(dir_), known));
  gossip_ = std::move(next);
  lock.unlock();
  NoteChange();
  return known.state().catalog();
}

void Exchanger::NoteChange() {
  {
    const std::lock_guard lock(mutex_);
    has_news_to_save_ = true;
  }
  rounds_.WakeNow();
  listener_.changed();
}

absl::Status Exchanger::Save() {
  const std::lock_guard saving(save_mutex_);
  v1::KnownCluster known;
  {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(has_news_to_save_, false) && unsaved_.ok()) return unsaved_;
    known = known_;
  }
  *known.mutable_state() = State();
  for (FleetState& region : OtherRegions()) *known.add_other_regions() = std::move(region);
  return WriteMessageFile(KnownClusterPath(dir_), known);
}

absl::Duration Exchanger::LookUpNames() {
  const FleetState state = State();
  std::vector<std::string> join = ResolveAgents({known_.join().begin(), known_.join().end()});
  std::map<std::string, std::vector<std::string>> regions;
  for (const v1::RegionRecord& region : state.catalog().other_regions()) {
    regions[region.name()] = ResolveAgents({region.join().begin(), region.join().end()});
  }
  const std::lock_guard lock(mutex_);
  if (std::exchange(join_addresses_, join) != join) rounds_.WakeNow();
  region_addresses_ = std::move(regions);
  return state.stamp().version() == 0 ? kRoundInterval : kLookUpInterval;
}

// With the mutex. An address of --join that no live machine has may be a new machine's, or that of
// one whose address has changed.
std::map<std::string, CatalogStamp> Exchanger::ChoosePeers(const FleetState& state) {
  std::map<std::string, CatalogStamp> peers;
  for (const MachineReport& peer : gossip_.ChoosePeers(kPeersOfRound, &prng_)) {
    peers[peer.address()] = peer.stamp();
  }
  std::vector<std::string> unknown = join_addresses_;
  for (const MachineReport& machine : state.machines()) {
    if (IsLive(machine)) std::erase(unknown, machine.address());
  }
  for (size_t i = 0; i < kPeersOfRound && !unknown.empty(); ++i) {
    std::swap(unknown[prng_.Below(unknown.size())], unknown.back());
    peers.try_emplace(unknown.back(), state.stamp());
    unknown.pop_back();
  }
  return peers;
}

void Exchanger::NoteOutcome(const std::string& address, const absl::Status& outcome) {
  if (!outcome.ok()) poller_.Forget(address);
  const std::lock_guard lock(mutex_);
  if (outcome.ok()) {
    connected_.insert(address);
    if (failures_.erase(address) > 0)
      spdlog::info("an agent answers{}", rpc::Fields("at", address));
  } else if (failures_.insert_or_assign(address, Printable(View(outcome.message()))).second) {
    spdlog::warn("no exchange with an agent{}", rpc::Fields("at", address, "error", outcome));
  }
}

absl::Duration Exchanger::ExchangeRound() {
  std::unique_lock lock(mutex_);
  const FleetState state = gossip_.State(run::Now());
  std::map<std::string, FleetState> messages;
  for (const auto& [address, stamp] : ChoosePeers(state)) {
    messages[address] = gossip_.StateFor(stamp, run::Now());
  }
  const std::optional<MachineReport> rival = gossip_.rival();
  const absl::Status refusal = CheckMayStay(state.catalog(), own_);
  lock.unlock();
  for (auto& [address, message] : messages) {
    poller_.Start(
        address, ExchangeOf(std::move(message)), [this](const rpc::Answer<FleetState>& answer) {
          NoteOutcome(answer.address, answer.status.ok()
                                          ? Merge(*answer.status)
                                          : AgentError(answer.address, answer.status.status()));
          if (!absl::IsUnauthenticated(answer.status.status())) return;
          is_revoked_ = true;
          listener_.end(absl::FailedPreconditionError(
              Text(answer.status.status().message(),
                   ". If `sextant node list` still shows this machine, keep its data: delete only ",
                   known_.tls_cert(),
                   ", and start it with a new token. Otherwise start it with an empty folder and a "
                   "new token")));
        });
  }
  AskRegions(state.catalog());
  if (!refusal.ok()) listener_.end(refusal);
  if (rival.has_value()) SettleName(*rival);
  absl::Status saved = Save();
  lock.lock();
  unsaved_ = std::move(saved);
  lock.unlock();
  rounds_.Sleep(absl::Milliseconds(10));  // lets the news of one moment travel together
  return kRoundInterval;
}

// Another region has a catalog of its own, so it is asked as a command would ask it.
void Exchanger::AskRegions(const Catalog& catalog) {
  std::map<std::string, std::string> asked;  // an address for each region
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(regions_, [&catalog](const auto& region) {
      return FindNamed(catalog.other_regions(), region.first) == nullptr;
    });
    for (const v1::RegionRecord& record : catalog.other_regions()) {
      const MachineGossip& region =
          regions_.try_emplace(record.name(), FleetState(), run::Now()).first->second;
      std::vector<std::string> addresses = region_addresses_[record.name()];
      if (addresses.empty()) addresses.assign(record.join().begin(), record.join().end());
      for (const MachineReport& peer : region.ChoosePeers(kPeersOfRound, &prng_)) {
        addresses.push_back(peer.address());
      }
      if (addresses.empty()) continue;
      asked[record.name()] = addresses[prng_.Below(addresses.size())];
    }
  }
  for (const auto& [name, address] : asked) {
    const auto take = [this, name = name](const rpc::Answer<FleetState>& answer) {
      NoteOutcome(answer.address, answer.status.status());
      if (!answer.status.ok() || answer.status->catalog().region() != name) return;
      std::unique_lock lock(mutex_);
      const auto region = regions_.find(name);
      if (region == regions_.end()) return;
      // A region that was set up anew is another cluster.
      if (region->second.catalog().stamp().cluster() != answer.status->stamp().cluster()) {
        region->second = MachineGossip(FleetState(), run::Now());
      }
      if (!region->second.Merge(*answer.status, run::Now()).value_or(false)) return;
      has_news_to_save_ = true;
      lock.unlock();
      listener_.changed();
    };
    poller_.Start(address, ExchangeOf(FleetState()), take);
  }
}

void Exchanger::SettleName(const MachineReport& rival) {
  std::unique_lock lock(mutex_);
  const MachineReport own = own_;
  // The other machine thus learns of this one, even if this one ends.
  FleetState question = gossip_.StateFor(gossip_.catalog().stamp(), run::Now());
  lock.unlock();
  const auto answer = poller_.PollAll({rival.address()}, ExchangeOf(std::move(question)))[0].status;
  if (rounds_.is_stopping()) return;
  lock.lock();
  if (gossip_.SettleName(rival, answer.value_or(FleetState()))) {
    const FleetState state = gossip_.State(run::Now());
    lock.unlock();
    if (FindNamed(state.machines(), own.name())->start() > rival.start()) NoteChange();
    return;
  }
  lock.unlock();
  listener_.end(absl::FailedPreconditionError(
      rival.id() == own.id()
          ? Text("this machine at ", own.address(), " and the one at ", rival.address(),
                 " have copies of the folder of ", rival.name(),
                 ", and the other one keeps running: start this one with another --name and an "
                 "empty folder")
          : Text("the machine at ", rival.address(), " is already called ", rival.name(),
                 ": start this one with another --name and an empty folder")));
}

}  // namespace sextant::fleet
