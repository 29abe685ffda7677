// ProgressMeter: one line on standard error that tells how far a long load is. Silent off a
// terminal.
#pragma once

#include <cstdint>
#include <functional>

#include "absl/time/time.h"

namespace sextant::cli {

class ProgressMeter {
 public:
  // `total_bytes` of the input; 0 where unknown.
  explicit ProgressMeter(uint64_t total_bytes);
  ~ProgressMeter();  // wipes the line
  // Draws at most five times a second, and not in the first half second.
  void Show(uint64_t statements, uint64_t bytes);
  // Shows plain bytes in the same way, `of` so many; the meter outlives it.
  std::function<void(uint64_t bytes, uint64_t of)> ForBytes();

 private:
  bool IsTime();
  double SecondsSoFar() const { return absl::ToDoubleSeconds(drawn_ - start_); }

  const bool is_terminal_;
  const uint64_t total_bytes_;
  const absl::Time start_;
  absl::Time drawn_;
  bool is_drawn_ = false;
};

}  // namespace sextant::cli
