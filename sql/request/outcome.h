// Outcome: what became of a statement or transaction that failed. Core. This header is installed.
#pragma once

namespace sextant::sql {

enum class Outcome {
  kNotCommitted,     // nothing of it took effect
  kUnknown,          // a commit was sent and may have become durable: check before repeating it
  kPartlyCommitted,  // ON CONFLICT FAIL or RAISE(FAIL) kept what it did before it failed
};

}  // namespace sextant::sql
