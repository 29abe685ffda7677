// When a reader takes over in the clusters that the commands of a test start.
#pragma once

#include <utility>

namespace sextant::testing {

enum class Failover {
  // A writer that only stalls on a busy machine keeps its role. Tests get this by default.
  kLate,
  // The setting is that of users. Binlog mode accepts no other.
  kShipped,
  // Only `sextant promote` changes the writer.
  kOff,
};

// Applies to the commands that run during its lifetime.
class ScopedFailover {
 public:
  explicit ScopedFailover(Failover failover) : outer_(std::exchange(current_, failover)) {}
  ~ScopedFailover() { current_ = outer_; }
  ScopedFailover(const ScopedFailover&) = delete;
  ScopedFailover& operator=(const ScopedFailover&) = delete;

  // The text that goes before a shell's command line.
  static const char* ShellPrefix() {
    if (current_ == Failover::kShipped) return "";
    return current_ == Failover::kLate ? "export SEXTANT_FAILOVER_AFTER_MS=6000; "
                                       : "export SEXTANT_NO_FAILOVER=true; ";
  }

 private:
  static inline Failover current_ = Failover::kLate;
  const Failover outer_;
};

}  // namespace sextant::testing
