// AtomicFile: nothing has the name before it is whole, nothing is written over by accident.
#include "common/file/atomic_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>

#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::file {
namespace {

namespace fs = std::filesystem;
using testing::IsOkAndHolds;
using testing::StatusIs;

class AtomicFileTest : public ::testing::Test {
 protected:
  testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/file";
};

TEST_F(AtomicFileTest, HasItsNameOnceItIsFinished) {
  auto file = AtomicFile::Create(path_, Existing::kKeep);
  ASSERT_OK(file);
  ASSERT_OK(file->Append("one "));
  ASSERT_OK(file->Append("two"));
  EXPECT_FALSE(fs::exists(path_));
  ASSERT_OK(file->Commit());
  EXPECT_THAT(Read(path_), IsOkAndHolds("one two"));
  EXPECT_FALSE(fs::exists(path_ + ".partial"));
}

TEST_F(AtomicFileTest, LeavesNothingWhereItIsGivenUp) {
  { ASSERT_OK(AtomicFile::Create(path_, Existing::kKeep)->Append("half")); }
  EXPECT_TRUE(fs::is_empty(folder_.path()));
}

TEST_F(AtomicFileTest, WritesOverWhatAKilledProcessLeft) {
  std::ofstream(path_ + ".partial") << "much longer than what follows";
  auto file = AtomicFile::Create(path_, Existing::kKeep);
  ASSERT_OK(file);
  ASSERT_OK(file->Append("new"));
  ASSERT_OK(file->Commit());
  EXPECT_THAT(Read(path_), IsOkAndHolds("new"));
}

TEST_F(AtomicFileTest, IsPrivateFromTheStartWhateverWasThere) {
  for (const std::string& path : {path_, path_ + ".partial"}) {
    std::ofstream(path) << "old";
    fs::permissions(path, fs::perms::all);
  }
  std::ifstream opened_before(path_ + ".partial");
  auto file = AtomicFile::Create(path_, Existing::kReplace);
  ASSERT_OK(file);
  EXPECT_EQ(fs::status(file->partial().path()).permissions(), fs::perms{0600});
  ASSERT_OK(file->Append("secret"));
  ASSERT_OK(file->Commit());
  EXPECT_EQ(fs::status(path_).permissions(), fs::perms{0600});
  std::string seen;
  opened_before >> seen;
  EXPECT_EQ(seen, "old");
}

TEST_F(AtomicFileTest, DoesNotWriteThroughALink) {
  ASSERT_OK(WriteAtomically(folder_.path() + "/other", "kept"));
  fs::create_symlink(folder_.path() + "/other", path_ + ".partial");
  EXPECT_FALSE(WriteAtomically(path_, "secret").ok());
  EXPECT_THAT(Read(folder_.path() + "/other"), IsOkAndHolds("kept"));
}

TEST_F(AtomicFileTest, KeepsWhatIsThereUnlessToldOtherwise) {
  std::ofstream(path_) << "old";
  EXPECT_THAT(AtomicFile::Create(path_, Existing::kKeep),
              StatusIs(absl::StatusCode::kAlreadyExists));
  auto file = AtomicFile::Create(path_, Existing::kReplace);
  ASSERT_OK(file);
  ASSERT_OK(file->Append("new"));
  EXPECT_THAT(Read(path_), IsOkAndHolds("old"));
  ASSERT_OK(file->Commit());
  EXPECT_THAT(Read(path_), IsOkAndHolds("new"));
}

TEST_F(AtomicFileTest, KeepsWhatCameMeanwhile) {
  auto file = AtomicFile::Create(path_, Existing::kKeep);
  ASSERT_OK(file);
  std::ofstream(path_) << "another's";
  EXPECT_THAT(file->Commit(), StatusIs(absl::StatusCode::kAlreadyExists));
  EXPECT_THAT(Read(path_), IsOkAndHolds("another's"));
}

TEST_F(AtomicFileTest, IsWrittenByOneAtATime) {
  auto file = AtomicFile::Create(path_, Existing::kReplace);
  ASSERT_OK(file);
  ASSERT_OK(file->Append("first"));
  EXPECT_THAT(AtomicFile::Create(path_, Existing::kReplace), StatusIs(absl::StatusCode::kAborted));
  ASSERT_OK(file->Commit());
  EXPECT_THAT(Read(path_), IsOkAndHolds("first"));
  EXPECT_OK(AtomicFile::Create(path_, Existing::kReplace));
}

}  // namespace
}  // namespace sextant::file
