// Whose users a restored database gets, and how they come into its file.
#include "cli/operations/backup/restored_users.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backup/files/sparse_file.h"
#include "cli/operations/cluster/cluster_testing.h"
#include "common/file/atomic_file.h"
#include "common/raw/layout.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::cli {
namespace {

class RestoredUsersTest : public ::testing::Test {
 protected:
  static constexpr uint32_t kPageBytes = 8192;

  RestoredUsersTest() {
    cluster_.databases = {{{.name = "main", .endpoints = {"m"}}, {{}}},
                          {{.name = "shop", .volume = NamedVolume(2), .endpoints = {"s"}}, {{}}}};
    cluster_.status->volume = admin::VolumeView{.id = 1};
    file::WriteAtomically(path_, "").IgnoreError();
  }

  // The name of the database whose users the copy takes, or "its own".
  std::string TakesUsersOf(VolumeId volume, const absl::Status& answer = {},
                           const std::string& copy = "copy") const {
    const auto read = [&](const auto& /*nodes*/) -> absl::StatusOr<std::vector<auth::User>> {
      if (!answer.ok()) return answer;
      return std::vector{ann_};
    };
    const auto found = FindOriginalUsers(cluster_, volume, copy, read);
    if (!found.ok()) return found.status().ToString();
    return found->value_or(OriginalUsers{.database = "its own"}).database;
  }

  FakeCluster cluster_;
  const sextant::testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/restored.db";
  const auth::User ann_{"ann", auth::Role::kAdmin, auth::HashSecret("a")};
  const auth::User bob_{"bob",
                        auth::Role::kReader,
                        auth::HashSecret("b"),
                        {absl::FromUnixSeconds(4'000'000'000), auth::Target::kReplica}};
};

TEST_F(RestoredUsersTest, AnOriginalThatServesGivesItsUsers) {
  EXPECT_EQ(TakesUsersOf(NamedVolume(2)), "shop");
  EXPECT_EQ(TakesUsersOf(VolumeId(1)), "main");
  EXPECT_EQ(TakesUsersOf(NamedVolume(3)), "its own");
  EXPECT_EQ(TakesUsersOf(VolumeId(3)), "its own") << "the main of another cluster";
  EXPECT_EQ(TakesUsersOf(VolumeId(1), {}, "main"), "its own")
      << "an empty target has no users to give";
  EXPECT_EQ(TakesUsersOf(NamedVolume(2), absl::UnavailableError("no writer")), "its own");
  cluster_.databases[1].running.clear();
  EXPECT_EQ(TakesUsersOf(NamedVolume(2)), "its own");
}

TEST_F(RestoredUsersTest, ARefusedLoginEndsTheRestore) {
  EXPECT_THAT(TakesUsersOf(NamedVolume(2), absl::UnauthenticatedError("no")),
              ::testing::HasSubstr("SEXTANT_LOGIN"));
}

TEST_F(RestoredUsersTest, AFileChangesOnlyIfItsUsersDo) {
  ASSERT_OK(AssignUsersOfFile(path_, kPageBytes, {}));
  EXPECT_EQ(file::Read(path_).value(), "");
  ASSERT_OK(AssignUsersOfFile(path_, kPageBytes, {ann_, bob_}));
  EXPECT_THAT(UsersOfFile(path_).value(), ::testing::ElementsAre(ann_, bob_));
  const std::string before = file::Read(path_).value();
  EXPECT_EQ(before.size(), 3 * kPageBytes) << "the schema, the table and its key";
  ASSERT_OK(AssignUsersOfFile(path_, kPageBytes, {ann_, bob_}));
  EXPECT_TRUE(file::Read(path_).value() == before);
  ASSERT_OK(AssignUsersOfFile(path_, kPageBytes, {bob_}));
  EXPECT_THAT(UsersOfFile(path_).value(), ::testing::ElementsAre(bob_));
}

TEST_F(RestoredUsersTest, ARawVolumeKeepsThePagesOfItsEngine) {
  ASSERT_OK(AssignUsersOfFile(path_, kPageBytes, {ann_}));
  std::string system = file::Read(path_).value();
  std::string header = system.substr(0, kPageBytes);
  raw::MarkAsRaw(&header);
  system.replace(0, kPageBytes, header);
  std::string sparse;
  const auto take = [&](std::string_view piece) {
    sparse += piece;
    return absl::OkStatus();
  };
  backup::SparseWriter writer(kPageBytes, take, nullptr);
  for (size_t page = 0; page < 3; ++page) {
    ASSERT_OK(writer.Add(page, system.substr(page * kPageBytes, kPageBytes)));
  }
  const std::string of_engine(kPageBytes, 'e');
  for (uint64_t page = 1000; page < 1600; ++page) ASSERT_OK(writer.Add(page, of_engine));
  ASSERT_OK(writer.Finish(Lsn()).status());
  ASSERT_OK(file::WriteAtomically(path_, sparse));

  ASSERT_OK(AssignUsersOfFile(path_, kPageBytes, {bob_}));
  EXPECT_THAT(UsersOfFile(path_).value(), ::testing::ElementsAre(bob_));
  const auto changed = backup::SparseFile::Open(path_, nullptr);
  ASSERT_OK(changed.status());
  EXPECT_TRUE(changed->is_raw());
  ASSERT_EQ(changed->pages(), 603U);
  const client::PageEdit last = changed->Read(602, 1).value()[0];
  EXPECT_EQ(last.page, 1599U);
  EXPECT_TRUE(last.image == of_engine);
}

}  // namespace
}  // namespace sextant::cli
