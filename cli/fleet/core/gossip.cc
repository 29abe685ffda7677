// See gossip.h.
#include "cli/fleet/core/gossip.h"

#include <algorithm>
#include <utility>

#include "cli/fleet/core/plan.h"
#include "cli/fleet/core/records.h"
#include "common/base/text.h"

namespace sextant::fleet {
namespace {

// Without what changes all the time.
MachineReport Essence(MachineReport report) {
  report.clear_sequence();
  report.clear_disk_free_bytes();
  report.clear_silence_ms();
  report.clear_was_heard();
  return report;
}

bool IsLater(const MachineReport& report, const MachineReport& than) {
  if (report.start() != than.start()) return report.start() > than.start();
  // A folder that has heard of nobody displaces no other.
  if (report.id() != than.id()) return report.start() > 0 && report.id() > than.id();
  return report.sequence() > than.sequence();
}

bool AreOfTwoClusters(const CatalogStamp& a, const CatalogStamp& b) {
  return a.cluster() != 0 && b.cluster() != 0 && a.cluster() != b.cluster();
}

}  // namespace

Gossip::Gossip(const FleetState& saved, Instant now) : catalog_(saved.catalog()) {
  for (MachineReport report : saved.machines()) {
    report.set_was_heard(false);
    machines_[report.name()] = {report, now};
  }
}

bool Gossip::Publish(MachineReport own, Instant now) {
  Entry& entry = machines_[own.name()];
  const bool is_first = std::exchange(own_name_, own.name()).empty();
  const uint64_t start = entry.report.id() == own.id() ? entry.report.start() : 0;
  own.set_start(is_first && start > 0 ? start + 1 : start);
  own.set_sequence(entry.report.sequence() + 1);
  *own.mutable_stamp() = catalog_.stamp();
  own.set_was_heard(true);
  const bool has_changed = !AreEqual(Essence(own), Essence(entry.report));
  entry = {std::move(own), now};
  return has_changed;
}

absl::StatusOr<bool> Gossip::Merge(const FleetState& heard, Instant now) {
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
    if (report.name() == own_name_) {
      MergeOwnReport(report);
    } else {
      has_changed |= MergeReport(report, now);
    }
  }
  const bool is_from_other_agent = !heard.sender().empty() && heard.sender() != own_name_;
  if (!own_name_.empty() && is_from_other_agent && !rival_.has_value() &&
      machines_.at(own_name_).report.start() == 0) {
    TakeName();
    has_changed = true;
  }
  return has_changed;
}

bool Gossip::MergeCatalog(const Catalog& heard) {
  // A plan comes only by an offer, except to a command, which may have to finish it.
  if (IsPlan(heard.stamp()) && !own_name_.empty()) return false;
  const bool is_taken = AreOfTwoClusters(heard.stamp(), catalog_.stamp())
                            ? IsPlanDefeated(catalog_, heard)
                            : IsNewer(heard.stamp(), catalog_.stamp());
  if (is_taken) SetCatalog(heard);
  return is_taken;
}

void Gossip::Offer(const Catalog& plan) {
  if (AreOfTwoClusters(plan.stamp(), catalog_.stamp())) return;
  if (plan.stamp().generation() > catalog_.stamp().generation()) SetCatalog(plan);
}

void Gossip::SetCatalog(const Catalog& catalog) {
  catalog_ = catalog;
  std::erase_if(machines_, [this](const auto& each) {
    return each.first != own_name_ && !Belongs(each.second.report);
  });
  if (own_name_.empty()) return;
  MachineReport& own = machines_[own_name_].report;
  *own.mutable_stamp() = catalog_.stamp();
  own.set_sequence(own.sequence() + 1);
}

bool Gossip::Belongs(const MachineReport& machine) const {
  return !machine.name().empty() && !AreOfTwoClusters(machine.stamp(), catalog_.stamp()) &&
         !IsRemoved(catalog_, machine);
}

bool Gossip::MergeReport(const MachineReport& heard, Instant now) {
  const Entry fresh{heard, now + -absl::Milliseconds(heard.silence_ms())};
  const auto [known, is_new] = machines_.try_emplace(heard.name(), fresh);
  if (is_new) return true;
  Entry& entry = known->second;
  if (!IsLater(heard, entry.report)) {
    const bool tells_when = heard.was_heard() && !entry.report.was_heard();
    if (tells_when && !IsLater(entry.report, heard) && heard.id() == entry.report.id())
      entry = fresh;
    return false;
  }
  const bool has_changed = !AreEqual(Essence(heard), Essence(entry.report));
  entry = fresh;
  return has_changed;
}

void Gossip::MergeOwnReport(const MachineReport& heard) {
  MachineReport& own = machines_[own_name_].report;
  if (heard.id() != own.id()) {
    if (IsLater(heard, own) || own.start() == 0) rival_ = heard;
  } else if (IsLater(heard, own)) {
    own.set_start(heard.start() + 1);  // the last start was not saved
  }
}

void Gossip::TakeName() {
  MachineReport& own = machines_.at(own_name_).report;
  own.set_start(std::max(own.start(), rival_.has_value() ? rival_->start() : 0) + 1);
  rival_.reset();
}

FleetState Gossip::StateFor(const CatalogStamp& known, Instant now) const {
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

FleetState Gossip::State(Instant now) const { return StateFor(CatalogStamp(), now); }

std::vector<MachineReport> Gossip::ChoosePeers(size_t count, Prng* prng) const {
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
