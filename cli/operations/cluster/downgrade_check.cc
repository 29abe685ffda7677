// See downgrade_check.h.
#include "cli/operations/cluster/downgrade_check.h"

#include <cstdlib>
#include <iostream>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/features.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "local-cluster/accounts.h"

namespace sextant::cli {
namespace {

using Losses = std::vector<std::string>;

// A server refuses a flag that it does not know, but ignores such an environment variable.
absl::StatusOr<Losses> IgnoredSettings(const ClusterState& state, const Binaries& target) {
  Losses losses;
  for (const auto& [kind, program] :
       {std::pair("storage", target.storage_node), std::pair("compute", target.compute_node),
        std::pair("edge", target.edge_node())}) {
    Environment settings;
    for (const NodeState* node : state.servers()) {
      if (target.ProgramOf(*node) != program) continue;
      ASSIGN_OR_RETURN(Environment of_node, SettingsOf(*node));
      settings.merge(of_node);
    }
    settings.erase(kLoginVariable);  // every edge reads it, though it has no flag
    settings.erase(kInsecureVariable);
    if (settings.empty()) continue;
    ASSIGN_OR_RETURN(const std::set<std::string> known, VariablesOf(program));
    for (const auto& [name, value] : settings) {
      const char* const asked = std::getenv(name.c_str());
      const bool is_removed = asked != nullptr && *asked == 0;
      if (is_removed || known.contains(name)) continue;
      losses.push_back(
          Text(kind, " nodes run with ", name, "=", value, ", which the programs would ignore"));
    }
  }
  return losses;
}

absl::Status RefuseLosses(const std::string& folder, const Losses& losses, bool is_forced) {
  if (is_forced || losses.empty()) {
    for (const std::string& loss : losses) std::cerr << "warning: " << loss << "\n";
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      Text("the programs in ", folder, " lack features that this cluster may need:\n  ",
           absl::StrJoin(losses, "\n  "),
           "\nNo node was changed. Stop using these features first, or accept the loss with "
           "--force"));
}

}  // namespace

absl::StatusOr<ProgramComparison> ComparePrograms(const ClusterState& state,
                                                  const Binaries& target) {
  RETURN_IF_ERROR(CheckReleaseOf(target));
  RETURN_IF_ERROR(CheckReleaseOf(state));
  ProgramComparison programs{.folder = target.folder,
                             .had = FeatureSet(state.features.begin(), state.features.end())};
  ASSIGN_OR_RETURN(programs.has, FeaturesOf(target));
  ASSIGN_OR_RETURN(programs.ignored_settings, IgnoredSettings(state, target));
  return programs;
}

absl::Status CheckDowngrade(const ProgramComparison& programs, bool is_forced) {
  FeatureSet had = absl::StrSplit(feature::kAll, ' ');
  had.insert(programs.had.begin(), programs.had.end());
  const FeatureSet missing = MissingFeatures(had, programs.has);
  Losses losses = programs.ignored_settings;
  if (!missing.empty()) losses.push_back("the programs lack: " + absl::StrJoin(missing, ", "));
  const absl::Status refusal = RefuseLosses(programs.folder, losses, is_forced);
  return programs.part.empty() ? refusal : ErrorAbout(programs.part, refusal);
}

}  // namespace sextant::cli
