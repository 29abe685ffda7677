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
#include "common/base/status.h"
#include "common/base/text.h"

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

FeatureSet OwnFeatures() { return absl::StrSplit(feature::kAll, ' '); }

void AddMissingFeatures(const FeatureSet& had, const FeatureSet& has, Losses* losses) {
  const FeatureSet missing = MissingFeatures(had, has);
  if (!missing.empty()) losses->push_back("the programs lack: " + absl::StrJoin(missing, ", "));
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

absl::Status CheckChange(const ClusterState& state, const Binaries& target, bool is_forced) {
  RETURN_IF_ERROR(CheckReleaseOf(target));
  RETURN_IF_ERROR(CheckReleaseOf(state));
  ASSIGN_OR_RETURN(const FeatureSet has, FeaturesOf(target));
  FeatureSet had = OwnFeatures();
  had.insert(state.features.begin(), state.features.end());
  ASSIGN_OR_RETURN(Losses losses, IgnoredSettings(state, target));
  AddMissingFeatures(had, has, &losses);
  return RefuseLosses(target.folder, losses, is_forced);
}

absl::Status CheckFeatures(const std::string& folder, const FeatureSet& has, bool is_forced) {
  Losses losses;
  AddMissingFeatures(OwnFeatures(), has, &losses);
  return RefuseLosses(folder, losses, is_forced);
}

}  // namespace sextant::cli
