// Adoption records every volume, or refuses.
#include "agent/core/adoption.h"

#include "agent/core/fleet_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::fleet::testing {
namespace {

class AdoptionTest : public ::testing::Test, protected Cluster {
 protected:
  AdoptionTest() : Cluster(3) {
    DatabaseRecord record = database(kCatalogDatabase);
    segments_.push_back(SegmentOf(record, /*epoch=*/1));
    for (const VolumeId id : {VolumeId(7), shop_}) {
      record.set_volume(id.value());
      segments_.push_back(SegmentOf(record, /*epoch=*/1));
    }
  }
  absl::StatusOr<std::vector<DatabaseRecord>> Adopt(const std::map<VolumeId, std::string>& names) {
    return RecordsOfVolumes(segments_, names, catalog, reports);
  }

  const VolumeId shop_ = NamedVolume(8);
  std::vector<protocol::SegmentStatus> segments_;
};

TEST_F(AdoptionTest, UnknownVolumesAreRecordedAndTheirNodesStay) {
  ServerReport& writer = *machine("m2").add_servers();
  writer.set_name("writer");
  writer.set_database(kMainDatabase);
  writer.set_is_static(true);
  const std::vector<DatabaseRecord> records = Adopt({{shop_, "shop"}}).value();
  ASSERT_EQ(records.size(), 2u);
  EXPECT_EQ(records[0].name(), kMainDatabase);
  EXPECT_EQ(records[0].readers(), 0u);
  EXPECT_EQ(records[0].compute_nodes(0).machine(), "m2");
  EXPECT_EQ(records[1].name(), "shop");
  EXPECT_EQ(records[1].state(), DatabaseRecord::READY);
}

TEST_F(AdoptionTest, NoDatabaseIsLeftOut) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Adopt({}).status())) << "a volume without a name";
  EXPECT_TRUE(
      absl::IsFailedPrecondition(Adopt({{shop_, "shop"}, {NamedVolume(9), "far"}}).status()))
      << "a name without a volume";
  reports.RemoveLast();
  EXPECT_TRUE(absl::IsFailedPrecondition(Adopt({{shop_, "shop"}}).status()))
      << "a member without an agent";
}

}  // namespace
}  // namespace sextant::fleet::testing
