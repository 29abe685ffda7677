// The fleet file's text, and what is refused.
#include "common/fleet/fleet_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_replace.h"

namespace sextant::fleet {
namespace {

using ::testing::HasSubstr;

FleetFile TwoRegions() {
  return {.storage_nodes = {{"m1-a", "a", "10.0.0.1:7100"}, {"m2-a", "b", "[::1]:7100"}},
          .databases = {{.name = "main",
                         .volume = VolumeId(0xa1),
                         .founders = {"m1-a", "gone"},
                         .compute_nodes = {{"main-1", "a", "m1:7200"}}}},
          .region = "eu",
          .other_regions = {{.name = "us",
                             .storage_nodes = {{"m1-a", "a", "10.1.0.1:7100"}},
                             .compute_nodes = {{"main-1", "a", "10.1.0.1:7200"}}}}};
}

std::string ErrorWith(const char* part, const char* replacement) {
  const absl::Status error =
      ParseFleetFile(absl::StrReplaceAll(FleetFileText(TwoRegions()), {{part, replacement}}))
          .status();
  EXPECT_TRUE(absl::IsInvalidArgument(error)) << error;
  return std::string(error.message());
}

TEST(FleetFileTest, ReadsWhatItWrites) {
  EXPECT_EQ(ParseFleetFile(FleetFileText(TwoRegions())), absl::StatusOr<FleetFile>(TwoRegions()));
  EXPECT_EQ(ParseFleetFile(FleetFileText({})), absl::StatusOr<FleetFile>(FleetFile()));
}

TEST(FleetFileTest, IgnoresUnknownKeysAndNeedsNoOptionalOnes) {
  const absl::StatusOr<FleetFile> file = ParseFleetFile(
      R"({"format": 1, "later": {}, "storage_nodes": [{"name": "a", "address": "h:1", "x": 1}],
          "databases": [{"name": "shop", "volume": "5e87a9db00000001", "compute_nodes": []}]})");
  ASSERT_TRUE(file.ok()) << file.status();
  EXPECT_EQ(file->FindDatabase("shop")->volume, VolumeId(0x5e87a9db00000001));
  EXPECT_EQ(file->FindDatabase("main"), nullptr);
}

TEST(FleetFileTest, SaysWhatIsWrong) {
  EXPECT_THAT(ErrorWith("\"format\": 1", "\"format\": 2"), HasSubstr("format 2"));
  EXPECT_THAT(ErrorWith("m1:7200", "m1"), HasSubstr("the address of main-1"));
  EXPECT_THAT(ErrorWith("m2-a", "m1-a"), HasSubstr("m1-a is listed twice"));
  EXPECT_THAT(ErrorWith("\"us\"", "\"eu\""), HasSubstr("region eu is listed twice"));
  EXPECT_THAT(ErrorWith("00000000000000a1", "a1"), HasSubstr("the volume of main"));
  EXPECT_THAT(ErrorWith("\"databases\"", "\"bases\""), HasSubstr("databases"));
  EXPECT_FALSE(ParseFleetFile("").ok());
  EXPECT_THAT(ReadFleetFile("no/such/fleet.json").status().ToString(), HasSubstr("no/such/fleet"));
}

}  // namespace
}  // namespace sextant::fleet
