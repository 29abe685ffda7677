// Tests of the cursors, the times and the retention of record logs.
#include <algorithm>

#include "compute-node/records/memory_logs_testing.h"

namespace sextant::records {
namespace {

TEST_F(RecordLogTest, ACursorHoldsTheLogUnlessTheTrimIsForced) {
  ASSERT_OK(logs_.Append("a", {term_, 0}, {"0", "1", "2", "3"}));
  ASSERT_OK(logs_.SetCursor("a", "slow", 1));
  ASSERT_OK(logs_.SetCursor("a", "fast", 4));
  EXPECT_THAT(logs_.SetCursor("a", "fast", 5), StatusIs(StatusCode::kOutOfRange));
  EXPECT_THAT(logs_.Trim("a", 2), StatusIs(StatusCode::kAborted));
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 4, .trim_before = 5}, {"4"}));
  EXPECT_THAT(*logs_.Read("a", 1), ElementsAre("1", "2", "3", "4"));
  EXPECT_THAT(logs_.Read("a", 0).status(), StatusIs(StatusCode::kOutOfRange));
  ASSERT_OK(logs_.Trim("a", 2, /*force=*/true));
  EXPECT_OK(logs_.Trim("a", 3)) << "a cursor that has lost its records holds nothing";
  ASSERT_OK(logs_.SetCursor("a", "slow", std::nullopt));
  EXPECT_THAT(logs_.Trim("a", 5), StatusIs(StatusCode::kAborted));
  EXPECT_THAT(logs_.Trim("a", 6, /*force=*/true), StatusIs(StatusCode::kOutOfRange));
}

TEST_F(RecordLogTest, TheNumberOfCursorsIsLimited) {
  for (size_t i = 0; i < raw::kMaxCursors; ++i) ASSERT_OK(logs_.SetCursor("a", Text("c", i), 0));
  EXPECT_THAT(logs_.SetCursor("a", "more", 0), StatusIs(StatusCode::kInvalidArgument));
  EXPECT_OK(logs_.SetCursor("a", "c7", 0));
}

TEST_F(RecordLogTest, TimesNeverFallAndThoseOfAnEarlierReleaseAreUnknown) {
  // Release 0.4.0 leaves the times as they are.
  const auto append_without_time = [this](uint64_t position) {
    const Times times = logs_.Find("a").head().times;
    ASSERT_OK(logs_.Append("a", {term_, position}, {"old"}));
    ASSERT_OK(logs_.With("a", [&times](RecordLog* log) {
      Head head = log->head();
      head.times = times;
      return log->SetHead(head);
    }));
  };
  append_without_time(0);
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 1, .time_us = 10}, {"1", "2"}));
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 3, .time_us = 5}, {"3"}));
  append_without_time(4);
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 5, .time_us = 20}, {"5"}));
  append_without_time(6);
  TimeIndex times = logs_.Find("a").time_index();
  EXPECT_THAT(*times.TimesOf(0, 7), ElementsAre(0, 10, 10, 10, 0, 20, 0));
  EXPECT_THAT(*times.TimesOf(2, 3), ElementsAre(10));
  EXPECT_THAT(*times.TimesOf(6, 7), ElementsAre(0));
  EXPECT_EQ(*times.FirstSince(10), 0u);
  EXPECT_EQ(*times.FirstSince(11), 4u);
  EXPECT_EQ(*times.FirstSince(21), 6u);
}

