// See feature_use.h. kFeatureChecks has one row for each name in common/base/features.h.
#include "cluster/feature_use.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/base/features.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

using LossKind = FeatureLoss::Kind;

FeatureLoss Undetermined(std::string_view question, const absl::Status& why) {
  return {LossKind::kUnknown, Text("cannot determine whether ", question, ": ", why.message())};
}

FeatureLoss LossOfUsers(const ClusterFacts& facts) {
  if (!facts.users.ok()) return Undetermined("the database has users", facts.users.status());
  if (*facts.users == 0) return {};
  return {LossKind::kInUse,
          Text("the database has ", *facts.users, *facts.users == 1 ? " user" : " users",
               "; anybody could read and change it without a login")};
}

FeatureLoss LossOfTls(const ClusterFacts& facts) {
  if (!facts.is_secure) return {};
  return {LossKind::kCannotStart, "the cluster is secure; the programs have no TLS"};
}

FeatureLoss LossOfArchive(const ClusterFacts& facts) {
  if (facts.is_binlog) return {};
  if (!facts.archive.ok()) return Undetermined("the volume is archived", facts.archive.status());
  if (facts.archive->empty()) return {};
  return {LossKind::kInUse, Text("the volume is archived to ", *facts.archive,
                                 "; later commits would not be archived")};
}

FeatureLoss LossOfRegions(const ClusterFacts& facts) {
  if (!facts.is_region) return {};
  return {LossKind::kCannotStart, "the cluster is a region; the programs have no regions"};
}

FeatureLoss LossOfFailover(const ClusterFacts& facts) {
  if (facts.is_binlog || facts.compute_nodes.size() < 2) return {};
  return {LossKind::kWarning, "readers will not replace a failed writer automatically"};
}

FeatureLoss LossOfFrontends(const ClusterFacts& /*facts*/) {
  return {LossKind::kWarning, "the nodes will not serve HTTP, the console or the MySQL protocol"};
}

struct FeatureCheck {
  std::string_view feature;
  FeatureLoss (*loss)(const ClusterFacts&);
};

constexpr FeatureCheck kFeatureChecks[] = {
    {feature::kUsers, LossOfUsers},       {feature::kTls, LossOfTls},
    {feature::kArchive, LossOfArchive},   {feature::kRegions, LossOfRegions},
    {feature::kFailover, LossOfFailover}, {feature::kFrontends, LossOfFrontends},
};

static_assert(std::ranges::equal(kFeatureChecks, feature::kAll, {}, &FeatureCheck::feature),
              "every feature needs a check, in the order of feature::kAll");

}  // namespace

std::vector<FeatureLoss> FindLosses(const std::set<std::string>& missing,
                                    const ClusterFacts& facts) {
  std::vector<FeatureLoss> losses;
  for (const std::string& name : missing) {
    const auto* const check = std::ranges::find(kFeatureChecks, name, &FeatureCheck::feature);
    FeatureLoss loss = check != std::end(kFeatureChecks)
                           ? check->loss(facts)
                           : FeatureLoss{LossKind::kUnknown,
                                         "cannot determine whether it is in use: it is newer than "
                                         "this command. Run the command of the newer release"};
    loss.feature = name;
    if (loss.kind != LossKind::kNone) losses.push_back(std::move(loss));
  }
  return losses;
}

}  // namespace sextant::cli
