// The time stamp of a commit, carried in the payload of its last record. Core.
//
// A stamp is a number. It is written as extra ranges that set bytes to the value they have anyway,
// and as extra boundaries within ranges. A stamped payload is therefore an ordinary delta, which
// every release applies with the same result. DiffPages leaves more than 8 bytes between two
// ranges, so a smaller gap identifies a stamp. docs/design/formats.md, "Commit time", has the
// layout, and compute-node/redo/commit_clock.h the meaning of the number.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/page/delta.h"

namespace sextant::page {

inline constexpr uint64_t kMaxTimeStamp = (uint64_t{1} << 55) - 1;

// Adds `stamp` to a change that DiffPages made; `after` is the page that the change leads to. A
// full image becomes a delta over the whole page. False, and nothing is changed: the page is too
// small to hold the stamp between its ranges, which is possible with 512 bytes only.
[[nodiscard]] bool AddTimeStamp(uint64_t stamp, std::string_view after, PageChange* change);

// Empty: the payload has no stamp, or is malformed.
std::optional<uint64_t> ReadTimeStamp(std::string_view payload, bool is_full_image);

// The same, and makes the payload again what DiffPages returned.
std::optional<uint64_t> RemoveTimeStamp(size_t page_bytes, std::string* payload,
                                        bool* is_full_image);

}  // namespace sextant::page
