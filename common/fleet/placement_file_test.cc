// A console gets the controller's report only while it is current.
#include "common/fleet/placement_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "tests/support/temporary_folder.h"

namespace sextant::fleet {
namespace {

class PlacementFileTest : public ::testing::Test {
 protected:
  // The report and the overview as text, or why there is none.
  std::string ReadAfter(int seconds) const {
    const auto file = ReadPlacementFile(path_, written_ + absl::Seconds(seconds));
    if (!file.ok()) return std::string(file.status().message());
    return file->at("report").dump() + file->at("overview").dump();
  }

  const testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/placement.json";
  const absl::Time written_ = absl::FromUnixSeconds(1'000'000);
};

TEST_F(PlacementFileTest, AReportIsUnknownOnceItIsOldOrWithdrawn) {
  ASSERT_TRUE(WritePlacementFile(path_, {{"moves_left", 3}}, {{"events", 1}}, written_).ok());
  EXPECT_EQ(ReadAfter(10), R"({"moves_left":3}{"events":1})");
  EXPECT_THAT(ReadAfter(11), ::testing::HasSubstr("does not report"));
  EXPECT_THAT(ReadAfter(-11), ::testing::HasSubstr("does not report")) << "the clock was set back";
  ASSERT_TRUE(WritePlacementFile(path_, nullptr, {{"events", 2}}, written_).ok());
  EXPECT_EQ(ReadAfter(0), R"(null{"events":2})");
}

TEST_F(PlacementFileTest, AMissingOrDamagedFileIsNoReport) {
  EXPECT_THAT(ReadAfter(0), ::testing::HasSubstr("cannot"));
  for (const char* text : {"", "[]", R"({"format":1,"observed_ms":"now","report":{}})",
                           R"({"format":2,"observed_ms":1000000000,"report":{}})"}) {
    std::ofstream(path_) << text;
    EXPECT_THAT(ReadAfter(0), ::testing::HasSubstr("is damaged")) << text;
  }
}

}  // namespace
}  // namespace sextant::fleet
