// See feature_use.h. kFeatureChecks has one row for each name in common/base/features.h.
#include "client/admin/feature_use.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/base/features.h"
#include "common/base/text.h"
#include "common/volume/region_claim.h"

namespace sextant::admin {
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

FeatureLoss LossOfTimelines(const ClusterFacts& facts) {
  FeatureLoss loss = LossOfArchive(facts);
  if (loss.kind != LossKind::kInUse) return loss;
  loss.text = Text("the archive in ", *facts.archive,
                   " has timelines; without them, a forced promotion or a copy of the cluster can "
                   "mix two histories in it, and nothing checks that its target is complete");
  return loss;
}

FeatureLoss LossOfCommitTimes(const ClusterFacts& facts) {
  if (facts.is_binlog || facts.archive.value_or("").empty()) return {};
  return {LossKind::kWarning, "a restore by time can be wrong for commits near a failover"};
}

// `loss` if a segment of this region has the state that `has_state` looks for.
FeatureLoss LossOfSegmentState(const ClusterFacts& facts, std::string_view question,
                               bool (*has_state)(const v1::SegmentStatus&), std::string loss) {
  FeatureLoss unknown;
  for (const absl::StatusOr<v1::NodeStatus>& node : facts.storage_nodes) {
    if (!node.ok()) {
      unknown = Undetermined(question, node.status());
    } else if (std::ranges::any_of(node->segments(), has_state)) {
      return {LossKind::kInUse, std::move(loss)};
    }
  }
  return unknown;
}

FeatureLoss LossOfRegionClaims(const ClusterFacts& facts) {
  if (!facts.is_region) return {};
  const auto is_replaced = [](const v1::SegmentStatus& segment) {
    return volume::ReplacementOf(WriterId(segment.writer())).has_value();
  };
  FeatureLoss loss = LossOfSegmentState(facts, "the region was replaced", is_replaced,
                                        "the region was replaced by a forced promotion; it could "
                                        "write again, and lose those commits");
  if (loss.kind != LossKind::kNone) return loss;
  return {LossKind::kWarning, "a region that a forced promotion replaces will not store that"};
}

FeatureLoss LossOfMirrorTerms(const ClusterFacts& facts) {
  if (!facts.is_region) return {};
  FeatureLoss loss = LossOfSegmentState(
      facts, "a mirror is opening the volume",
      [](const v1::SegmentStatus& segment) { return segment.is_term_pending(); },
      "a mirror is opening the volume; until it is open, the programs cannot read the segments");
  if (loss.kind != LossKind::kNone) return loss;
  return {LossKind::kWarning, "a following region will not be able to replace storage nodes"};
}

FeatureLoss LossOfSettings(const ClusterFacts& facts) {
  if (facts.is_binlog) return {};
  if (!facts.settings.ok())
    return Undetermined("the database has settings", facts.settings.status());
  std::string names;
  for (const sql::SettingInfo& setting : sql::kDatabaseSettings) {
    if ((*facts.settings).*setting.value) names += Text(names.empty() ? "" : ", ", setting.name);
  }
  if (names.empty()) return {};
  return {LossKind::kInUse, Text("the programs would ignore the database's settings: ", names)};
}

// Without the setting, transactions are serializable. That loses nothing, so it need not be ruled
// out.
FeatureLoss LossOfMysqlIsolation(const ClusterFacts& facts) {
  if (!facts.settings.ok() || !facts.settings->mysql_isolation) return {};
  return {LossKind::kInUse,
          "the programs would ignore the setting mysql_isolation, so plain reads could make "
          "transactions fail"};
}

FeatureLoss LossOfMysqlBinaryCollation(const ClusterFacts& facts) {
  if (!facts.settings.ok() || !facts.settings->mysql_binary_collation) return {};
  return {LossKind::kInUse,
          "the programs would ignore the setting mysql_binary_collation, so new tables would "
          "ignore case"};
}

FeatureLoss LossOfAutoStatistics(const ClusterFacts& facts) {
  if (!facts.settings.ok() || !facts.settings->auto_statistics) return {};
  return {LossKind::kInUse,
          "the programs would ignore the setting auto_statistics, so plans would follow statistics "
          "that grow old"};
}

template <absl::StatusOr<std::string> ClusterFacts::*kCallers>
FeatureLoss LossOfCallers(const ClusterFacts& facts) {
  const absl::StatusOr<std::string>& callers = facts.*kCallers;
  if (!callers.ok()) return Undetermined("the schema calls MySQL's functions", callers.status());
  if (callers->empty()) return {};
  return {LossKind::kInUse,
          Text("the programs lack functions of MySQL that these call: ", *callers)};
}

FeatureLoss LossOfDatabases(const ClusterFacts& facts) {
  if (!facts.databases.empty()) {
    return {LossKind::kCannotStart,
            Text("the programs know only main; drop these databases first: ", facts.databases)};
  }
  if (facts.is_binlog || facts.is_region) return {};
  absl::Status silence;
  for (const absl::StatusOr<v1::NodeStatus>& node : facts.storage_nodes) {
    silence.Update(node.status());
    if (!node.ok()) continue;
    if (node->named_volumes().empty()) continue;
    return {LossKind::kInUse,
            Text(node->node(), " holds volume ", FormatVolumeId(VolumeId(node->named_volumes(0))),
                 " of another database; no writer could open main beside it")};
  }
  if (silence.ok() || facts.has_database_list) return {};
  return Undetermined("there are other databases", silence);
}

FeatureLoss LossOfShards(const ClusterFacts& facts) {
  if (facts.is_binlog || facts.is_region) return {};
  if (!facts.shards.ok()) return Undetermined("the database has shards", facts.shards.status());
  if (*facts.shards <= 1) return {};
  return {
      LossKind::kCannotStart,
      Text("the database has ", *facts.shards, " shards; the programs would show only a part of ",
           "its rows. Restore a backup into a cluster with those programs")};
}

FeatureLoss LossOfShardArchive(const ClusterFacts& facts) {
  FeatureLoss loss = LossOfArchive(facts);
  if (loss.kind == LossKind::kNone) return {};
  FeatureLoss shards = LossOfShards(facts);
  if (shards.kind != LossKind::kCannotStart) return shards;
  if (loss.kind != LossKind::kInUse) return loss;
  loss.text = Text("the shards are archived to ", *facts.archive,
                   "; a restore could have parts of later transactions. Run `sextant backup stop`");
  return loss;
}

FeatureLoss LossOfFleet(const ClusterFacts& facts) {
  if (!facts.has_agents) return {};
  return {LossKind::kCannotStart,
          "agents run the nodes, and the programs cannot read a fleet file. Go back to static "
          "lists with `sextant cluster adopt --undo`"};
}

// The record that frees a page came with raw volumes, and the eraser of SQL volumes writes it too.
// A name of its own would refuse the releases since, which can apply it.
FeatureLoss LossOfFreeRecords(const ClusterFacts& facts) {
  constexpr std::string_view kQuestion = "the log has erased pages";
  FeatureLoss unknown;
  for (const absl::StatusOr<v1::NodeStatus>& node : facts.storage_nodes) {
    if (!node.ok()) {
      unknown = Undetermined(kQuestion, node.status());
    } else if (node->holds_free_records()) {
      return {LossKind::kInUse,
              Text("the programs could not read the erased pages in the log of ", node->node(),
                   ". Try again when further writes have had that log collected")};
    }
  }
  if (facts.archive.value_or("").empty()) return unknown;
  return Undetermined(
      kQuestion, absl::UnknownError(Text("the programs could not restore them from the archive in ",
                                         *facts.archive, ". Run `sextant backup stop`")));
}

FeatureLoss LossOfRawVolumes(const ClusterFacts& facts) {
  if (facts.is_binlog) return {};
  std::string names;
  FeatureLoss unknown;
  for (const auto& [name, is_raw] : facts.is_raw) {
    if (!is_raw.ok()) unknown = Undetermined(Text(name, " is a raw volume"), is_raw.status());
    if (is_raw.value_or(false)) names += Text(names.empty() ? "" : ", ", name);
  }
  if (names.empty()) return unknown.kind != LossKind::kNone ? unknown : LossOfFreeRecords(facts);
  return {LossKind::kCannotStart,
          Text("the programs would damage these raw volumes, or fail to read them: ", names)};
}

FeatureLoss LossOfUnicodeCollations(const ClusterFacts& facts) {
  if (!facts.collation_users.ok()) {
    return Undetermined("the schema has Unicode collations", facts.collation_users.status());
  }
  if (facts.collation_users->empty()) return {};
  return {LossKind::kInUse,
          Text("the programs lack the collations of ", *facts.collation_users,
               ". Run ALTER TABLE ... CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_nocase_ci "
               "with a MySQL client")};
}

FeatureLoss LossOfRequiredColumns(const ClusterFacts& facts) {
  if (!facts.filled_tables.ok())
    return Undetermined("the schema has required columns", facts.filled_tables.status());
  if (facts.filled_tables->empty()) return {};
  return {LossKind::kInUse,
          Text("the programs would give a default to NOT NULL columns of ", *facts.filled_tables,
               " that have none. Run ALTER TABLE ... FORCE with a MySQL client")};
}

FeatureLoss LossOfNamedConsumers(const ClusterFacts& facts) {
  for (const absl::StatusOr<v1::ComputeStatus>& node : facts.compute_nodes) {
    if (!node.ok() || node->named_consumers().consumers().empty()) continue;
    return {LossKind::kInUse, Text("the programs would not keep the log for the consumer ",
                                   node->named_consumers().consumers(0).name())};
  }
  return {};
}

FeatureLoss LossOfLoginLimits(const ClusterFacts& facts) {
  if (!facts.limited_users.ok()) {
    return Undetermined("logins expire or have a target", facts.limited_users.status());
  }
  if (facts.limited_users->empty()) return {};
  return {
      LossKind::kInUse,
      Text("the programs would ignore the expiry or the target of these users: ",
           *facts.limited_users, ". Remove them, or renew them with --expires never --target any")};
}

FeatureLoss LossOfReadOnlyReaders(const ClusterFacts& facts) {
  if (!facts.has_read_only_readers) return {};
  return {LossKind::kCannotStart, "the programs have no read-only readers"};
}

FeatureLoss LossOfClusterArchive(const ClusterFacts& facts) {
  if (!facts.has_cluster_archive) return {};
  return {LossKind::kInUse,
          "the programs would archive neither the catalog nor new databases. Run `sextant backup "
          "stop`, and then `sextant backup start --database NAME` for each database"};
}

FeatureLoss LossOfAgentRejoin(const ClusterFacts& facts) {
  if (!facts.is_rejoining) return {};
  return {LossKind::kCannotStart, "`sextant region rejoin` has not finished: repeat it first"};
}

FeatureLoss LossOfRevocations(const ClusterFacts& facts) {
  if (!facts.has_revocations) return {};
  return {LossKind::kInUse,
          "the programs would accept revoked tokens and the certificates of removed machines"};
}

FeatureLoss LossOfLogSettings(const ClusterFacts& facts) {
  if (!facts.logs_with_settings.ok()) {
    return Undetermined("record logs are shared or have a retention",
                        facts.logs_with_settings.status());
  }
  if (facts.logs_with_settings->empty()) return {};
  return {LossKind::kInUse,
          Text("the programs would refuse the producers or ignore the retention of these logs: ",
               *facts.logs_with_settings)};
}

FeatureLoss LossOfBranches(const ClusterFacts& facts) {
  if (!facts.has_branches) return {};
  return {LossKind::kCannotStart,
          "the programs have no branches: drop those that `sextant branch list` shows"};
}

struct FeatureCheck {
  std::string_view feature;
  FeatureLoss (*loss)(const ClusterFacts&);
};

constexpr FeatureCheck kFeatureChecks[] = {
    {feature::kUsers, LossOfUsers},
    {feature::kTls, LossOfTls},
    {feature::kArchive, LossOfArchive},
    {feature::kRegions, LossOfRegions},
    {feature::kFailover, LossOfFailover},
    {feature::kFrontends, LossOfFrontends},
    {feature::kArchiveTimelines, LossOfTimelines},
    {feature::kCommitTimes, LossOfCommitTimes},
    {feature::kRegionClaims, LossOfRegionClaims},
    {feature::kMirrorTerms, LossOfMirrorTerms},
    {feature::kDatabaseSettings, LossOfSettings},
    {feature::kMysqlFunctions, LossOfCallers<&ClusterFacts::mysql_callers>},
    {feature::kDatabases, LossOfDatabases},
    {feature::kShards, LossOfShards},
    {feature::kFleet, LossOfFleet},
    {feature::kRawVolumes, LossOfRawVolumes},
    {feature::kMysqlIsolation, LossOfMysqlIsolation},
    {feature::kMysqlBinaryCollation, LossOfMysqlBinaryCollation},
    {feature::kShardArchive, LossOfShardArchive},
    {feature::kUnicodeCollations, LossOfUnicodeCollations},
    {feature::kNamedConsumers, LossOfNamedConsumers},
    {feature::kLoginLimits, LossOfLoginLimits},
    {feature::kReadOnlyReaders, LossOfReadOnlyReaders},
    {feature::kNewerMysqlFunctions, LossOfCallers<&ClusterFacts::newer_mysql_callers>},
    {feature::kClusterArchive, LossOfClusterArchive},
    {feature::kAgentRejoin, LossOfAgentRejoin},
    {feature::kRevocations, LossOfRevocations},
    {feature::kLogSettings, LossOfLogSettings},
    {feature::kBranches, LossOfBranches},
    {feature::kRequiredColumns, LossOfRequiredColumns},
    {feature::kMysqlConversions, LossOfCallers<&ClusterFacts::conversion_callers>},
    {feature::kAutoStatistics, LossOfAutoStatistics},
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

}  // namespace sextant::admin
