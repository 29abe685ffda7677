// The name of the default route.
#pragma once

namespace sextant::edge {

// The route of all users who have none of their own.
inline constexpr char kEverybody[] = "*";

}  // namespace sextant::edge
