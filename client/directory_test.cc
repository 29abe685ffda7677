// Which region a client turns to, by what their nodes answer.
#include "client/directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/run/clock.h"

namespace sextant::client {
namespace {

// Each address is a region of one node. They answer in the order in which they are asked.
class DirectoryTest : public ::testing::Test, private Transport {
 protected:
  void Shows(const std::string& region, RoleKind role, uint64_t epoch) {
    nodes_[region] = {.address = region,
                      .answers = true,
                      .node = region,
                      .role = role,
                      .phase = NodePhase::kOpen,
                      .epoch = epoch};
    nodes_[region].in_region = {
        .volume = VolumeId(9),
        .claim = {VolumeEpoch(epoch), role == RoleKind::kWriter ? region : ""}};
  }
  absl::StatusOr<std::string> Writer() {
    return directory_.Find(Preference::kWriter, run::Now(), [] { return false; });
  }

  std::map<std::string, NodeReport> nodes_;
  Directory directory_{{"eu", "us"}, /*seed=*/1, this};

 private:
  absl::StatusOr<std::unique_ptr<SqlStream>> Open(const std::string&, absl::Duration) override {
    return absl::UnimplementedError("no session is opened here");
  }
  void Ask(const std::vector<std::string>& addresses,
           const std::function<bool(const NodeReport&)>& hear) override {
    for (const std::string& address : addresses) {
      if (hear(nodes_.at(address))) return;
    }
  }
};

TEST_F(DirectoryTest, HearsEveryRegionFirstAndNeverGoesBack) {
  Shows("eu", RoleKind::kWriter, 1);
  Shows("us", RoleKind::kWriter, 459'000);
  EXPECT_EQ(Writer().value_or(""), "us");
  nodes_["us"] = {.address = "us"};
  directory_.Suspect("us");
  EXPECT_THAT(Writer().status().ToString(), ::testing::HasSubstr("has reached epoch 459000"));
}

TEST_F(DirectoryTest, ASessionStaysAtANodeThatHasFollowedThePromotionSince) {
  Shows("eu", RoleKind::kReader, 1);
  Shows("us", RoleKind::kWriter, 259'000);
  EXPECT_EQ(Writer().value_or(""), "us");
  EXPECT_TRUE(directory_.IsOutdated("eu"));
  Shows("eu", RoleKind::kReader, 259'000);
  EXPECT_FALSE(directory_.IsOutdated("eu"));
}

}  // namespace
}  // namespace sextant::client
