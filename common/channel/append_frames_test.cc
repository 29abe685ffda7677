// The payloads of the append channel: their bytes, and what is refused.
#include "common/channel/append_frames.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::channel {
namespace {

std::string TwoEdits() {
  std::string bytes;
  PutMtr(&bytes, /*timeout_ms=*/300, /*part_count=*/2);
  PutRangesEdit(&bytes, PageNo(7), Lsn(0), /*range_count=*/2);
  PutRange(&bytes, 100, "hello");
  PutRange(&bytes, 120, "!");
  PutImageEdit(&bytes, PageNo(8), std::nullopt, "page");
  return bytes;
}

TEST(AppendFramesTest, RequestsHaveTheDocumentedLayout) {
  const std::vector<unsigned char> expected = {0xac, 2,   2,   7,   2,   0,   2,   100,
                                               5,    'h', 'e', 'l', 'l', 'o', 120, 1,
                                               '!',  8,   1,   4,   'p', 'a', 'g', 'e'};
  EXPECT_EQ(TwoEdits(), std::string(expected.begin(), expected.end()));
  const absl::StatusOr<page::EditBatch> batch = DecodeAppendRequests(TwoEdits() + TwoEdits());
  ASSERT_OK(batch.status());
  ASSERT_EQ(batch->mtrs().size(), 2u);
  EXPECT_EQ(batch->mtrs()[1].timeout_ms, 300u);
  const auto edits = batch->EditsOf(batch->mtrs()[1]);
  ASSERT_EQ(edits.size(), 2u);
  EXPECT_EQ(edits[0].page, PageNo(7));
  EXPECT_EQ(edits[0].base_lsn, Lsn(0)) << "differs from none";
  ASSERT_EQ(batch->RangesOf(edits[0]).size(), 2u);
  EXPECT_EQ(batch->RangesOf(edits[0])[1].offset, 120u);
  EXPECT_EQ(batch->BytesOf(batch->RangesOf(edits[0])[1]), "!");
  EXPECT_TRUE(edits[1].is_image && !edits[1].base_lsn.has_value());
  EXPECT_EQ(batch->BytesOf(batch->RangesOf(edits[1])[0]), "page");
}

TEST(AppendFramesTest, RefusesRequestsThatAreCutOrTooMany) {
  const std::string whole = TwoEdits();
  for (size_t size = 1; size < whole.size(); ++size) {
    EXPECT_FALSE(DecodeAppendRequests(whole.substr(0, size)).ok()) << size;
  }
  EXPECT_FALSE(DecodeAppendRequests(std::string("\0\1\7\4\0", 5)).ok()) << "an unknown flag";
  std::string announced;
  PutMtr(&announced, 0, SIZE_MAX);
  EXPECT_FALSE(DecodeAppendRequests(announced).ok());
  std::string many;
  for (size_t i = 0; i < kMaxUnansweredAppends; ++i) PutMtr(&many, 0, 0);
  EXPECT_OK(DecodeAppendRequests(many).status());
  EXPECT_FALSE(DecodeAppendRequests(many + whole).ok());
}

TEST(AppendFramesTest, AnswersKeepTheirOutcome) {
  const std::vector<page::AppendAnswer> sent = {
      {.commit_lsn = Lsn(uint64_t{1} << 40)},
      {.status = absl::AbortedError("changed")},
      {.status = absl::DeadlineExceededError("late"), .is_unknown = true}};
  std::string bytes;
  for (const page::AppendAnswer& answer : sent) PutAnswer(&bytes, answer);
  std::vector<page::AppendAnswer> got(1);
  ASSERT_OK(DecodeAppendAnswers(bytes, &got));
  EXPECT_EQ(got, sent);
  bytes.pop_back();
  EXPECT_FALSE(DecodeAppendAnswers(bytes, &got).ok());
  EXPECT_FALSE(DecodeAppendAnswers(std::string("\x63\0\0", 3), &got).ok()) << "no such code";

  bytes.clear();
  PutAnswer(&bytes, {.status = absl::InternalError(std::string(100'000, 'x'))});
  ASSERT_OK(DecodeAppendAnswers(bytes, &got));
  EXPECT_EQ(got[0].status.message().size(), 2048u);
}

}  // namespace
}  // namespace sextant::channel
