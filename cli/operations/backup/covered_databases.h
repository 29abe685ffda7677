// Which databases `backup run`, `backup start` and `backup stop` cover.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/operations/cluster/cluster.h"

namespace sextant::cli {

struct CoveredDatabases {
  bool is_whole_cluster = false;  // false: the options name one database
  // Beside main, without its shards, and without those that clients cannot use yet or any more.
  std::vector<std::string> others = {};
};

// A branch that expires is left out unless `with_temporary`, because its backups would outlast it.
absl::StatusOr<CoveredDatabases> FindCoveredDatabases(const GlobalOptions& options,
                                                      const Cluster& cluster,
                                                      bool with_temporary = false);

// Adds a database's error to `all`, which keeps the code of the first.
void AddFailure(const std::string& database, const absl::Status& error, absl::Status* all);
// Adds where the command looks for the login of a database beside main, if that is what it lacks.
absl::Status ExplainLoginOf(const std::string& database, const absl::Status& error);

}  // namespace sextant::cli
