// Roles, phases and member states, and the names that they have on the wire and in JSON. Core.
//
// A name that this release does not know parses as nullopt, which equals no enumerator.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace sextant {

enum class RoleKind { kWriter, kReader, kMirror, kBinlogSource, kBinlogReplica };

enum class NodePhase {
  kWaiting,  // for storage nodes, or for another region
  kCreating,
  kRecovering,
  kOpen,
  kFenced,
  kFailed,
  kCopying,  // a mirror that does not serve yet
  kSeeding,  // a binlog replica that loads a snapshot
  kFollowing,
  kCutOff,  // a follower that has lost its writer or source
  kChangingRole,
  kReplaced,  // by another region, or by another binlog source
  kBlocked,   // a writer or mirror that has opened its volume, and cannot commit now
};

// A member of a protection group, as its writer sees it.
enum class MemberState {
  kDown,          // no stream
  kRaisingEpoch,  // has not answered for this epoch yet
  kStreaming,
  kBehind,   // streaming, but lags, or lacks records that the writer no longer keeps
  kDamaged,  // holds less than it once acknowledged, or is not the segment it was: not counted
  kNoSpace,  // refuses for want of disk; tried again
  kLost,     // its node answers and does not have the segment
  kStalled,  // its node is there, and has left a batch, a claim or a probe unanswered for too long
  kCopied,   // in a copied data directory, and not counted yet
  kAhead,    // knows of durable commits that the volume lacks
};

namespace internal {

// In the order of the enumerators.
inline constexpr const char* kRoleKindNames[] = {"writer", "reader", "mirror", "binlog-source",
                                                 "binlog-replica"};
inline constexpr const char* kNodePhaseNames[] = {
    "waiting", "creating",  "recovering", "open",          "fenced",   "failed", "copying",
    "seeding", "following", "cut-off",    "changing-role", "replaced", "blocked"};
inline constexpr const char* kMemberStateNames[] = {
    "down",     "raising-epoch", "streaming", "behind", "damaged",
    "no-space", "lost",          "stalled",   "copied", "ahead"};

template <typename Enum, size_t kCount>
constexpr std::optional<Enum> EnumNamed(const char* const (&names)[kCount], std::string_view name) {
  for (size_t i = 0; i < kCount; ++i) {
    if (name == names[i]) return static_cast<Enum>(i);
  }
  return std::nullopt;
}

}  // namespace internal

constexpr const char* NameOf(RoleKind role) {
  return internal::kRoleKindNames[static_cast<int>(role)];
}
constexpr const char* NameOf(NodePhase phase) {
  return internal::kNodePhaseNames[static_cast<int>(phase)];
}
constexpr const char* NameOf(MemberState state) {
  return internal::kMemberStateNames[static_cast<int>(state)];
}

constexpr std::optional<RoleKind> ParseRole(std::string_view name) {
  return internal::EnumNamed<RoleKind>(internal::kRoleKindNames, name);
}
constexpr std::optional<NodePhase> ParsePhase(std::string_view name) {
  return internal::EnumNamed<NodePhase>(internal::kNodePhaseNames, name);
}
constexpr std::optional<MemberState> ParseMemberState(std::string_view name) {
  return internal::EnumNamed<MemberState>(internal::kMemberStateNames, name);
}

constexpr bool IsBinlogRole(std::optional<RoleKind> role) {
  return role == RoleKind::kBinlogSource || role == RoleKind::kBinlogReplica;
}
// A reader or a binlog replica.
constexpr bool IsFollowerRole(std::optional<RoleKind> role) {
  return role == RoleKind::kReader || role == RoleKind::kBinlogReplica;
}
// A writer or a mirror: the node that appends to its region's volume.
constexpr bool IsVolumeOwnerRole(std::optional<RoleKind> role) {
  return role == RoleKind::kWriter || role == RoleKind::kMirror;
}

}  // namespace sextant