TEST_F(RecordLogTest, ATimeIsFoundWithoutAScanAndIsFreedWithItsRecords) {
  constexpr uint64_t kCount = 40'000;  // their times fill more than two chunks
  const Records records = {std::string(30, 'r')};
  for (uint64_t at = 0; at < kCount; ++at) {
    const auto time_us = static_cast<int64_t>(10 * at + 10);
    ASSERT_OK(logs_.Append("a", {.term = term_, .position = at, .time_us = time_us}, records));
  }
  logs_.reads = 0;
  EXPECT_EQ(*logs_.Find("a").time_index().FirstSince(123'455), 12'345u);
  EXPECT_LT(logs_.reads, 20u);
  EXPECT_THAT(*logs_.Find("a").time_index().TimesOf(16'383, 16'385), ElementsAre(163'840, 163'850));
  ASSERT_OK(logs_.Trim("a", kCount - 100));
  logs_.ReclaimAll();
  EXPECT_EQ(logs_.CountUsedExtents(), 6u) << "a home, an index and a chunk, and so for the times";
  EXPECT_THAT(*logs_.Find("a").time_index().TimesOf(kCount - 100, kCount - 99),
              ElementsAre(399'010));
  ASSERT_OK(logs_.Delete("a"));
  logs_.ReclaimAll();
  EXPECT_EQ(logs_.CountUsedExtents(), 0u);
}

TEST_F(RecordLogTest, RetentionByAgeStopsAtACursorUnlessItMayPass) {
  for (uint64_t at = 0; at < 5; ++at) {
    const auto time_us = static_cast<int64_t>(1000 * at + 1000);
    ASSERT_OK(logs_.Append("a", {.term = term_, .position = at, .time_us = time_us}, {"r"}));
  }
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "0");
  ASSERT_OK(logs_.Limit("a", {.max_age_ms = UINT64_MAX}));
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "0");
  ASSERT_OK(logs_.Limit("a", {.max_age_ms = 10}));
  ASSERT_OK(logs_.SetCursor("a", "slow", 2));
  EXPECT_EQ(logs_.RetainAt("a", 11'000), "0");
  EXPECT_EQ(logs_.RetainAt("a", 11'001), "1");
  EXPECT_EQ(logs_.RetainAt("a", 12'001), "2");
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "2slow");
  ASSERT_OK(logs_.Limit("a", {.max_age_ms = 10, .passes_cursors = 1}));
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "5");
}

TEST_F(RecordLogTest, ARetentionIsDormantInACopyUntilItIsSetThere) {
  ASSERT_OK(logs_.Append("a", {.term = term_, .time_us = 1000}, {"r"}));
  ASSERT_OK(logs_.Limit("a", {.max_age_ms = 10}));
  MemoryLogs mirror = logs_, copy = logs_;
  copy.volume = VolumeId(8);
  copy.Open("a");
  EXPECT_EQ(mirror.RetainAt("a", 99'000), "1");
  EXPECT_EQ(copy.RetainAt("a", 99'000), "0(dormant)");
  ASSERT_OK(copy.Limit("a", {.max_age_ms = 10}));
  EXPECT_EQ(copy.RetainAt("a", 99'000), "1");
}

TEST_F(RecordLogTest, ARetentionWithoutAVolumeGetsTheOneThatHasIt) {
  ASSERT_OK(logs_.Append("a", {.term = term_, .time_us = 1000}, {"r"}));
  ASSERT_OK(logs_.With("a", [](RecordLog* log) {
    Head head = log->head();
    head.retention = {.max_age_ms = 10};
    return log->SetHead(head);
  }));
  EXPECT_EQ(logs_.RetainAt("a", 2000), "0");
  MemoryLogs copy = logs_;
  copy.volume = VolumeId(8);
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "1");
  EXPECT_EQ(copy.RetainAt("a", 99'000), "0(dormant)");
}

TEST_F(RecordLogTest, ALogWithASizeLimitLevelsOff) {
  constexpr uint64_t kLimit = 1 << 20;
  logs_.misses_pages = true;
  ASSERT_OK(logs_.Limit("a", {.max_bytes = kLimit}));
  const Records records(50, std::string(998, 'r'));  // with its length, each has 1,000 bytes
  for (uint64_t at = 0; at < 10 * kLimit / 1000; at += records.size()) {
    ASSERT_OK(logs_.Append("a", {term_, at}, records));
    const uint64_t kept = at + records.size() - std::stoull(logs_.RetainAt("a", 0));
    ASSERT_GE(kept, std::min(at, kLimit / 1000));
    logs_.ReclaimAll();
    ASSERT_LT(logs_.stored_bytes(), kLimit + 2 * kExtentBytes);
  }
}

}  // namespace
}  // namespace sextant::records
