// The limit of lag, for members, readers and waiting commits. Core.
#pragma once

#include "absl/time/time.h"

namespace sextant::protocol {

// Whatever is further behind does not count as healthy, although it makes progress.
inline constexpr absl::Duration kMaxLag = absl::Seconds(5);

}  // namespace sextant::protocol
