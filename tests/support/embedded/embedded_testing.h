// What tests on an embedded cluster share.
#pragma once

#include "absl/time/time.h"

namespace sextant::embedded {

// Far above what anything takes: who waits longer waits for ever.
inline constexpr absl::Duration kLong = absl::Seconds(60);

}  // namespace sextant::embedded
