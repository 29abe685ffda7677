// A stamped file notices copies of itself, and nothing else.
#include "common/file/stamped_file.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::file {
namespace {

TEST(StampedFileTest, TellsACopyFromARenamedFile) {
  const testing::TemporaryFolder folder;
  const std::string path = folder.path() + "/file", copy = path + ".copy", moved = path + ".moved";
  ASSERT_OK(WriteStamped(path, "old"));
  std::filesystem::copy_file(path, copy);
  std::filesystem::rename(path, moved);
  EXPECT_FALSE(ReadStamped(moved).value().is_copy);
  EXPECT_TRUE(ReadStamped(copy).value().is_copy);
  EXPECT_EQ(ReadStamped(copy).value().content, "old");

  ASSERT_OK(WriteStamped(moved, "new"));
  std::filesystem::copy_file(copy, moved, std::filesystem::copy_options::overwrite_existing);
  EXPECT_TRUE(ReadStamped(moved).value().is_copy) << "it was restored in place";
}

}  // namespace
}  // namespace sextant::file
