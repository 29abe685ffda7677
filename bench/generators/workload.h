// What each SQL workload asks for: its table, and the statements of one transaction.
#pragma once

#include <string>
#include <vector>

#include "bench/generators/bench.h"
#include "client/types.h"
#include "common/base/prng.h"

namespace sextant::cli {

inline constexpr uint64_t kRowsOfABatch = 100;

// Makes and fills options.table, for a session that may take a while.
std::vector<std::string> SetUpStatements(const BenchOptions& options);
// Statements that insert what `columns`, expressions of the row's number i, give for 1 to `rows`.
// Each its own commit of a few thousand rows: one large one would leave them all in the cache.
std::vector<std::string> FillStatements(const std::string& table, const std::string& columns,
                                        uint64_t rows);

// Draws requests, one transaction each. Not thread-safe.
class WorkloadRequests {
 public:
  explicit WorkloadRequests(const BenchOptions& options) : options_(options), prng_(options.seed) {}
  client::Request Next();

 private:
  std::vector<client::Statement> NextStatements();
  std::vector<client::Statement> NextMix();
  int64_t AnyRow();
  client::Blob AnyValue();

  const BenchOptions options_;
  Prng prng_;
};

}  // namespace sextant::cli
