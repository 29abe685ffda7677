// What a change of a user means for the branches of the database.
#include "cli/operations/users/user_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/operations/users/user_change.h"
#include "tests/support/status_matchers.h"

namespace sextant::cli {
namespace {

using ::sextant::testing::IsOkAndHolds;
using ::sextant::testing::StatusIs;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

auth::User Somebody(const std::string& name, auth::Role role, const std::string& password = "") {
  return {name, role, auth::HashSecret(name + password)};
}

class FollowParentTest : public ::testing::Test {
 protected:
  const auth::User ann_ = Somebody("ann", auth::Role::kAdmin);
  const auth::User eve_ = Somebody("eve", auth::Role::kAdmin);
  const auth::User bob_ = Somebody("bob", auth::Role::kWriter);
};

TEST_F(FollowParentTest, OnlyTheSamePasswordEnds) {
  const UserRevision removal{.before = bob_, .users = {ann_}};
  EXPECT_THAT(FollowParent({ann_, bob_}, removal, false), IsOkAndHolds(ElementsAre(ann_)));
  const auth::User other = Somebody("bob", auth::Role::kWriter, "own");
  EXPECT_THAT(FollowParent({ann_, other}, removal, false), IsOkAndHolds(ElementsAre(ann_, other)));
}

TEST_F(FollowParentTest, ANewPasswordKeepsTheRoleInTheBranch) {
  const UserRevision renewal{bob_, Somebody("bob", auth::Role::kWriter, "new"), {}};
  EXPECT_THAT(FollowParent({Somebody("bob", auth::Role::kAdmin)}, renewal, false),
              IsOkAndHolds(ElementsAre(Somebody("bob", auth::Role::kAdmin, "new"))));
}

TEST_F(FollowParentTest, ARoleFallsButNeverRises) {
  const auth::User reader = Somebody("bob", auth::Role::kReader);
  EXPECT_THAT(FollowParent({ann_, bob_}, {bob_, reader, {}}, false),
              IsOkAndHolds(ElementsAre(ann_, reader)));
  EXPECT_FALSE((UserRevision{reader, bob_, {}}.Withdraws()));
}

TEST_F(FollowParentTest, ABranchKeepsAnAdmin) {
  const UserRevision removal{.before = ann_, .users = {bob_, eve_}};
  EXPECT_THAT(FollowParent({ann_, bob_}, removal, false), IsOkAndHolds(ElementsAre(bob_, eve_)));
  EXPECT_THAT(FollowParent({ann_}, removal, false), IsOkAndHolds(ElementsAre(eve_)));
  EXPECT_THAT(FollowParent({ann_, Somebody("eve", auth::Role::kReader, "own")}, removal, false),
              StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST_F(FollowParentTest, ABranchIsNotOpenedToAll) {
  EXPECT_THAT(FollowParent({ann_}, {.before = ann_}, /*has_certificate=*/false),
              StatusIs(absl::StatusCode::kFailedPrecondition));
  EXPECT_THAT(FollowParent({ann_}, {.before = ann_}, /*has_certificate=*/true),
              IsOkAndHolds(IsEmpty()));
}

TEST(BranchesBelowTest, AreAllDescendantsAndNoOthers) {
  const auto listed = [](const char* name, uint32_t volume, uint32_t parent = 0) {
    ListedDatabase database{
        {.name = name, .volume = volume == 1 ? VolumeId() : NamedVolume(volume)}};
    const VolumeId origin = parent == 1 ? VolumeId(1) : NamedVolume(parent);
    if (parent != 0) database.view.branch = volume::Branch{{.volume = origin}};
    return database;
  };
  const std::vector<ListedDatabase> databases = {listed("main", 1),       listed("second", 3, 2),
                                                 listed("first", 2, 1),   listed("shop", 4),
                                                 listed("of-shop", 5, 4), listed("orphan", 6, 99)};
  const auto below = [&](const std::string& name) {
    std::vector<std::string> names;
    for (const auto& each : BranchesBelow(databases, name)) names.push_back(each.view.name);
    return names;
  };
  EXPECT_THAT(below("main"), ::testing::UnorderedElementsAre("first", "second", "orphan"));
  EXPECT_THAT(below("shop"), ElementsAre("of-shop", "orphan"));
  EXPECT_THAT(below("first"), ElementsAre("second"));
  EXPECT_THAT(below("second"), IsEmpty());
}

}  // namespace
}  // namespace sextant::cli
