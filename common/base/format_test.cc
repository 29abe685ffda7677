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

TEST(TimeGrammarTest, ReadsPeriods) {
  const std::pair<const char*, absl::Duration> cases[] = {
      {"0", absl::ZeroDuration()},
      {"5ns", absl::Nanoseconds(5)},
      {"200us", absl::Microseconds(200)},
      {"80ms", absl::Milliseconds(80)},
      {".5s", absl::Milliseconds(500)},
      {"90M", absl::Minutes(90)},
      {"1h30m", absl::Minutes(90)},
      {"30m 1h", absl::Minutes(90)},
      {"+1h", absl::Hours(1)},
      {"7d", absl::Hours(168)},
      {"2 D", absl::Hours(48)},
      {"1.5d", absl::Hours(36)},
      {"1d12h", absl::Hours(36)},
      {"1e1d", absl::Hours(240)},
      {"1e999d", absl::InfiniteDuration()},
      {"9999999999999999h", absl::InfiniteDuration()},
  };
  for (const auto& [text, period] : cases) EXPECT_EQ(ParseDuration(text), period) << text;
  for (const char* text : {"", " ", "7", "d", "-1s", "-1d", "1w", "1day", "1d1d", "1h30", "nand",
                           "1,5h", "99999999999999999999s"}) {
    EXPECT_EQ(ParseDuration(text), std::nullopt) << text;
  }
}

// Returns the time in UTC, or the error. It is now 2026-11-18T11:06:40Z.
std::string PointInTimeOf(const char* text, BarePeriod bare) {
  const auto time = ParsePointInTime(text, absl::FromUnixSeconds(1'795'000'000), "a time", bare);
  return time.ok() ? UtcText(*time, 1) : Text(time.status().message());
}

void ExpectOfEveryFlag(const char* text, const std::string& result) {
  for (const BarePeriod bare :
       {BarePeriod::kRefused, BarePeriod::kBeforeNow, BarePeriod::kAfterNow}) {
    EXPECT_EQ(PointInTimeOf(text, bare), result) << text;
  }
}

TEST(TimeGrammarTest, ReadsPointsInTime) {
  for (const char* text :
       {"2026-11-17T11:06:00Z", "2026-11-17t11:06:00z", "2026-11-17T03:06:00-08:00",
        "2026-11-17 12:06:00+01", "2026-11-17 16:36:00.0+0530", "2026-11-17 11:06 UTC",
        " 2026-11-17 11:06:00 gmt ", "-1d40s", "-24h40s", "-1 D 40 S"}) {
    ExpectOfEveryFlag(text, "2026-11-17T11:06:00.0Z");
  }
  const std::pair<const char*, const char*> cases[] = {
      {"-1d", "2026-11-17T11:06:40.0Z"},
      {"-0", "2026-11-18T11:06:40.0Z"},
      {"2030-01-31", "2030-01-31T00:00:00.0Z"},
      {"9999-12-31T23:59:59.5Z", "9999-12-31T23:59:59.5Z"},
      {"-inf", "infinite-past"},
      {"infinite-future", "infinite-future"},
  };
  for (const auto& [text, time] : cases) ExpectOfEveryFlag(text, time);
}

TEST(TimeGrammarTest, TheFlagGivesABarePeriodItsDirection) {
  EXPECT_EQ(PointInTimeOf("1d", BarePeriod::kRefused), "'1d' is not a time");
  EXPECT_EQ(PointInTimeOf("1d", BarePeriod::kBeforeNow), "2026-11-17T11:06:40.0Z");
  EXPECT_EQ(PointInTimeOf("1d", BarePeriod::kAfterNow), "2026-11-19T11:06:40.0Z");
}

TEST(TimeGrammarTest, NamesAMissingZone) {
  for (const char* text : {"2026-11-17 11:06", "2026-11-17T11:06:00"}) {
    ExpectOfEveryFlag(text, Text("'", text, "' is not a time: add its zone, such as Z or +01"));
  }
}

TEST(TimeGrammarTest, RefusesNonsenseAndOverflow) {
  for (const char* text :
       {"", "-", "17", "-17", "-d", "--1d", "--1h", "yesterday", "2026-02-30", "26-11-22",
        "  26-11-22 11:06Z", "22-11-2026", "2026-11-17 25:00Z", "2026-11-17 11:06 CET"}) {
    ExpectOfEveryFlag(text, Text("'", text, "' is not a time"));
  }
  for (const char* text : {"-999999999d", "-1e999d", "-9999999999999999h", "300000-01-01"}) {
    ExpectOfEveryFlag(text, Text("'", text, "' is too far from now: give a time"));
  }
}

}  // namespace
}  // namespace sextant
