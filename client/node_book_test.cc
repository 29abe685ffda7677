// Which node a client asks, by what nodes say of themselves.
#include "client/node_book.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace sextant::client {
namespace {

using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

NodeReport Writer(const std::string& address, uint64_t epoch, NodePhase phase = NodePhase::kOpen) {
  return {.address = address,
          .answers = true,
          .node = "n-" + address,
          .role = RoleKind::kWriter,
          .phase = phase,
          .epoch = epoch};
}
NodeReport Reader(const std::string& address) {
  return {.address = address,
          .answers = true,
          .node = "n-" + address,
          .role = RoleKind::kReader,
          .phase = NodePhase::kFollowing,
          .epoch = 3};
}

TEST(NodeBook, TakesTheOpenWriterOfTheHighestEpoch) {
  NodeBook book({"a", "b", "c"});
  EXPECT_EQ(book.Writer(), std::nullopt);
  book.Heard(Writer("a", 3));
  EXPECT_EQ(book.Writer(), "a");
  book.Heard(Writer("b", 4, NodePhase::kRecovering));
  EXPECT_EQ(book.Writer(), "a") << "one that still recovers serves nobody";
  book.Heard(Writer("b", 4));
  EXPECT_EQ(book.Writer(), "b");
  book.Heard(Writer("a", 3));
  EXPECT_EQ(book.Writer(), "b") << "an old writer that has not noticed yet";
}

TEST(NodeBook, ABlockedWriterIsLeftOnlyForAHigherEpoch) {
  NodeBook book({"a", "b"});
  book.Heard(Writer("a", 3, NodePhase::kBlocked));
  book.Heard(Writer("b", 2));
  EXPECT_THAT(book.Choices(Preference::kWriter), ElementsAre("a"));
  EXPECT_FALSE(book.ShouldLeave("a", Preference::kWriter, /*holds_state=*/false));
  book.Heard(Writer("b", 4));
  EXPECT_TRUE(book.ShouldLeave("a", Preference::kWriter, /*holds_state=*/true));
}

TEST(NodeBook, EpochsOfAnotherVolumeDoNotCount) {
  NodeBook book({"a"});
  book.Heard(Writer("a", 7));
  NodeReport report = Writer("a", 1);
  book.Heard(report);
  EXPECT_FALSE(book.IsFit("a"));
  report.volume = VolumeId(2);
  book.Heard(report);
  EXPECT_TRUE(book.IsFit("a"));
}

TEST(NodeBook, ATargetOverrulesThePreference) {
  NodeBook book({"a", "b", "reports"});
  NodeReport reports = Reader("reports");
  reports.is_read_only = true;
  for (const NodeReport& report : {Writer("a", 3), Reader("b"), reports}) book.Heard(report);
  EXPECT_THAT(book.Choices(Preference::kAny), UnorderedElementsAre("a", "b"));
  EXPECT_THAT(book.Choices(Preference::kReader, auth::Target::kPrimary), ElementsAre("a"));
  EXPECT_THAT(book.Choices(Preference::kWriter, auth::Target::kReplica), ElementsAre("b"));
  EXPECT_THAT(book.Choices(Preference::kWriter, auth::Target::kReadOnly), ElementsAre("reports"));
  book.Suspect("b");
  EXPECT_THAT(book.Choices(Preference::kReader, auth::Target::kReplica), ElementsAre());
  EXPECT_THAT(book.Choices(Preference::kReader), ElementsAre("a"));
}

NodeReport InRegion(NodeReport report, uint64_t epoch, const std::string& writes = "") {
  report.in_region = {.volume = VolumeId(9), .claim = {VolumeEpoch(epoch), writes}};
  return report;
}

TEST(NodeBook, NeverGoesBackToARegionThatAPromotionLeftBehind) {
  NodeBook book({"eu", "eu-reader", "us"});
  book.Heard(InRegion(Writer("eu", 1), 1, "eu"));
  EXPECT_TRUE(book.has_unasked_region());
  book.Heard(InRegion(Reader("eu-reader"), 1));
  book.Heard(InRegion(Writer("us", 207'000), 207'000, "us"));
  EXPECT_THAT(book.Choices(Preference::kAny), ElementsAre("us"));
  EXPECT_TRUE(book.IsOutdated("eu")) << "open sessions leave it, too";

  book.Heard({.address = "us", .answers = false});
  book.Heard(InRegion(Writer("eu", 2), 2, "eu"));
  EXPECT_THAT(book.Choices(Preference::kAny), ElementsAre());
  book.Heard(InRegion(Reader("eu-reader"), 0));
  EXPECT_THAT(book.Choices(Preference::kAny), ElementsAre()) << "it may yet open at epoch 2";
  book.Heard(InRegion(Reader("eu-reader"), 207'000));
  EXPECT_THAT(book.Choices(Preference::kAny), ElementsAre("eu-reader"));
}

TEST(NodeBook, LearnsOfAPromotionFromAReplacedRegion) {
  NodeBook book({"eu", "ap"});
  NodeReport replaced = InRegion(Reader("ap"), 207'000);
  replaced.in_region->is_replaced = true;
  book.Heard(replaced);
  book.Heard(InRegion(Writer("eu", 1), 1, "eu"));
  EXPECT_THAT(book.Choices(Preference::kAny), ElementsAre());
}

TEST(NodeBook, ASuspectIsTakenAgainOnceItAnswers) {
  NodeBook book({"a"});
  book.Heard(Writer("a", 3));
  book.Suspect("a");
  EXPECT_EQ(book.Writer(), std::nullopt);
  book.Heard({.address = "a", .answers = false});
  EXPECT_EQ(book.Writer(), std::nullopt);
  book.Heard(Writer("a", 3));
  EXPECT_EQ(book.Writer(), "a");
}

TEST(NodeBook, WhoIsLateOnceIsAskedAgain) {
  NodeBook book({"a", "b"});
  book.Heard(Writer("a", 3));
  const NodeReport late{.address = "b", .answers = false, .is_slow = true};
  book.Heard(late);
  EXPECT_TRUE(book.has_unasked());
  book.Heard(late);
  EXPECT_FALSE(book.has_unasked()) << "it may be paused, and nobody waits for that for ever";
}

TEST(NodeBook, ReadsGoWhereTheyAreWanted) {
  NodeBook book({"a", "b", "c"});
  book.Heard(Writer("a", 3));
  EXPECT_THAT(book.Choices(Preference::kReader), ElementsAre("a")) << "there is no other";
  book.Heard(Reader("b"));
  book.Heard(Reader("c"));
  EXPECT_THAT(book.Choices(Preference::kWriter), ElementsAre("a"));
  EXPECT_THAT(book.Choices(Preference::kReader), UnorderedElementsAre("b", "c"));
  EXPECT_THAT(book.Choices(Preference::kAny), UnorderedElementsAre("a", "b", "c"));
  book.Suspect("b");
  EXPECT_THAT(book.Choices(Preference::kReader), ElementsAre("c"));
}

TEST(NodeBook, LearnsNodesButNotASecondAddressOfOneThatAnswers) {
  NodeBook book({"forwarded:1"});
  NodeReport report = Writer("forwarded:1", 3);
  report.node = "writer";
  report.compute_nodes = {{"writer", "inside:7010"}, {"reader-1", "inside:7011"}, {"", ""}};
  book.Heard(report);
  EXPECT_THAT(book.addresses(), ElementsAre("forwarded:1", "inside:7011"));
  book.Hint("writer", "inside:7010");
  EXPECT_THAT(book.addresses(), ElementsAre("forwarded:1", "inside:7011"));
  book.Heard({.address = "forwarded:1", .answers = false});
  book.Hint("writer", "inside:7010");
  EXPECT_THAT(book.addresses(), ElementsAre("forwarded:1", "inside:7011", "inside:7010"));
}

// The answer of `node`, one of w and r, which was asked at `address` and has another one.
NodeReport Through(const std::string& address, const std::string& node) {
  NodeReport report = node == "w" ? Writer(address, 3) : Reader(address);
  report.node = node;
  report.compute_nodes = {{"w", "w:1"}, {"r", "r:1"}};
  if (address != node + ":1") report.nodes_behind = {"r", "w"};
  return report;
}

TEST(NodeBook, AnEndpointThatIsNoNodesOwnAddressIsNeverChosen) {
  NodeBook book({"lb:1"});
  book.Heard(Through("lb:1", "r"));
  EXPECT_THAT(book.Choices(Preference::kAny), ElementsAre("r@lb:1"));
  EXPECT_THAT(book.addresses(), ElementsAre("lb:1", "w:1", "r@lb:1", "w@lb:1"));
  book.Heard(Through("w@lb:1", "w"));
  EXPECT_EQ(book.Writer(), "w@lb:1");
  EXPECT_FALSE(book.has_unasked()) << "nobody waits for its own address, which may lead nowhere";
  book.Heard(Through("w:1", "w"));
  EXPECT_EQ(book.Writer(), "w:1") << "which is better where it works";
}

TEST(NodeBook, ALostNodeIsNotSoughtAtTheForwardedPortOfAnother) {
  NodeBook book({"host:1", "host:2"});
  book.Heard(Through("host:1", "w"));
  book.Heard(Through("host:2", "r"));
  book.Heard({.address = "w@host:1"});
  EXPECT_THAT(book.addresses(), ::testing::Contains("w@host:1"));
  EXPECT_THAT(book.addresses(), ::testing::Not(::testing::Contains("w@host:2")));
}

TEST(NodeBook, AReaderThatLagsIsUnfitUntilItHasCaughtUp) {
  NodeBook book({"a", "b"});
  book.Heard(Writer("a", 3));
  NodeReport lagging = Reader("b");
  lagging.is_lagging = true;
  book.Heard(lagging);
  EXPECT_FALSE(book.IsFit("b"));
  EXPECT_EQ(book.Choices(Preference::kReader).front(), "a");
  book.Heard(Reader("b"));
  EXPECT_EQ(book.Choices(Preference::kReader).front(), "b");
}

}  // namespace
}  // namespace sextant::client
