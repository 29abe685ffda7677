// The rule by which a client that waits for an answer tells a slow statement from a lost node.
#pragma once

#include "absl/time/time.h"

namespace sextant::client {

// Channels count silence in ticks, so that a client that was stopped does not blame the node.
inline constexpr absl::Duration kSilenceTick = absl::Seconds(1);
inline constexpr int kSilentTicksUntilPing = 2, kSilentTicksUntilLost = 5;

}  // namespace sextant::client
