// Sizes and points in time as text.
#include "common/base/format.h"

#include <gtest/gtest.h>

namespace sextant {
namespace {

TEST(SizeTextTest, HasBinaryUnitsAndThreeDigits) {
  EXPECT_EQ(SizeText(0), "0 B");
  EXPECT_EQ(SizeText(1023), "1023 B");
  EXPECT_EQ(SizeText(1024), "1 KiB");
  EXPECT_EQ(SizeText(4000), "3.91 KiB");
  EXPECT_EQ(SizeText(91'200'000), "87 MiB");
  EXPECT_EQ(SizeText(25 << 19), "12.5 MiB");
  EXPECT_EQ(SizeText(800'000'000'000), "745 GiB");
  EXPECT_EQ(SizeText(UINT64_MAX), "16384 PiB");
}

TEST(UtcTextTest, CutsTheFractionWithoutRounding) {
  const absl::Time time = absl::FromUnixMicros(86'405'999'900);
  EXPECT_EQ(UtcText(time), "1970-01-02T00:00:05Z");
  EXPECT_EQ(UtcText(time, 3), "1970-01-02T00:00:05.999Z");
  EXPECT_EQ(UtcText(time, 6), "1970-01-02T00:00:05.999900Z");
}

}  // namespace
}  // namespace sextant
