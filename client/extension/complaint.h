// Complaints: why a call of SQLite failed, in words. SQLite itself carries only a number.
//
// They go to standard error and to SQLite's own log, and the last one is what the SQL function
// sextant_error() gives. Thread-safe.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace sextant::extension {

// Returns `sqlite_code`.
int Complain(int sqlite_code, const absl::Status& why);
std::string LastComplaint();  // empty: none yet

}  // namespace sextant::extension
