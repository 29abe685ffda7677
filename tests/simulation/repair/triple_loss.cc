// See triple_loss.h.
#include "tests/simulation/repair/triple_loss.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/repair/export_check.h"

namespace sextant::simulation {
namespace {

bool IsStalledAt(ComputeHost* host, PgId pg, const std::string& node) {
  if (!host->is_open() || pg.value() >= host->writer()->memberships().size()) return false;
  const compute::PgProgress group = host->writer()->GroupProgress(pg);
  const std::optional<quorum::Slot> slot = group.membership.SlotOf(node);
  return slot && group.members[*slot].state == compute::MemberState::kStalled;
}

}  // namespace

// A node whose write fails starts again by itself after 50 ms, which a lost node must not do.
TripleLoss::TripleLoss(World world)
    : world_(std::move(world)),
      facts_(world_.checks->facts()),
      sim_(facts_.sim),
      quiet_disks_at_(sim_.loop.now() + absl::Milliseconds(100)) {
  for (const auto& node : *world_.nodes) {
    node->disk().plan = world_.plan->disk;
    node->disk().plan.EndFaults();
  }
}

// --- the loss

std::vector<NodeNo> TripleLoss::DrawVictims() {
  std::vector<NodeNo> nodes(world_.nodes->size());
  for (size_t i = 0; i < nodes.size(); ++i) nodes[i] = static_cast<NodeNo>(i);
  for (size_t i = nodes.size() - 1; i > 0; --i) std::swap(nodes[i], nodes[sim_.rng.Below(i + 1)]);
  nodes.resize(quorum::kMembers - quorum::kReadQuorum);
  return nodes;
}

bool TripleLoss::LeavesThreeCopies(const std::vector<NodeNo>& victims) const {
  const DurableIndex& index = facts_.index;
  bool stops_writes = false;
  for (PgId pg(0); index.HasMembers(pg); pg = pg.Next()) {
    for (const volume::Membership* members : {&index.InEffect(pg), &index.Newest(pg)}) {
      quorum::SlotSet present, whole;
      for (const quorum::Slot slot : members->ActiveSlots()) {
        const NodeNo node = index.nodes.at(members->members[slot].node);
        const DurableIndex::Copy* copy = index.CopyOf(pg, *members, slot);
        if (copy == nullptr || copy->is_wiped || std::ranges::count(victims, node) > 0) continue;
        present.Insert(slot);
        // A writer that has not noticed the loss begins to replace it, and the new set has two.
        const auto replaces_it = [&](ComputeHost* host) {
          return world_.plan->compute.replace_after > absl::ZeroDuration() &&
                 IsStalledAt(host, pg, members->members[slot].node);
        };
        if (std::ranges::any_of(world_.computes, replaces_it)) continue;
        const bool is_in_doubt = (*world_.nodes)[node]->IsInDoubt();
        if (!world_.injector->IsInjured(node, pg) && !is_in_doubt) whole.Insert(slot);
      }
      if (!HasOfEverySet(*members, whole, quorum::kReadQuorum)) return false;
      stops_writes |= index.IsPartOfVolume(pg) && present.size() < quorum::kWriteQuorum;
    }
  }
  return stops_writes;
}

bool TripleLoss::Strike() {
  if (sim_.loop.now() < quiet_disks_at_) return false;
  const std::vector<NodeNo> victims = DrawVictims();
  if (!LeavesThreeCopies(victims)) return false;
  world_.injector->Stop();
  world_.injector->ForbidTears();
  facts_.has_repair = true;
  struck_at_ = sim_.loop.now();
  disturb_one_in_ = sim_.rng.OneIn(5) ? 0 : 4u << sim_.rng.Below(5);
  for (const auto& [key, copy] : facts_.index.copies()) {
    epoch_before_ = std::max(epoch_before_, copy.sealed);
  }
  for (const auto& node : *world_.nodes) {
    if (!node->is_up()) node->Start();
  }
  const uint64_t wiped_in_three = sim_.rng.Below(4);
  for (const NodeNo number : victims) {
    StorageHost* node = (*world_.nodes)[number].get();
    const bool is_wiped = sim_.rng.Below(3) < wiped_in_three;
    sim_.Tell(node->member().node, is_wiped ? " is lost with its disk" : " is lost for a while");
    node->Kill(/*power_lost=*/true);
    if (is_wiped) node->disk().LoseAll();
    const absl::Duration most = absl::Milliseconds(250 << sim_.rng.Below(5));
    victims_.push_back({node, is_wiped, sim_.Between(absl::ZeroDuration(), most)});
    lost_.insert(node->member().node);
  }
  return true;
}

bool TripleLoss::IsOldWriter(const ComputeHost& host) const {
  return host.is_open() && host.epoch() <= epoch_before_;
}

void TripleLoss::ReturnVictims() {
  const bool has_old_writer =
      std::ranges::any_of(world_.computes, [this](auto* host) { return IsOldWriter(*host); });
  for (const Victim& victim : victims_) {
    if (victim.node->is_up() || sim_.loop.now() < struck_at_ + victim.away_for) continue;
    const auto back = std::ranges::count_if(
        victims_, [](const Victim& other) { return other.node->is_up() && !other.is_wiped; });
    if (has_old_writer && !victim.is_wiped && back + 1 == quorum::kReadQuorum) continue;
    sim_.Tell(victim.node->member().node, " returns");
    if (!victim.is_wiped) sim_.Count(Rare::kLostNodeReturned);
    victim.node->Start();
  }
}

// --- the operator

// True when it is over. The lost nodes stay away meanwhile, so no writer opens.
bool TripleLoss::Export() {
  if (is_exported_) return *is_exported_;
  is_exported_ = std::make_shared<bool>(sim_.rng.OneIn(2));
  if (*is_exported_) return true;
  const auto up = std::ranges::find_if(world_.computes, &ComputeHost::is_up);
  ComputeHost* host = up != world_.computes.end() ? *up : world_.computes.front();
  if (!host->is_up()) host->Start();
  host->Do([world = world_, host, is_exported = is_exported_] {
    CheckExport(world.checks, world.network, host->process(), *world.nodes,
                world.plan->compute.call_timeout);
    *is_exported = true;
  });
  return false;
}

ComputeHost* TripleLoss::NewWriter() const {
  ComputeHost* newest = nullptr;
  for (ComputeHost* host : world_.computes) {
    if (!host->is_open() || IsOldWriter(*host)) continue;
    if (newest == nullptr || host->epoch() > newest->epoch()) newest = host;
  }
  return newest;
}

compute::NodeAnswers TripleLoss::Answers() const {
  compute::NodeAnswers answers;
  for (const auto& node : *world_.nodes) {
    const volume::Member& member = node->member();
    if (node->is_up()) answers[member.node] = {member.node, member.zone, node->Statuses()};
  }
  return answers;
}

// The operator also declares the members that had lost their segments earlier.
void TripleLoss::StartRepair(ComputeHost* host) {
  if (host->is_up()) host->Kill();
  if (const auto survey = compute::SurveyVolume(Answers()); survey.ok()) {
    for (const std::string& node : compute::NodesToDeclare(*survey, {})) {
      if ((*world_.nodes)[facts_.index.nodes.at(node)]->is_up()) lost_.insert(node);
    }
  }
  sim_.Tell("a repair begins without ", compute::JoinNames(lost_));
  host->StartRepair({lost_, world_.plan->storage.read_lease, sim_.rng.OneIn(3)});
  repairer_ = host;
}

void TripleLoss::KeepRepairing() {
  if (NewWriter() != nullptr || (repairer_ && repairer_->is_up() && !repairer_->is_over())) return;
  StartRepair(world_.computes[sim_.rng.Below(world_.computes.size())]);
}

void TripleLoss::Disturb() {
  ComputeHost* host = world_.computes[sim_.rng.Below(world_.computes.size())];
  StorageHost& node = *(*world_.nodes)[sim_.rng.Below(world_.nodes->size())];
  switch (sim_.rng.Below(5)) {
    case 0: {  // the repair dies, at once or in one of its last phases
      if (!repairer_->is_up() || repairer_->is_open()) return;
      sim_.Count(Rare::kRepairInterrupted);
      if (sim_.rng.OneIn(2)) return repairer_->Kill();
      const auto phase = sim_.rng.OneIn(2) ? compute::Recovery::Phase::kWriteBack
                                           : compute::Recovery::Phase::kTruncate;
      return repairer_->KillIn(phase, 1 << sim_.rng.Below(5));
    }
    case 1:  // a second repair
      return StartRepair(host);
    case 2:  // an ordinary recovery, which knows of no declaration
      if (host == repairer_ || IsOldWriter(*host)) return;
      if (host->is_up()) host->Kill();
      return host->Start();
    case 3:
      if (!node.is_up()) return;
      node.Kill(/*power_lost=*/true);
      return node.Start();
    default:
      if (!host->is_up()) return;
      return sim_.loop.Pause(host->process(),
                             sim_.Between(absl::ZeroDuration(), world_.plan->faults.pause_high));
  }
}

// As VolumeRepair::Step does it. True: every group has six copies.
bool TripleLoss::ReplaceLostMembers(ComputeHost* writer) {
  constexpr size_t kGroupsAtOnce = 2;
  if (sim_.loop.now() < next_replacement_at_ || sim_.loop.IsPaused(writer->process())) return false;
  next_replacement_at_ = sim_.loop.now() + absl::Milliseconds(20);
  const compute::NodeAnswers answers = Answers();
  const absl::StatusOr<compute::Survey> survey = compute::SurveyVolume(answers);
  if (!survey.ok()) return false;
  lost_.merge(compute::NodesToDeclare(*survey, {}));
  if (!survey->HasWriteQuorum()) {
    StartRepair(writer);
    return false;
  }
  for (const auto& step : compute::NextReplacements(*survey, answers, lost_, kGroupsAtOnce)) {
    if (step.to.empty()) {
      (void)writer->UndoReplacement(step.pg, step.from);
    } else {
      writer->ReplaceSegment(step.pg, step.from, step.to, /*hold=*/false, [](const auto&) {});
    }
  }
  return std::ranges::all_of(survey->groups, [](const compute::GroupCopies& group) {
    return group.membership.changes.empty() && group.present.size() == quorum::kMembers;
  });
}

bool TripleLoss::Struggle() {
  if (!Export()) return false;
  ReturnVictims();
  KeepRepairing();
  if (repairer_ != nullptr && sim_.Happens(disturb_one_in_)) Disturb();
  if (ComputeHost* writer = NewWriter()) ReplaceLostMembers(writer);
  return false;
}

bool TripleLoss::Finish() {
  if (!Export()) return false;
  ReturnVictims();
  ComputeHost* writer = NewWriter();
  for (ComputeHost* host : world_.computes) {
    const bool competes = host != repairer_ && host->is_up() && !host->is_open();
    if (competes) host->Kill();
  }
  KeepRepairing();
  return writer != nullptr && ReplaceLostMembers(writer);
}

void TripleLoss::End() {
  for (ComputeHost* host : world_.computes) {
    if (IsOldWriter(*host)) host->Kill();
  }
}

}  // namespace sextant::simulation
