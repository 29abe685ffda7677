// What the watchdog of this process has found. Thread-safe, and cheap while nothing is stuck.
//
// A process without a watchdog, such as a command or a simulated node, has no stuck parts.
#pragma once

#include <string>
#include <vector>

namespace sextant::run {

// The parts that have made no progress for a few seconds, such as "thread channel-loop" or
// "disk /var/lib/sextant". The list is sorted, and does not change while they stay stuck.
std::vector<std::string> StuckParts();
// Whether one of them is a disk.
bool IsDiskStuck();

}  // namespace sextant::run
