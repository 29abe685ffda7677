// See gossip.h.
#include "agent/core/gossip.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "agent/core/access.h"
#include "agent/core/plan.h"
#include "agent/core/records.h"
#include "common/base/check.h"
#include "common/base/text.h"

namespace sextant::fleet {
namespace {

// A machine that the catalog does not record is forgotten after this much silence. Every exchange
// carries all reports, so those of machines that never joined must not accumulate.
constexpr absl::Duration kForgetAfter = absl::Minutes(5);
// Reports of a running machine reach all others within this time, also by way of a third.
constexpr absl::Duration kRelayTime = absl::Seconds(3);

// Replaces `report` by `next`. Returns whether they differ in more than the fields that change all
// the time, because only such a difference is worth an immediate exchange.
bool Overwrite(const MachineReport& next, MachineReport* report) {
  report->set_sequence(next.sequence());
  report->set_disk_free_bytes(next.disk_free_bytes());
  report->set_silence_ms(next.silence_ms());
  report->set_was_heard(next.was_heard());
  if (next.has_placement() && report->has_placement())
    *report->mutable_placement() = next.placement();
  for (int i = 0; i < std::min(next.servers_size(), report->servers_size()); ++i) {
    report->mutable_servers(i)->set_disk_free_bytes(next.servers(i).disk_free_bytes());
  }
  if (AreEqual(next, *report)) return false;
  *report = next;
  return true;
}

bool AreOfTwoClusters(const CatalogStamp& a, const CatalogStamp& b) {
  return a.cluster() != 0 && b.cluster() != 0 && a.cluster() != b.cluster();
}

}  // namespace

MachineGossip::MachineGossip(const FleetState& saved, Instant now) : catalog_(saved.catalog()) {
  for (MachineReport report : saved.machines()) {
    report.set_was_heard(false);
    machines_[report.name()] = {report, now};
  }
}

bool MachineGossip::Publish(MachineReport own, Instant now) {
  SEXTANT_CHECK(own_name_.empty() || own_name_ == own.name()) << own_name_ << ", " << own.name();
  Entry& entry = machines_[own.name()];
  const bool is_first = std::exchange(own_name_, own.name()).empty();
  const bool is_known = entry.report.id() == own.id();
  // A folder at another address may be a clone, so it must take its name again like a new one.
  if (is_first) has_moved_ = is_known && entry.report.address() != own.address();
  const uint64_t start = is_known && !(is_first && has_moved_) ? entry.report.start() : 0;
  own.set_has_moved(has_moved_);
  own.set_start(is_first && start > 0 ? start + 1 : start);
  own.set_sequence(entry.report.sequence() + 1);
  *own.mutable_stamp() = catalog_.stamp();
  own.set_was_heard(true);
  entry.heard_at = now;
  return Overwrite(own, &entry.report);
}

absl::StatusOr<bool> MachineGossip::Merge(const FleetState& heard, Instant now) {
  bool has_changed = heard.has_catalog() && MergeCatalog(heard.catalog());
  if (AreOfTwoClusters(heard.stamp(), catalog_.stamp())) {
    // A plan may still turn out to be defeated, so its holder gets an answer.
    if (IsPlan(heard.stamp()) || IsPlan(catalog_.stamp())) return false;
    return absl::FailedPreconditionError(
        Text("the clusters differ: one side belongs to ",
             FormatVolumeId(VolumeId(heard.stamp().cluster())), ", the other to ",
             FormatVolumeId(VolumeId(catalog_.stamp().cluster()))));
  }
  for (const MachineReport& report : heard.machines()) {
    if (!Belongs(report)) continue;
    if (heard.sender() == own_name_ && IsOfClone(report)) clone_ = {report, now};
    has_changed |= report.name() == own_name_ ? MergeOwnReport(report) : MergeReport(report, now);
  }
  has_changed |= std::erase_if(machines_, [&](const auto& each) {
                   return IsForgotten(each.first, now - each.second.heard_at);
                 }) > 0;
  const bool is_from_other_agent = !heard.sender().empty() && heard.sender() != own_name_;
  if (!own_name_.empty() && is_from_other_agent && !rival_.has_value() &&
      OwnReport().start() == 0) {
    TakeName();
    has_changed = true;
  }
  return has_changed;
}

bool MachineGossip::Ignores(const CatalogStamp& caller) const {
  return catalog_.stamp().cluster() == 0 && !SettledClusterIdOf(caller).empty();
}

MachineReport& MachineGossip::OwnReport() {
  const auto own = machines_.find(own_name_);
  SEXTANT_CHECK(!own_name_.empty() && own != machines_.end()) << "no report was published";
  return own->second.report;
}

bool MachineGossip::MergeCatalog(const Catalog& heard) {
  // An agent takes a plan only by Offer. A command learns plans here, because it may finish them.
  if (IsPlan(heard.stamp()) && !own_name_.empty()) return false;
  const bool is_taken = AreOfTwoClusters(heard.stamp(), catalog_.stamp())
                            ? IsPlanDefeated(catalog_, heard)
                            : IsNewer(heard.stamp(), catalog_.stamp());
  if (is_taken) SetCatalog(heard);
  return is_taken;
}

void MachineGossip::Offer(const Catalog& plan) {
  if (AreOfTwoClusters(plan.stamp(), catalog_.stamp())) return;
  if (plan.stamp().generation() > catalog_.stamp().generation()) SetCatalog(plan);
}

void MachineGossip::SetCatalog(const Catalog& catalog) {
  const bool is_joining = catalog_.stamp().cluster() != catalog.stamp().cluster();
  catalog_ = catalog;
  std::erase_if(machines_, [this](const auto& each) {
    return each.first != own_name_ && !Belongs(each.second.report);
  });
  if (own_name_.empty()) return;
  MachineReport& own = OwnReport();
  *own.mutable_stamp() = catalog_.stamp();
  own.set_sequence(own.sequence() + 1);
  // The machine must take its name again. It may have got the name from an agent that did not know
  // the cluster either.
  if (is_joining && !IsRecorded(own)) own.set_start(0);
}

bool MachineGossip::IsRecorded(const MachineReport& machine) const {
  const MachineRecord* const record = FindMachine(catalog_, machine.name());
  return record != nullptr && record->id() == machine.id();
}

bool MachineGossip::IsForgotten(const std::string& name, absl::Duration silence) const {
  return silence >= kForgetAfter && name != own_name_ && catalog_.stamp().version() > 0 &&
         FindMachine(catalog_, name) == nullptr;
}

bool MachineGossip::IsLater(const MachineReport& report, const MachineReport& than) const {
  if (report.id() == than.id()) {
    return std::pair(report.start(), report.sequence()) > std::pair(than.start(), than.sequence());
  }
  // A folder displaces another one only after it has heard from the cluster.
  const auto order = [this](const MachineReport& of) {
    const bool has_joined = catalog_.stamp().version() > 0 && of.stamp().cluster() != 0;
    return std::tuple(of.start() > 0, has_joined, of.start(), of.id());
  };
  return report.start() > 0 && order(report) > order(than);
}

bool MachineGossip::Belongs(const MachineReport& machine) const {
  // A machine with a recorded name and another zone must end, so it does not displace the recorded
  // machine.
  const MachineRecord* const record = FindMachine(catalog_, machine.name());
  if (record != nullptr && record->zone() != machine.zone()) return false;
  return !machine.name().empty() && !AreOfTwoClusters(machine.stamp(), catalog_.stamp()) &&
         !IsRemoved(catalog_, machine);
}

bool MachineGossip::MergeReport(const MachineReport& heard, Instant now) {
  SEXTANT_CHECK(heard.name() != own_name_) << "a peer would overwrite the report of " << own_name_;
  const absl::Duration silence = absl::Milliseconds(heard.silence_ms());
  if (IsForgotten(heard.name(), silence)) return false;
  const Instant heard_at = now + -silence;
  const auto [known, is_new] = machines_.try_emplace(heard.name());
  Entry& entry = known->second;
  const bool is_same = heard.id() == entry.report.id() && !IsLater(entry.report, heard);
  const bool tells_when = heard.was_heard() && !entry.report.was_heard();
  if (is_new || IsLater(heard, entry.report) || (is_same && tells_when)) {
    entry.heard_at = heard_at;
    return Overwrite(heard, &entry.report);
  }
  // A message's time on the way is not counted as silence, so the earlier time is the truer one.
  if (is_same && heard.was_heard() == entry.report.was_heard()) {
    entry.heard_at = std::min(entry.heard_at, heard_at);
  }
  return false;
}

bool MachineGossip::MergeOwnReport(const MachineReport& heard) {
  MachineReport& own = OwnReport();
  if (heard.id() != own.id() || heard.address() != own.address()) {
    const bool is_rival = own.start() == 0 || IsLater(heard, own);
    if (is_rival && !(rival_.has_value() && IsLater(*rival_, heard))) rival_ = heard;
    return false;
  }
  if (own.start() == 0 || !IsLater(heard, own)) return false;
  own.set_start(heard.start() + 1);  // The agent's previous start did not reach its disk.
  return true;
}

bool MachineGossip::SettleName(const MachineReport& rival, const FleetState& answer) {
  const MachineReport* const there = FindNamed(answer.machines(), answer.sender());
  const MachineReport& own = OwnReport();
  const bool is_same_folder = rival.id() == own.id();
  // The old address may still lead to this machine.
  if (there != nullptr && there->id() == rival.id() && (!is_same_folder || IsOfClone(*there))) {
    // Both decide by the newer catalog, so that only one of them gives way.
    if (answer.has_catalog()) MergeCatalog(answer.catalog());
    const auto claim = [&](const MachineReport& of) {
      const bool has_stayed = is_same_folder && of.start() > 0 && !of.has_moved();
      return std::tuple(IsRecorded(of), has_stayed, of.start(), of.id(), of.address());
    };
    if (claim(*there) > claim(own)) return false;
  } else if (is_same_folder && has_moved_ && there == nullptr && rival.was_heard() &&
             absl::Milliseconds(rival.silence_ms()) < kRelayTime) {
    rival_.reset();  // Others still hear the original, so the next exchange decides again.
    return true;
  }
  TakeName();
  return true;
}

bool MachineGossip::IsOfClone(const MachineReport& report) const {
  if (own_name_.empty() || report.name() != own_name_) return false;
  const MachineReport& own = machines_.at(own_name_).report;
  return report.id() == own.id() && report.address() != own.address();
}

std::string MachineGossip::CloneAddress(Instant now) const {
  return clone_ && now - clone_->heard_at < kForgetAfter ? clone_->report.address() : "";
}

void MachineGossip::TakeName() {
  MachineReport& own = machines_.at(own_name_).report;
  own.set_start(std::max(own.start(), rival_.has_value() ? rival_->start() : 0) + 1);
  rival_.reset();
}

FleetState MachineGossip::StateFor(const CatalogStamp& known, Instant now) const {
  FleetState state;
  *state.mutable_stamp() = catalog_.stamp();
  if (IsNewer(catalog_.stamp(), known) || AreOfTwoClusters(catalog_.stamp(), known)) {
    *state.mutable_catalog() = catalog_;
  }
  state.set_sender(own_name_);
  for (const auto& [name, entry] : machines_) {
    MachineReport& report = *state.add_machines() = entry.report;
    const absl::Duration silence = name == own_name_ ? absl::ZeroDuration() : now - entry.heard_at;
    report.set_silence_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(silence)));
  }
  return state;
}

FleetState MachineGossip::State(Instant now) const { return StateFor(CatalogStamp(), now); }

std::vector<MachineReport> MachineGossip::ChoosePeers(size_t count, Prng* prng) const {
  std::vector<const MachineReport*> others;
  for (const auto& [name, entry] : machines_) {
    if (name != own_name_) others.push_back(&entry.report);
  }
  std::vector<MachineReport> peers;
  while (!others.empty() && peers.size() < count) {
    std::swap(others[prng->Below(others.size())], others.back());
    peers.push_back(*others.back());
    others.pop_back();
  }
  return peers;
}

}  // namespace sextant::fleet
