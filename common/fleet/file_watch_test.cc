// Which texts of a changing file reach a server, and which lists of a configuration are reloaded.
#include "common/fleet/file_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "common/fleet/config_lists.h"
#include "tests/support/temporary_folder.h"

namespace sextant::fleet {
namespace {

using ::testing::ElementsAre;

class ChangingFileTest : public ::testing::Test {
 protected:
  void Write(const std::string& text) const { std::ofstream(path_) << text; }

  const testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/nodes";
};

TEST_F(ChangingFileTest, EachSettledTextIsUsedOnce) {
  std::vector<std::string> used;
  FileWatch watch(path_, [&used](const std::string& text) {
    used.push_back(text);
    return text == "bad" ? absl::InvalidArgumentError("bad") : absl::OkStatus();
  });
  const auto settle = [&watch] {
    for (int check = 0; check < 3; ++check) watch.Check();
  };
  Write("first");
  settle();
  Write("sec");
  watch.Check();
  Write("second");
  settle();
  Write("bad");
  settle();
  std::filesystem::remove(path_);
  settle();
  Write("second");
  settle();
  EXPECT_THAT(used, ElementsAre("first", "second", "bad", "second"));
}

TEST_F(ChangingFileTest, AListFromTheCommandLineIsNotReloaded) {
  Write("peer: [a]\nspare: [overridden]\n");
  const ConfigLists config(path_, {{"peer", {"a"}}, {"spare", {"flag"}}, {"later", {}}});
  ASSERT_TRUE(config.can_change());
  const ConfigLists::Lists expected = {{"peer", {}}, {"spare", {"flag"}}, {"later", {"x", "y"}}};
  EXPECT_EQ(config.Parse("spare: [b]\nlater: [x, y]\n").value_or(ConfigLists::Lists()), expected);
  EXPECT_FALSE(config.Parse("").ok());
  EXPECT_FALSE(config.Parse("peer: [").ok());
  EXPECT_FALSE(ConfigLists("", {{"peer", {}}}).can_change());
}

}  // namespace
}  // namespace sextant::fleet
