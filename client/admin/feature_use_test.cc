// What a cluster would lose under programs that lack some of its features.
#include "client/admin/feature_use.h"

#include <gtest/gtest.h>

#include <iterator>
#include <map>

#include "common/base/features.h"
#include "common/volume/region_claim.h"

namespace sextant::admin {
namespace {

using Kind = FeatureLoss::Kind;
using Kinds = std::map<std::string, Kind>;

ClusterFacts PlainCluster() {
  return {.users = int64_t{0},
          .limited_users = std::string(),
          .archive = std::string(),
          .settings = sql::DatabaseSettings(),
          .mysql_callers = std::string(),
          .newer_mysql_callers = std::string(),
          .conversion_callers = std::string(),
          .collation_users = std::string(),
          .filled_tables = std::string(),
          .shards = int64_t{1},
          .compute_nodes = {v1::ComputeStatus()},
          .storage_nodes = {v1::NodeStatus()}};
}

// Under programs without any feature; warnings are left out.
Kinds Obstacles(const ClusterFacts& facts) {
  Kinds kinds;
  for (const FeatureLoss& loss :
       FindLosses({std::begin(feature::kAll), std::end(feature::kAll)}, facts)) {
    if (loss.kind != Kind::kWarning) kinds[loss.feature] = loss.kind;
  }
  return kinds;
}

TEST(FeatureUseTest, APlainClusterLosesNothing) { EXPECT_EQ(Obstacles(PlainCluster()), Kinds()); }

TEST(FeatureUseTest, FindsOtherDatabasesInTheFolderOrOnStorageNodes) {
  ClusterFacts facts = PlainCluster();
  facts.storage_nodes.emplace_back(absl::UnavailableError("down"));
  EXPECT_EQ(Obstacles(facts),
            (Kinds{{"databases", Kind::kUnknown}, {"raw-volumes", Kind::kUnknown}}));
  facts.has_database_list = true;
  EXPECT_EQ(Obstacles(facts), (Kinds{{"raw-volumes", Kind::kUnknown}}));
  facts.storage_nodes.pop_back();
  facts.storage_nodes[0]->add_named_volumes(7);
  EXPECT_EQ(Obstacles(facts), (Kinds{{"databases", Kind::kInUse}}));
  facts.databases = "shop";
  EXPECT_EQ(Obstacles(facts), (Kinds{{"databases", Kind::kCannotStart}}));
}

TEST(FeatureUseTest, SeveralShardsCannotBeGivenUp) {
  ClusterFacts facts = PlainCluster();
  facts.shards = 2;
  EXPECT_EQ(Obstacles(facts), (Kinds{{"shards", Kind::kCannotStart}}));
  facts.archive = "/mnt/archive";
  EXPECT_EQ(Obstacles(facts)["shard-archive"], Kind::kInUse);
}

TEST(FeatureUseTest, ARawVolumeCannotBeGivenUp) {
  ClusterFacts facts = PlainCluster();
  facts.is_raw = {{"main", false}, {"shop", absl::UnavailableError("down")}};
  EXPECT_EQ(Obstacles(facts), (Kinds{{"raw-volumes", Kind::kUnknown}}));
  facts.is_raw.emplace("events", true);
  EXPECT_EQ(Obstacles(facts), (Kinds{{"raw-volumes", Kind::kCannotStart}}));
}

TEST(FeatureUseTest, ErasedPagesInALogOrAnArchiveNeedAReleaseWithRawVolumes) {
  ClusterFacts facts = PlainCluster();
  facts.archive = "/mnt/archive";
  EXPECT_EQ(Obstacles(facts)[feature::kRawVolumes], Kind::kUnknown);
  facts = PlainCluster();
  facts.storage_nodes.emplace_back(v1::NodeStatus())->set_holds_free_records(true);
  EXPECT_EQ(Obstacles(facts), (Kinds{{feature::kRawVolumes, Kind::kInUse}}));
}

TEST(FeatureUseTest, SharedLogsAndRetentionAreNotIgnored) {
  ClusterFacts facts = PlainCluster();
  facts.logs_with_settings = "app";
  EXPECT_EQ(Obstacles(facts), (Kinds{{feature::kLogSettings, Kind::kInUse}}));
}

TEST(FeatureUseTest, LimitsOfLoginsAreNotIgnored) {
  ClusterFacts facts = PlainCluster();
  facts.limited_users = "ann";
  facts.has_read_only_readers = true;
  EXPECT_EQ(Obstacles(facts), (Kinds{{feature::kLoginLimits, Kind::kInUse},
                                     {feature::kReadOnlyReaders, Kind::kCannotStart}}));
}

TEST(FeatureUseTest, TheCatalogsRecordsAreNotIgnored) {
  ClusterFacts facts = PlainCluster();
  facts.has_cluster_archive = facts.is_rejoining = facts.has_revocations = true;
  EXPECT_EQ(Obstacles(facts), (Kinds{{feature::kClusterArchive, Kind::kInUse},
                                     {feature::kAgentRejoin, Kind::kCannotStart},
                                     {feature::kRevocations, Kind::kInUse}}));
}

TEST(FeatureUseTest, NamesEachFeatureInUse) {
  ClusterFacts facts = PlainCluster();
  facts.users = 2;
  facts.archive = "/mnt/archive";
  facts.settings->foreign_keys = facts.settings->mysql_isolation = true;
  facts.settings->mysql_binary_collation = facts.settings->auto_statistics = true;
  facts.mysql_callers = facts.newer_mysql_callers = facts.conversion_callers = "lent";
  facts.collation_users = facts.filled_tables = "authors";
  facts.is_secure = facts.is_region = true;
  EXPECT_EQ(Obstacles(facts), (Kinds{{feature::kUsers, Kind::kInUse},
                                     {feature::kArchive, Kind::kInUse},
                                     {feature::kArchiveTimelines, Kind::kInUse},
                                     {feature::kDatabaseSettings, Kind::kInUse},
                                     {feature::kMysqlFunctions, Kind::kInUse},
                                     {feature::kNewerMysqlFunctions, Kind::kInUse},
                                     {feature::kMysqlConversions, Kind::kInUse},
                                     {feature::kMysqlIsolation, Kind::kInUse},
                                     {feature::kMysqlBinaryCollation, Kind::kInUse},
                                     {feature::kUnicodeCollations, Kind::kInUse},
                                     {feature::kRequiredColumns, Kind::kInUse},
                                     {feature::kAutoStatistics, Kind::kInUse},
                                     {feature::kRawVolumes, Kind::kUnknown},
                                     {feature::kTls, Kind::kCannotStart},
                                     {feature::kRegions, Kind::kCannotStart}}));
  EXPECT_TRUE(FindLosses({}, facts).empty()) << "the programs lack nothing";
}

TEST(FeatureUseTest, WhatWasNotObservedIsUnknown) {
  const absl::Status silent = absl::UnavailableError("no answer");
  const ClusterFacts facts{.is_region = true, .compute_nodes = {silent}, .storage_nodes = {silent}};
  Kinds kinds = Obstacles(facts);
  for (const char* name :
       {feature::kUsers, feature::kArchive, feature::kArchiveTimelines, feature::kRegionClaims,
        feature::kMirrorTerms, feature::kDatabaseSettings, feature::kMysqlFunctions}) {
    EXPECT_EQ(kinds[name], Kind::kUnknown) << name;
  }
}

TEST(FeatureUseTest, AFeatureOfALaterReleaseIsUnknown) {
  const std::vector<FeatureLoss> losses = FindLosses({"teleport"}, PlainCluster());
  ASSERT_EQ(losses.size(), 1U);
  EXPECT_EQ(losses[0].kind, Kind::kUnknown);
}

TEST(FeatureUseTest, FindsTheStoredStateOfARegion) {
  ClusterFacts facts = PlainCluster();
  facts.is_region = true;
  facts.storage_nodes[0]->add_segments()->set_writer(
      volume::MarkOf({.by = VolumeEpoch(207'000), .wrote = true}).value());
  facts.storage_nodes[0]->add_segments()->set_is_term_pending(true);
  Kinds kinds = Obstacles(facts);
  EXPECT_EQ(kinds[feature::kRegionClaims], Kind::kInUse);
  EXPECT_EQ(kinds[feature::kMirrorTerms], Kind::kInUse);
}

}  // namespace
}  // namespace sextant::admin
