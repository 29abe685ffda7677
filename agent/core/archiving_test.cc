// What the archive of a cluster covers, and what the status says of it.
#include "agent/core/archiving.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/core/fleet_testing.h"
#include "agent/core/scheduler.h"

namespace sextant::fleet {
namespace {

class ArchivingTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kRequest = 7;

  ArchivingTest() {
    for (const char* name : {"main", "shard-1", "shop"}) {
      cluster_.Add(name, DatabaseRecord::READY, /*readers=*/0);
    }
    Schedule(cluster_.reports, &cluster_.catalog);
    cluster_.StartComputeNodes();
    for (const char* name : {"main", "shard-1", "shop"}) {
      Writer(name).set_is_open(true);
      Writer(name).mutable_archive();
    }
  }

  ServerReport& Writer(const std::string& database) {
    const Assignment& node = cluster_.database(database).compute_nodes(0);
    return *FindNamed(*cluster_.machine(node.machine()).mutable_servers(), node.node());
  }
  v1::ArchiveReport& Archive(const std::string& database) {
    v1::ArchiveReport& archive = *Writer(database).mutable_archive();
    archive.set_to("/archive");
    archive.set_request(kRequest);
    archive.set_is_admitted(true);
    archive.set_is_restorable(true);
    return archive;
  }
  void StartArchive() {
    cluster_.catalog.mutable_archive()->set_to("/archive");
    cluster_.catalog.mutable_archive()->set_request(kRequest);
    Archive("main");
  }
  std::vector<std::string> Due() const {
    const FleetState state = cluster_.State();
    std::vector<std::string> names;
    for (const PlacedServer& node : WritersToArchive(state)) {
      names.push_back(node.server->database());
    }
    return names;
  }
  void ExpectWarning(const std::string& text) const {
    EXPECT_THAT(ArchiveWarnings(cluster_.State()),
                ::testing::ElementsAre(::testing::HasSubstr(text)));
  }

  testing::Cluster cluster_{3};
};

TEST_F(ArchivingTest, EachDatabaseGetsTheSettingOnce) {
  EXPECT_TRUE(Due().empty());
  StartArchive();
  cluster_.database("shop").set_is_hidden(true);
  EXPECT_TRUE(Due().empty()) << "a restore is filling it";
  cluster_.database("shop").set_is_hidden(false);
  EXPECT_EQ(Due(), std::vector<std::string>{"shop"});
  cluster_.database("shop").set_archive_request(kRequest);
  EXPECT_TRUE(Due().empty());
}

TEST_F(ArchivingTest, ABranchThatExpiresIsNeitherArchivedNorRestored) {
  StartArchive();
  cluster_.machine("m1").set_archived_catalog(1);
  cluster_.database("shop").mutable_branch()->set_parent("main");
  EXPECT_EQ(Due(), std::vector<std::string>{"shop"});
  cluster_.database("shop").mutable_branch()->set_expires(1);
  EXPECT_TRUE(Due().empty());
  EXPECT_EQ(ArchivedPartOf(cluster_.catalog).databases_size(), 2);
  EXPECT_TRUE(ArchiveWarnings(cluster_.State()).empty());
  Archive("shop").set_trouble("disk full");
  ExpectWarning("shop is failing: disk full");
}

TEST_F(ArchivingTest, ACopyOfTheClusterLeavesTheTargetAlone) {
  StartArchive();
  Archive("main").set_is_admitted(false);
  Archive("shard-1").set_request(kRequest + 1);
  EXPECT_EQ(FindAdmitted(cluster_.State()), nullptr);
  EXPECT_TRUE(Due().empty());
}

TEST_F(ArchivingTest, TheArchivedPartIgnoresMachinesAndUnfinishedDatabases) {
  const Catalog before = ArchivedPartOf(cluster_.catalog);
  EXPECT_EQ(before.databases_size(), 3);
  cluster_.Add("new", DatabaseRecord::CREATING);
  cluster_.Add("old", DatabaseRecord::DROPPING);
  cluster_.database("shop").clear_compute_nodes();
  cluster_.catalog.mutable_stamp()->set_version(99);
  Admit(testing::Machine(4), &cluster_.catalog);
  EXPECT_TRUE(AreEqual(ArchivedPartOf(cluster_.catalog), before));
  cluster_.database("shard-1").set_read_only_readers(1);
  EXPECT_FALSE(AreEqual(ArchivedPartOf(cluster_.catalog), before));
}

TEST_F(ArchivingTest, TheStatusWarnsOfEachGap) {
  ExpectWarning("no database has an archive");
  Archive("main");
  Archive("shop");
  ExpectWarning("the catalog has no archive");
  StartArchive();
  ExpectWarning("the catalog is not being archived");
  cluster_.machine("m1").set_archived_catalog(1);
  EXPECT_TRUE(ArchiveWarnings(cluster_.State()).empty());
  Archive("shop").clear_to();
  ExpectWarning("the database shop has no archive");
  Archive("shop").set_to("/other");
  ExpectWarning("shop is archived to /other");
  Archive("shop").set_is_restorable(false);
  ExpectWarning("nothing to restore yet");
  Archive("shop").set_trouble("disk full");
  ExpectWarning("shop is failing: disk full");
  cluster_.catalog.mutable_restore();
  ExpectWarning("has not finished");
}

}  // namespace
}  // namespace sextant::fleet
