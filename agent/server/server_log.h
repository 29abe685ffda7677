// What an agent does with the log file of a server.
#pragma once

#include <cstdint>
#include <string>

namespace sextant::fleet {

// Returns the last line that is not empty, from the offset `begin` on.
std::string LastLine(const std::string& path, uint64_t begin);
// Begins the file anew if it is large, and keeps its content in PATH.1.
void RotateLog(const std::string& path);
// Copies the whole lines from *offset on to standard error, and moves *offset past them.
void ForwardLog(const std::string& path, uint64_t* offset);

}  // namespace sextant::fleet
