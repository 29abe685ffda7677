// Which peers are refused for their release, and what the previous release must hear.
#include "common/rpc/release_wire.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/rpc/status_wire.h"
#include "common/rpc/storage_wire.h"

namespace sextant::rpc {
namespace {

TEST(Release, IsComparedByItsNumbers) {
  for (const std::string_view fit : {kOldestPeer, kThisRelease}) {
    EXPECT_TRUE(CheckRelease("m1", fit).ok()) << fit;
  }
  for (const char* fit : {"0.100.0", "1.0.0", "10.2"}) EXPECT_TRUE(CheckRelease("m1", fit).ok());
  for (const char* old : {"0.1.0", "0.7.99", "0.7-rc9", "0", "", "new"}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(CheckRelease("m1", old))) << old;
  }
  EXPECT_THAT(CheckRelease("m1", "").ToString(),
              ::testing::HasSubstr(Text("change to ", kOldestPeer, " first, or stop all nodes")));
}

TEST(Release, AStorageNodeIsJudgedByWhatItTellsOrElseByItsClock) {
  v1::NodeStatus status;
  status.set_node("az1-a");
  EXPECT_THAT(FromPeer(status).status().ToString(),
              ::testing::HasSubstr("storage node az1-a has a release before"));
  status.mutable_clock();
  EXPECT_TRUE(FromPeer(status).ok());
  status.set_release("0.7.0");
  EXPECT_FALSE(FromPeer(status).ok());
}

TEST(Release, AComputeNodeIsJudgedLikewiseUnlessItWithholdsItsStatus) {
  v1::ComputeStatus status;
  status.set_node("writer");
  EXPECT_THAT(RefusalIn(status).ToString(),
              ::testing::HasSubstr("compute node writer has a release before"));
  v1::ComputeStatus withheld = status;
  withheld.mutable_refusal()->set_code(static_cast<uint32_t>(absl::StatusCode::kUnauthenticated));
  EXPECT_TRUE(absl::IsUnauthenticated(RefusalIn(withheld)));
  status.mutable_clock();
  EXPECT_TRUE(RefusalIn(status).ok());
}

TEST(Release, ThePreviousOneHearsWhatItNeeds) {
  v1::NodeStatus storage;
  TellRelease(&storage);
  EXPECT_EQ(storage.release(), kThisRelease);
  EXPECT_TRUE(storage.knows_terms() && storage.knows_databases() && storage.knows_raw_volumes());
  v1::ComputeStatus compute;
  TellRelease(&compute);
  EXPECT_EQ(compute.release(), kThisRelease);
  EXPECT_TRUE(compute.takes_edges() && compute.knows_raw_volumes() && compute.archives_shards());
  v1::RaiseEpochRequest claim;
  ToProto(protocol::RaiseEpochRequest(), &claim);
  EXPECT_EQ(claim.release(), kThisRelease);
  EXPECT_TRUE(claim.waits_for_leases());
}

}  // namespace
}  // namespace sextant::rpc
