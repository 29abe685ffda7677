// See copied_members.h.
#include "common/recovery/copied_members.h"

namespace sextant::compute {

bool WasCopiedWhole(const quorum::QuorumSets& sets, const GroupAnswers& answers) {
  const quorum::SlotSet all = sets.AllSlots();
  if (sets.IsWriteQuorum(quorum::SlotSet::FromBits(all.bits() & ~answers.copies.bits()))) {
    return false;
  }
  const quorum::SlotSet others = answers.originals.size() > 0 ? answers.originals : answers.failed;
  return (all.bits() & ~(answers.copies.bits() | others.bits())) == 0;
}

bool CopiedMembers::Heard(MemberAddress member, const protocol::SegmentStatus& status) {
  if (!Counts(member, status)) {
    members_[member] = {status};
    return false;
  }
  if (TrustedGeneration(member) == 0) members_.erase(member);
  return true;
}

bool CopiedMembers::Counts(MemberAddress member, const protocol::SegmentStatus& status) const {
  const uint64_t trusted = TrustedGeneration(member);
  return trusted == 0 ? known_->Counts(status) : trusted == protocol::OwnCopyOf(status).generation;
}

std::vector<std::pair<MemberAddress, protocol::SegmentStatus>> CopiedMembers::Trust(PgId pg) {
  std::vector<std::pair<MemberAddress, protocol::SegmentStatus>> trusted;
  for (auto it = members_.lower_bound({pg}); it != members_.lower_bound({pg.Next()}); ++it) {
    Copy& copy = it->second;
    // A displaced original answers as a copy once a claim has told it.
    if (!copy.status.is_copy || std::exchange(copy.is_trusted, true)) continue;
    known_->Add(protocol::OwnCopyOf(copy.status));
    trusted.emplace_back(it->first, copy.status);
  }
  return trusted;
}

quorum::SlotSet CopiedMembers::Of(PgId pg) const {
  quorum::SlotSet slots;
  for (auto it = members_.lower_bound({pg}); it != members_.lower_bound({pg.Next()}); ++it) {
    slots.Insert(it->first.slot);
  }
  return slots;
}

uint64_t CopiedMembers::TrustedGeneration(MemberAddress member) const {
  const auto found = members_.find(member);
  const bool is_trusted = found != members_.end() && found->second.is_trusted;
  return is_trusted ? protocol::OwnCopyOf(found->second.status).generation : 0;
}

std::vector<MemberAddress> CopiedMembers::Untrusted() const {
  std::vector<MemberAddress> untrusted;
  for (const auto& [member, copy] : members_) {
    if (!copy.is_trusted) untrusted.push_back(member);
  }
  return untrusted;
}

}  // namespace sextant::compute
