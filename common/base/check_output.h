// Where the message of a failed check goes. Core.
#pragma once

#include <string>

namespace sextant {

// Null: to standard error, however long that blocks. Set it before other threads start.
inline void (*write_failed_check)(const std::string& message) = nullptr;

}  // namespace sextant
