// Members of the second region change (--changed-regions): the parts of MirrorHost, Injector and
// SecondRegion that ask for changes during the day and bring them to an end in the evening.
#include <algorithm>

#include "tests/simulation/regions/second_region.h"

namespace sextant::simulation {

// --- the process

void MirrorHost::ReplaceSegment(PgId pg, const std::string& from, const std::string& to,
                                bool hold) {
  Do([this, pg, from, to, hold] {
    const std::shared_ptr<server::RegionCopy> open = changeable();
    if (open == nullptr) return;
    open->volume().members().ReplaceSegment(
        pg, from, to, hold, [=, this](const absl::Status& status) {
          if (Life::IsOver()) return;
          sim_.Tell("mirror ", number_, ", pg ", pg, ": replace ", from, " by ", to, ": ",
                    status.ToString());
          if (status.ok()) sim_.Count(Rare::kMirrorChangedMembers);
        });
  });
}

void MirrorHost::UndoReplacement(PgId pg, const std::string& from) {
  Do([this, pg, from] {
    const std::shared_ptr<server::RegionCopy> open = changeable();
    if (open != nullptr) (void)open->volume().members().UndoReplacement(pg, from);
  });
}

std::shared_ptr<server::RegionCopy> MirrorHost::changeable() const {
  if (!is_up() || running_->mirror == nullptr || sim_.loop.IsPaused(process_)) return nullptr;
  std::shared_ptr<server::RegionCopy> copy = running_->mirror->view().copy;
  return copy != nullptr && copy->volume().CheckOpen().ok() ? copy : nullptr;
}

// --- the day

// Either mirror is asked, also one that still copies pages or has been fenced without knowing it.
void Injector::ChangeMembersOfMirror() {
  MirrorHost* host = world_.mirrors[sim_.rng.Below(world_.mirrors.size())];
  const std::shared_ptr<server::RegionCopy> copy = host->changeable();
  if (copy == nullptr) return;
  const std::vector<volume::Membership> groups = copy->volume().status().memberships;
  const PgId pg(static_cast<uint32_t>(sim_.rng.Below(groups.size())));
  const volume::Membership& members = groups[pg.value()];
  if (!members.changes.empty() && sim_.rng.OneIn(2)) {
    const volume::MemberChange change = members.changes[sim_.rng.Below(members.changes.size())];
    return host->UndoReplacement(pg, members.members[change.from].node);
  }
  if (const std::optional<Wish> wish = DrawWish(pg, members)) {
    host->ReplaceSegment(pg, wish->from, wish->to, wish->hold);
  }
}

// --- the evening

// Held changes are released or undone. Lost members are left to the mirror, which must mend them.
void SecondRegion::ConcludeChanges() {
  if (!concludes_changes_) return;
  sim_.loop.After(absl::Milliseconds(50), kWorld, [this] { ConcludeChanges(); });
  MirrorHost* const host = mirrors_[0].get();
  const std::shared_ptr<server::RegionCopy> copy = host->changeable();
  if (copy == nullptr) return;
  const compute::WriterProgress progress = copy->volume().status().progress;
  for (PgId pg(0); pg.value() < progress.pgs.size(); pg = pg.Next()) {
    const compute::PgProgress& group = progress.pgs[pg.value()];
    for (const compute::ChangeProgress& change : group.changes) {
      if (!change.is_held) continue;
      const std::string& from = group.membership.members[change.from].node;
      if (sim_.rng.OneIn(2)) {
        host->UndoReplacement(pg, from);
      } else {
        host->ReplaceSegment(pg, from, group.membership.members[change.to].node, /*hold=*/false);
      }
    }
  }
}

bool SecondRegion::HasSixCopies(const compute::WriterVolume& volume) const {
  return std::ranges::all_of(volume.status().progress.pgs, [](const compute::PgProgress& group) {
    const auto streaming = std::ranges::count(group.members, compute::MemberState::kStreaming,
                                              &compute::MemberProgress::state);
    return group.is_in_effect && group.changes.empty() && streaming == quorum::kMembers;
  });
}

}  // namespace sextant::simulation
