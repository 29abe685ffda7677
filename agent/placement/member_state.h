// What the state in which a writer sees a member means for placement. Core.
#pragma once

#include <optional>

#include "agent/placement/fleet.h"
#include "common/protocol/node_state.h"

namespace sextant::placement {

// A state that this release does not know counts as missing.
inline void NoteMemberState(NodeId node, std::optional<MemberState> state, Members* members) {
  if (state == MemberState::kStreaming || state == MemberState::kNoSpace) return;
  const bool answers = state == MemberState::kBehind || state == MemberState::kRaisingEpoch ||
                       state == MemberState::kCopied;
  (answers ? members->lagging : members->missing).push_back(node);
  if (state == MemberState::kLost) members->lost.push_back(node);
}

}  // namespace sextant::placement
