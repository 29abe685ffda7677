// Files and directories: short reads, error codes, permissions.
#include "common/file/file.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "common/base/text.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::file {
namespace {

using ::testing::HasSubstr;
using testing::IsOkAndHolds;
using testing::StatusIs;

class FileTest : public ::testing::Test {
 protected:
  ~FileTest() override { ::umask(umask_); }
  std::filesystem::perms Mode() const { return std::filesystem::status(path_).permissions(); }

  const mode_t umask_ = ::umask(0);
  testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/entry";
};

TEST_F(FileTest, ReadsWhatWasWrittenUpToTheEnd) {
  const auto file = File::Open(path_, O_RDWR | O_CREAT);
  ASSERT_OK(file);
  EXPECT_EQ(Mode(), std::filesystem::perms{0600});
  ASSERT_OK(file->Write("abcdef"));
  ASSERT_OK(file->WriteAt(1, "XY"));
  ASSERT_OK(file->Truncate(5));
  EXPECT_THAT(file->ReadAt(2, 100), IsOkAndHolds("Yde"));
  EXPECT_THAT(file->ReadAt(9, 100), IsOkAndHolds(""));
  EXPECT_THAT(Read(path_), IsOkAndHolds("aXYde"));
}

TEST_F(FileTest, ReadsAPipeWhoseSizeIsUnknown) {
  int ends[2];
  ASSERT_EQ(::pipe(ends), 0);
  const std::string text(20'000, 'x');
  ASSERT_EQ(::write(ends[1], text.data(), text.size()), 20'000);
  ::close(ends[1]);
  EXPECT_THAT(Read(Text("/proc/self/fd/", ends[0])), IsOkAndHolds(text));
  ::close(ends[0]);
}

TEST_F(FileTest, ErrorsHaveACodeAndNameThePath) {
  EXPECT_THAT(Read(path_), StatusIs(absl::StatusCode::kNotFound, HasSubstr(path_)));
  EXPECT_THAT(Read(folder_.path()), StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_THAT(File::Open("/dev/full", O_WRONLY)->Write("x"),
              StatusIs(absl::StatusCode::kResourceExhausted));
}

TEST_F(FileTest, MakesPrivateDirectoriesAndRemovesThem) {
  EXPECT_THAT(MakePrivateDirectory(path_ + "/inner"), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK(MakePrivateDirectory(path_ + "/"));
  EXPECT_EQ(Mode(), std::filesystem::perms{0700});
  ::chmod(path_.c_str(), 0755);
  ASSERT_OK(MakePrivateDirectory(path_));
  EXPECT_EQ(Mode(), std::filesystem::perms{0755});
  RestrictToOwner(path_);
  EXPECT_EQ(Mode(), std::filesystem::perms{0700});
  std::ofstream(path_ + "/file") << "x";
  ASSERT_OK(RemoveDirectory(path_));
  EXPECT_TRUE(std::filesystem::is_empty(folder_.path()));
  EXPECT_OK(RemoveDirectory(path_));
}

}  // namespace
}  // namespace sextant::file
