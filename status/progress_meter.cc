// See progress_meter.h.
#include "status/progress_meter.h"

#include <unistd.h>

#include <iostream>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "common/base/format.h"

namespace sextant::cli {

ProgressMeter::ProgressMeter(uint64_t total_bytes)
    : is_terminal_(isatty(STDERR_FILENO) == 1),
      total_bytes_(total_bytes),
      start_(absl::Now()),
      drawn_(start_ + absl::Milliseconds(300)) {}

ProgressMeter::~ProgressMeter() {
  if (is_drawn_) std::clog << "\r\x1b[K" << std::flush;
}

bool ProgressMeter::IsTime() {
  if (!is_terminal_) return false;
  const absl::Time now = absl::Now();
  if (now - drawn_ < absl::Milliseconds(200)) return false;
  drawn_ = now;
  is_drawn_ = true;
  return true;
}

void ProgressMeter::Show(uint64_t statements, uint64_t bytes) {
  if (!IsTime()) return;
  std::string text =
      absl::StrFormat("%d statements, %s, %.0f statements/s", statements, SizeText(bytes),
                      static_cast<double>(statements) / SecondsSoFar());
  if (total_bytes_ > 0) {
    text += absl::StrFormat(", %d %%", 100 * bytes / total_bytes_);
  }
  std::clog << "\r\x1b[K" << text << std::flush;
}

std::function<void(uint64_t bytes, uint64_t of)> ProgressMeter::ForBytes() {
  return [this](uint64_t bytes, uint64_t of) {
    if (!IsTime()) return;
    const auto rate = static_cast<uint64_t>(static_cast<double>(bytes) / SecondsSoFar());
    std::clog << "\r\x1b[K" << SizeText(bytes) << (of == 0 ? "" : " of " + SizeText(of)) << ", "
              << SizeText(rate) << "/s" << std::flush;
  };
}

}  // namespace sextant::cli
