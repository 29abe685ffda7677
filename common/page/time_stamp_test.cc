// A time stamp changes no page, can be read back, and can be removed without a trace.
#include "common/page/time_stamp.h"

#include <gtest/gtest.h>

#include "common/base/prng.h"

namespace sextant::page {
namespace {

constexpr uint64_t kSomeUnixMicros = 1'798'283'000'123'456;

// The bytes that the stamp adds.
size_t CheckStampedChange(const std::string& before, const std::string& after, uint64_t stamp) {
  const Diff diff = DiffPages(before, after);
  EXPECT_EQ(ReadTimeStamp(diff.payload, diff.is_full_image), std::nullopt);
  PageChange change{PageNo(1), Lsn(1), diff.is_full_image, diff.payload};
  EXPECT_TRUE(AddTimeStamp(stamp, after, &change));
  const size_t added = change.payload.size() - diff.payload.size();
  std::string page = before;
  EXPECT_EQ(ApplyPayload(change.payload, change.is_full_image, &page), absl::OkStatus());
  EXPECT_TRUE(page == after);
  EXPECT_EQ(ReadTimeStamp(change.payload, change.is_full_image), stamp);
  EXPECT_EQ(RemoveTimeStamp(after.size(), &change.payload, &change.is_full_image), stamp);
  EXPECT_EQ(change.is_full_image, diff.is_full_image);
  EXPECT_TRUE(change.payload == diff.payload);
  return added;
}

TEST(TimeStampTest, CostsThreeBytesADigitAndThreeMore) {
  const std::string before(4096, 'a');
  std::string after = before;
  after[3] = 'b';
  EXPECT_EQ(CheckStampedChange(before, after, 0), 6u);
  EXPECT_EQ(CheckStampedChange(before, after, 14'000), 9u);
  EXPECT_EQ(CheckStampedChange(before, after, 999'999), 12u);
  EXPECT_EQ(CheckStampedChange(before, after, kSomeUnixMicros), 27u);
  EXPECT_EQ(CheckStampedChange(before, after, kMaxTimeStamp), 27u);
}

TEST(TimeStampTest, HasTheDocumentedBytes) {
  std::string after(512, 'a');
  after[1] = 'b';
  PageChange compact{PageNo(1), Lsn(1), false, "\1\1b"};
  ASSERT_TRUE(AddTimeStamp(2 * 119 + 5, after, &compact));
  EXPECT_EQ(compact.payload, "\1\1b\16\1a\13\1a\2\1a");
  PageChange scattered{PageNo(1), Lsn(1), true, after};
  ASSERT_TRUE(AddTimeStamp(3, after, &scattered));
  EXPECT_EQ(scattered.payload, std::string("\0\3aba\0\2aa\0\373\3", 12) + after.substr(5));
}

TEST(TimeStampTest, FitsEveryRegularPatternOfTheSmallestPage) {
  const std::string before(512, 'a');
  for (size_t length = 1; length < 12; ++length) {
    for (size_t gap = 9; gap < 40; ++gap) {
      for (size_t first = 0; first < before.size(); first += 73) {
        std::string after = before;
        for (size_t i = first; i < after.size(); ++i) {
          if ((i - first) % (length + gap) < length) after[i] = 'b';
        }
        CheckStampedChange(before, after, kSomeUnixMicros);
        ASSERT_FALSE(HasFailure()) << length << " " << gap << " " << first;
      }
    }
  }
}

TEST(TimeStampTest, SurvivesRandomChanges) {
  Prng prng(11);
  for (int round = 0; round < 3000; ++round) {
    std::string before(size_t{512} << prng.Between(0, 4), '\0');
    for (char& byte : before) byte = static_cast<char>(prng.Between(0, 255));
    std::string after = before;
    const uint64_t longest = uint64_t{1} << prng.Between(0, 13);
    for (uint64_t ranges = uint64_t{1} << prng.Between(0, 8); ranges > 0; --ranges) {
      const size_t first = prng.Between(0, after.size() - 1);
      const size_t end = std::min(after.size(), first + prng.Between(1, longest));
      for (size_t i = first; i < end; ++i) after[i] = static_cast<char>(~before[i]);
    }
    CheckStampedChange(before, after, prng.Between(0, kMaxTimeStamp) >> prng.Between(3, 55));
    ASSERT_FALSE(HasFailure()) << "round " << round;
  }
}

TEST(TimeStampTest, LeavesMalformedPayloadsAlone) {
  for (const std::string given :
       {"", "\1", "\1\5ab", "\1\1a\3\1a", "\1\1a\1\1a", "\1\1a\5\2aa\77\1a"}) {
    std::string payload = given;
    bool is_full_image = false;
    EXPECT_EQ(RemoveTimeStamp(512, &payload, &is_full_image), std::nullopt);
    EXPECT_EQ(payload, given);
  }
}

}  // namespace
}  // namespace sextant::page
