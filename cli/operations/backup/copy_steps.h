// The failpoints between the steps of the commands that make a copy, for
// tests/integration/interrupted_copies_test.py.
#pragma once

#include <cstdlib>
#include <string_view>
#include <utility>

#include "backup/files/database_scan.h"
#include "common/failpoint/failpoint.h"

namespace sextant::cli {

inline Failpoint copy_begun("copy-begun");        // The first change is made.
inline Failpoint copy_created("copy-created");    // The new database serves.
inline Failpoint copy_pages("copy-pages");        // Some pages are copied.
inline Failpoint copy_filled("copy-filled");      // All pages are copied.
inline Failpoint copy_recorded("copy-recorded");  // The catalog says so.

// The servers that the command starts must not inherit a failpoint that they do not know.
inline absl::Status ArmCopyStep() {
  const char* const spec = std::getenv("SEXTANT_FAILPOINT");
  if (spec == nullptr || !std::string_view(spec).starts_with("copy-")) return absl::OkStatus();
  absl::Status armed = ArmFailpoint(spec);
  unsetenv("SEXTANT_FAILPOINT");
  return armed;
}

inline backup::Progress WithCopyStep(backup::Progress progress) {
  return [progress = std::move(progress)](uint64_t bytes, uint64_t of) {
    copy_pages.Hit().IgnoreError();
    progress(bytes, of);
  };
}

}  // namespace sextant::cli
