// WholeFile: nothing has the name before it is whole, nothing is written over by accident.
#include "common/file/atomic_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>

#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;
using testing::IsOkAndHolds;
using testing::StatusIs;
using Existing = WholeFile::Existing;

class WholeFileTest : public ::testing::Test {
 protected:
  testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/file";
};

TEST_F(WholeFileTest, HasItsNameOnceItIsFinished) {
  auto file = WholeFile::Create(path_, Existing::kKeep);
  ASSERT_OK(file);
  ASSERT_OK(file->Append("one "));
  ASSERT_OK(file->Append("two"));
  EXPECT_FALSE(fs::exists(path_));
  ASSERT_OK(file->Finish());
  EXPECT_THAT(ReadWhole(path_), IsOkAndHolds("one two"));
  EXPECT_FALSE(fs::exists(file->partial_path()));
}

TEST_F(WholeFileTest, LeavesNothingWhereItIsGivenUp) {
  { ASSERT_OK(WholeFile::Create(path_, Existing::kKeep)->Append("half")); }
  EXPECT_TRUE(fs::is_empty(folder_.path()));
}

TEST_F(WholeFileTest, WritesOverWhatAKilledProcessLeft) {
  std::ofstream(path_ + ".partial") << "much longer than what follows";
  auto file = WholeFile::Create(path_, Existing::kKeep);
  ASSERT_OK(file);
  ASSERT_OK(file->Append("new"));
  ASSERT_OK(file->Finish());
  EXPECT_THAT(ReadWhole(path_), IsOkAndHolds("new"));
}

TEST_F(WholeFileTest, KeepsWhatIsThereUnlessToldOtherwise) {
  std::ofstream(path_) << "old";
  EXPECT_THAT(WholeFile::Create(path_, Existing::kKeep),
              StatusIs(absl::StatusCode::kAlreadyExists));
  auto file = WholeFile::Create(path_, Existing::kReplace);
  ASSERT_OK(file);
  ASSERT_OK(file->Append("new"));
  EXPECT_THAT(ReadWhole(path_), IsOkAndHolds("old"));
  ASSERT_OK(file->Finish());
  EXPECT_THAT(ReadWhole(path_), IsOkAndHolds("new"));
}

TEST_F(WholeFileTest, KeepsWhatCameMeanwhile) {
  auto file = WholeFile::Create(path_, Existing::kKeep);
  ASSERT_OK(file);
  std::ofstream(path_) << "another's";
  EXPECT_THAT(file->Finish(), StatusIs(absl::StatusCode::kAlreadyExists));
  EXPECT_THAT(ReadWhole(path_), IsOkAndHolds("another's"));
}

TEST_F(WholeFileTest, IsWrittenByOneAtATime) {
  auto file = WholeFile::Create(path_, Existing::kReplace);
  ASSERT_OK(file);
  ASSERT_OK(file->Append("first"));
  EXPECT_THAT(WholeFile::Create(path_, Existing::kReplace), StatusIs(absl::StatusCode::kAborted));
  ASSERT_OK(file->Finish());
  EXPECT_THAT(ReadWhole(path_), IsOkAndHolds("first"));
  EXPECT_OK(WholeFile::Create(path_, Existing::kReplace));
}

}  // namespace
}  // namespace sextant::backup
