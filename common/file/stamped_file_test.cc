// A stamped file notices copies of itself, and nothing else.
#include "common/file/stamped_file.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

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

TEST(StampedFileTest, NoticesAnotherMachineByItsNetworkCards) {
  const testing::TemporaryFolder folder;
  const std::string path = folder.path() + "/file", net = folder.path() + "/net";
  const auto add = [&net](const std::string& name, const char* address, bool is_card) {
    const std::string interface = net + "/" + name;
    std::filesystem::create_directories(is_card ? interface + "/device" : interface);
    std::ofstream(interface + "/address") << address << "\n";
    std::ofstream(interface + "/addr_assign_type") << "0\n";
  };
  add("lo", "00:00:00:00:00:00", /*is_card=*/false);
  add("eth0", "52:54:00:00:00:01", /*is_card=*/true);
  ASSERT_OK(WriteStamped(path, "content", net));
  add("eth1", "52:54:00:00:00:02", /*is_card=*/true);
  EXPECT_FALSE(ReadStamped(path, net).value().is_copy);
  std::filesystem::remove_all(net + "/eth0");
  EXPECT_TRUE(ReadStamped(path, net).value().is_copy);
  EXPECT_EQ(ReadStamped(path, net).value().content, "content");
  std::filesystem::remove_all(net + "/eth1");
  EXPECT_FALSE(ReadStamped(path, net).value().is_copy) << "as in a container";
}

}  // namespace
}  // namespace sextant::file
