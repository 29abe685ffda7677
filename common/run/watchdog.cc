// See watchdog.h.
#include "common/run/watchdog.h"

#include <atomic>
#include <mutex>

namespace sextant::run {
namespace {

struct Findings {
  std::atomic<bool> is_any_stuck = false;
  std::atomic<bool> is_disk_stuck = false;
  std::mutex mutex;
  std::vector<std::string> stuck;  // guarded by mutex
};

// It is never destroyed, because threads may ask while the process exits.
Findings& TheFindings() {
  static auto* const findings = new Findings;
  return *findings;
}

}  // namespace

std::vector<std::string> StuckParts() {
  Findings& findings = TheFindings();
  if (!findings.is_any_stuck) return {};
  const std::lock_guard lock(findings.mutex);
  return findings.stuck;
}

bool IsDiskStuck() { return TheFindings().is_disk_stuck; }

}  // namespace sextant::run
