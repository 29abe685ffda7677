// See change_outcome.h.
#include "client/admin/change_outcome.h"

#include <algorithm>

#include "common/base/text.h"

namespace sextant::admin {
namespace {

const v1::MemberProgress* MemberOn(const v1::PgProgress& pg, const std::string& node) {
  const auto found = std::ranges::find(pg.members(), node, &v1::MemberProgress::node);
  return found == pg.members().end() ? nullptr : &*found;
}

}  // namespace

std::optional<uint32_t> SlotToReplace(const v1::PgProgress& pg, const std::string& node) {
  for (const v1::ChangeProgress& change : pg.changes()) {
    if (change.from() == node) return change.from_slot();
  }
  const v1::MemberProgress* member = MemberOn(pg, node);
  if (member == nullptr) return std::nullopt;
  return member->slot();
}

absl::Status CheckOutcome(const v1::PgProgress& pg, const SegmentReplacement& wish, bool is_undo,
                          std::optional<uint32_t> slot) {
  const v1::MemberProgress* member = MemberOn(pg, wish.from);
  if (member != nullptr && member->slot() == slot.value_or(member->slot())) {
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
