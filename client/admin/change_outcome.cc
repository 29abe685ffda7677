// See change_outcome.h.
#include "client/admin/change_outcome.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {
namespace {

const v1::MemberProgress* MemberOn(const v1::PgProgress& pg, const std::string& node) {
  const auto found = std::ranges::find(pg.members(), node, &v1::MemberProgress::node);
  return found == pg.members().end() ? nullptr : &*found;
}

// Whether the member that was to be replaced is still one.
bool Stays(const v1::MemberProgress* member, bool is_by_itself, std::optional<uint32_t> slot) {
  if (member == nullptr) return false;
  if (slot && member->has_slot()) return member->slot() == *slot;
  // Without slots, a node has replaced itself only if it has a segment now.
  return !is_by_itself || (rpc::StateOf(*member) != MemberState::kStreaming &&
                           rpc::StateOf(*member) != MemberState::kBehind);
}

}  // namespace

std::optional<uint32_t> SlotToReplace(const v1::PgProgress& pg, const std::string& node) {
  for (const v1::ChangeProgress& change : pg.changes()) {
    if (change.from() == node && change.has_from_slot()) return change.from_slot();
  }
  const v1::MemberProgress* member = MemberOn(pg, node);
  if (member == nullptr || !member->has_slot()) return std::nullopt;
  return member->slot();
}

absl::Status CheckOutcome(const v1::PgProgress& pg, const SegmentReplacement& wish, bool is_undo,
                          std::optional<uint32_t> slot) {
  const bool is_by_itself = !is_undo && wish.to == wish.from;
  const v1::MemberProgress* member = MemberOn(pg, wish.from);
  if (Stays(member, is_by_itself, slot)) {
    if (is_undo) return absl::OkStatus();
    return absl::FailedPreconditionError(Text("pg ", wish.pg, ": the change was undone and ",
                                              wish.from, " stays (it is ", member->state(),
                                              "); see `sextant segment status`, and retry"));
  }
  if (!is_undo && MemberOn(pg, wish.to) != nullptr) return absl::OkStatus();
  return absl::FailedPreconditionError(Text(
      "pg ", wish.pg, ": ", wish.from, " was replaced meanwhile; see `sextant segment status`"));
}

}  // namespace sextant::admin
