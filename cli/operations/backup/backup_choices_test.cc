// What the backup commands choose: the source of a copy, the databases, the terms of an archive,
// and the source of a restore.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/operations/backup/archive_setting.h"
#include "cli/operations/backup/copy_source.h"
#include "cli/operations/backup/covered_databases.h"
#include "cli/operations/backup/restore_source.h"
#include "cli/operations/cluster/cluster_testing.h"
#include "common/base/database.h"
#include "common/protocol/node_state.h"

namespace sextant::cli {
namespace {

class CopySourceTest : public ::testing::Test {
 protected:
  void Add(const std::string& role, NodePhase phase, const std::string& region = "") {
    v1::ComputeStatus status;
    status.set_role(role);
    status.set_phase(std::string(NameOf(phase)));
    status.set_region(region);
    cluster_.answers.push_back({role, status});
  }
  void AddSilent(const absl::Status& why = absl::UnavailableError("it is down")) {
    cluster_.answers.push_back({"silent", why});
  }
  std::string Source(const CopyRequest& request = {}) const {
    const absl::StatusOr<CopySource> source = ChooseCopySource(cluster_, request);
    if (!source.ok()) return absl::StatusCodeToString(source.status().code());
    return (source->node.empty() ? "storage" : source->node) +
           (source->old_region.empty() ? "" : ", possibly old");
  }

  FakeCluster cluster_;
};

TEST_F(CopySourceTest, TheWriterComesFirst) {
  Add("reader", NodePhase::kFollowing);
  Add("writer", NodePhase::kOpen);
  EXPECT_EQ(Source(), "writer");
  EXPECT_EQ(Source({.as_of = {.time_us = 1}}), "writer");
  EXPECT_EQ(Source({.from_storage = true}), "storage");
}

TEST_F(CopySourceTest, AReaderServesOnlyAnLsn) {
  for (const NodePhase phase : {NodePhase::kFollowing, NodePhase::kCutOff}) {
    cluster_.answers.clear();
    AddSilent();
    Add("reader", phase);
    EXPECT_EQ(Source(), "storage");
    EXPECT_EQ(Source({.as_of = {.time_us = 1}}), "UNAVAILABLE");
    EXPECT_EQ(Source({.as_of = {.lsn = Lsn(7)}}), "reader");
  }
}

TEST_F(CopySourceTest, AWriterThatIsNotOpenIsNoSource) {
  for (const NodePhase phase : {NodePhase::kFenced, NodePhase::kRecovering, NodePhase::kWaiting}) {
    cluster_.answers.clear();
    Add("writer", phase);
    EXPECT_EQ(Source(), "storage");
  }
}

TEST_F(CopySourceTest, OnlyAnOutageLeadsToTheStorageNodes) {
  AddSilent();
  EXPECT_EQ(Source(), "storage");
  cluster_.answers.clear();
  AddSilent(absl::UnauthenticatedError("wrong login"));
  EXPECT_EQ(Source(), "UNAUTHENTICATED");
}

TEST_F(CopySourceTest, AFollowingRegionMustBeNamed) {
  Add("mirror", NodePhase::kOpen, "us");
  EXPECT_EQ(Source(), "mirror, possibly old");
  AddSilent();
  EXPECT_EQ(Source(), "UNAVAILABLE");
  cluster_.region = "us";
  EXPECT_EQ(Source(), "mirror, possibly old");
  cluster_.answers.erase(cluster_.answers.begin());
  EXPECT_EQ(Source(), "storage, possibly old");
}

TEST_F(CopySourceTest, ThePrimaryRegionIsCurrent) {
  cluster_.region = "eu";
  Add("writer", NodePhase::kOpen, "eu");
  EXPECT_EQ(Source(), "writer");
  EXPECT_EQ(Source({.from_storage = true}), "storage");
}

TEST(CoveredDatabasesTest, AllThatClientsUseUnlessOneIsNamed) {
  FakeCluster cluster;
  for (const char* name : {"main", "shard-1", "shop", "brief", "gone"}) {
    cluster.databases.push_back({{.name = name, .state = "stopped"}});
  }
  cluster.databases[3].view.branch = volume::Branch{.expires = 1};
  cluster.databases[4].view.state = "dropping";
  EXPECT_THAT(FindCoveredDatabases({}, cluster)->others, ::testing::ElementsAre("shop"));
  EXPECT_FALSE(FindCoveredDatabases({.database = "main"}, cluster)->is_whole_cluster);
  EXPECT_FALSE(FindCoveredDatabases({.endpoints = {"a:1"}}, cluster)->is_whole_cluster);
}

TEST(ArchiveTermsTest, OnlyAFlagWeakensThem) {
  const absl::Duration day = absl::Hours(24);
  std::vector<backup::ArchiveSetting> stored = {{.keep = 90 * day},
                                                {.keep = day, .key_file = "/key"}};
  EXPECT_EQ(NewArchiveSetting({.target = "to"}, {})->keep, 7 * day);
  EXPECT_EQ(NewArchiveSetting({.target = "to"}, stored)->keep, 90 * day);
  EXPECT_EQ(NewArchiveSetting({.target = "to"}, stored)->key_file, "/key");
  EXPECT_EQ(NewArchiveSetting({.target = "to", .has_no_key = true}, stored)->key_file, "");
  EXPECT_FALSE(NewArchiveSetting({.target = "to", .keep = "7d"}, stored).ok());
  EXPECT_EQ(NewArchiveSetting({.target = "to", .keep = "1d", .may_shorten = true}, stored)->keep,
            day);
  stored[0].key_file = "/other";
  EXPECT_FALSE(NewArchiveSetting({.target = "to"}, stored).ok());
  EXPECT_EQ(NewArchiveSetting({.target = "to", .key_file = "/new"}, stored)->key_file, "/new");
}

class RestoreSourceTest : public ::testing::Test {
 protected:
  // Its LSN, its time and its name are all `number`.
  void Add(VolumeId volume, int number, const std::string& subfolder = "") {
    backup::Manifest manifest{.volume = FormatVolumeId(volume),
                              .begun = absl::FromUnixMicros(number)};
    manifest.database.lsn = Lsn(number);
    backups_.push_back(
        {subfolder,
         {.name = std::to_string(number), .manifest = manifest, .proof = backup::Proof()}});
  }
  std::string Source(const std::optional<ArchivedState>& archive,
                     const std::string& volume = "") const {
    const absl::StatusOr<const PlacedBackup*> chosen = ChooseBackup(backups_, archive, volume);
    return !chosen.ok() ? "refused" : *chosen == nullptr ? "no backup" : (*chosen)->name();
  }

