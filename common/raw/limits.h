// The limits of record logs, which nodes and clients both check. Core.
#pragma once

#include <cstddef>
#include <string_view>

#include "absl/status/status.h"

namespace sextant::raw {

inline constexpr size_t kMaxRecordBytes = 1 << 20;
inline constexpr size_t kMaxNameBytes = 100;  // of a log or a cursor
inline constexpr size_t kMaxCursors = 1000;   // of one log

// INVALID_ARGUMENT, with the rule. `kind` is "log" or "cursor".
absl::Status CheckName(std::string_view kind, std::string_view name);
// INVALID_ARGUMENT, with the limit.
absl::Status CheckRecordSize(size_t bytes);

}  // namespace sextant::raw
