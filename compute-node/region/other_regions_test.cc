// Whose log a region follows, and when it may begin to write.
#include "compute-node/region/other_regions.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::server {
namespace {

using ::testing::HasSubstr;
using testing::StatusIs;
using Answer = absl::StatusOr<v1::ComputeStatus>;

const std::vector<ComputeNodeAddress> kNodes = {{"eu", "eu:1"}, {"eu", "eu:2"}, {"ap", "ap:1"}};

Answer Node(const std::string& role, uint64_t epoch, uint64_t vdl,
            const std::string& phase = "open") {
  v1::ComputeStatus status;
  status.set_role(role);
  status.set_phase(phase);
  status.set_epoch(epoch);
  status.set_vdl(vdl);
  return status;
}

const Answer kSilent = absl::UnavailableError("does not answer");

TEST(NewestOfTest, FollowsWhoWritesThenWhoHasMore) {
  const auto address = [](const std::vector<Answer>& answers, uint64_t epoch, uint64_t vdl) {
    const auto origin = NewestOf(kNodes, answers, VolumeEpoch(epoch), Lsn(vdl));
    return origin ? origin->address : "none";
  };
  EXPECT_EQ(address({Node("reader", 5, 90), Node("writer", 5, 90), Node("mirror", 5, 95)}, 5, 90),
            "eu:2");
  EXPECT_EQ(address({kSilent, kSilent, Node("mirror", 5, 95)}, 5, 90), "ap:1");
  EXPECT_EQ(address({kSilent, kSilent, Node("mirror", 6, 80)}, 5, 90), "ap:1") << "it was left so";
  EXPECT_EQ(address({kSilent, kSilent, Node("mirror", 5, 90)}, 5, 90), "none") << "as much";
  EXPECT_EQ(address({Node("writer", 5, 90, "recovering"), kSilent, kSilent}, 5, 90), "none");
  EXPECT_EQ(address({Node("writer", 5, 999), kSilent, kSilent}, 1000, 90), "none")
      << "it was succeeded, and does not know";
  EXPECT_EQ(address({Node("writer", 5, 999), kSilent, Node("writer", 1000, 95)}, 5, 90), "ap:1");
}

TEST(CheckHandedOverTest, ComparesOnlyWithinOnePromotion) {
  const auto check = [](const Answer& ap) {
    return CheckHandedOver(kNodes, {Node("mirror", 207'001, 90), kSilent, ap}, Lsn(90),
                           VolumeEpoch(207'000));
  };
  Answer replaced = Node("mirror", 0, 0, "replaced");
  replaced->set_replaced_by(207'000);
  EXPECT_OK(check(replaced));
  EXPECT_OK(check(Node("writer", 5, 999))) << "its commits are lost whoever is promoted";
  EXPECT_THAT(check(Node("mirror", 403'000, 80)),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("epoch 403000")));
}

TEST(CheckHandedOverTest, AsksForEveryRegion) {
  const auto check = [](const std::vector<Answer>& answers) {
    return CheckHandedOver(kNodes, answers, Lsn(90));
  };
  EXPECT_OK(check({Node("reader", 5, 90), Node("mirror", 6, 90), Node("mirror", 5, 70)}));
  const auto refuses = [&](const std::vector<Answer>& answers, const std::string& why,
                           absl::StatusCode code = absl::StatusCode::kFailedPrecondition) {
    EXPECT_THAT(check(answers), StatusIs(code, HasSubstr(why)));
  };
  refuses({Node("writer", 5, 90), Node("mirror", 5, 90), Node("mirror", 5, 70)}, "eu writes");
  refuses({Node("mirror", 5, 90), Node("mirror", 5, 90), kSilent}, "ap does not answer",
          absl::StatusCode::kUnavailable);
  refuses({Node("reader", 5, 90), kSilent, Node("mirror", 5, 70)}, "eu does not answer",
          absl::StatusCode::kUnavailable);
  refuses({Node("mirror", 6, 91), kSilent, Node("mirror", 5, 70)}, "through lsn 91");
  refuses({Node("mirror", 6, 91), Node("mirror", 6, 80), Node("mirror", 5, 70)}, "through lsn 91");
  EXPECT_THAT(check({Node("mirror", 0, 0, "waiting"), kSilent, Node("mirror", 5, 70)}),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("eu has not opened")));
}

}  // namespace
}  // namespace sextant::server