  const VolumeId main_{1}, shop_ = NamedVolume(2);
  std::vector<PlacedBackup> backups_;
};

TEST_F(RestoreSourceTest, TheNewerOfArchiveAndBackupWins) {
  Add(main_, 10);
  Add(main_, 20);
  Add(main_, 30);
  backups_.back().backup.proof.reset();
  EXPECT_EQ(Source(std::nullopt), "20");
  EXPECT_EQ(Source(ArchivedState{main_, Lsn(19), 99}), "20");
  EXPECT_EQ(Source(ArchivedState{main_, Lsn(20), 1}), "no backup");
  EXPECT_EQ(Source(ArchivedState{main_, std::nullopt, 19}), "20");
  EXPECT_EQ(Source(ArchivedState{main_, std::nullopt, 21}), "no backup");
}

TEST_F(RestoreSourceTest, AnotherDatabaseIsNeverTakenForIt) {
  Add(main_, 10);
  Add(shop_, 50, "shop");
  EXPECT_EQ(Source(ArchivedState{main_, Lsn(20), 20}), "no backup");
  EXPECT_EQ(Source(ArchivedState{shop_, Lsn(20), 20}), "10");
  EXPECT_EQ(Source(ArchivedState{shop_, Lsn(20), 20}, FormatVolumeId(shop_)), "shop/50");
  EXPECT_EQ(Source(ArchivedState{VolumeId(3), Lsn(99), 5}), "refused");
}

}  // namespace
}  // namespace sextant::cli
