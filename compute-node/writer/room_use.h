// What a mini-transaction does to the room that a volume takes on its segments' disks. Core.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/cord.h"

namespace sextant::compute {

// It frees pages, or writes some that are there, or makes the volume's contents longer. The copy of
// a branch also leaves so much room that no hold ends because of it.
enum class RoomUse { kFrees, kReuses, kGrows, kCopies };

inline constexpr char kHeldRoomPayload[] = "sextant/held-room";

// Whether work that was refused for want of room would fit if holds on the log ended.
inline bool IsRoomHeld(const absl::Status& refusal) {
  return refusal.GetPayload(kHeldRoomPayload).has_value();
}
inline absl::Status NoRoomError(absl::string_view message, bool is_held) {
  absl::Status refusal = absl::ResourceExhaustedError(message);
  if (is_held) refusal.SetPayload(kHeldRoomPayload, absl::Cord());
  return refusal;
}

}  // namespace sextant::compute
